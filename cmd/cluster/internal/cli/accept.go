package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/node/preflight"
)

// Risk is a name for --accept. A command that sees such a risk refuses before any effect, unless it is accepted.
type Risk = preflight.Risk

// LostWrites is the risk that a recovered state lacks acknowledged writes.
const LostWrites Risk = "lost-writes"

// Accepted is the value of the repeatable flag --accept.
type Accepted struct {
	// known are the risks of the command, and given those on its command line.
	known, given []Risk
}

// Register adds --accept to a command that knows the given risks.
func (a *Accepted) Register(c *cobra.Command, known ...Risk) {
	a.known = known
	c.Flags().Var(a, "accept", "go on despite the risk with this `name` (repeatable): "+joinRisks(known))
}

// Has reports whether the user has accepted r.
func (a *Accepted) Has(r Risk) bool { return slices.Contains(a.given, r) }

// All returns the risks that the user has accepted.
func (a *Accepted) All() []Risk { return a.given }

// Set implements pflag.Value.
func (a *Accepted) Set(name string) error {
	if !slices.Contains(a.known, Risk(name)) {
		return fmt.Errorf("this command accepts only %s", joinRisks(a.known))
	}
	a.given = append(a.given, Risk(name))
	return nil
}

func (a *Accepted) String() string { return joinRisks(a.given) }

// Type implements pflag.Value.
func (*Accepted) Type() string { return "name" }

func joinRisks(risks []Risk) string {
	var names []string
	for _, r := range risks {
		names = append(names, string(r))
	}
	return strings.Join(names, ", ")
}
