package invariant

import (
	"fmt"
	"strings"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/systemapi"
)

const (
	// refusal is the first line of the text of an upgrade that is undone.
	refusal = "the upgrade would break an invariant, so the old code and state stay"
	// None is the text of an upgrade that had no invariant to check.
	None = "the new version has no invariant, so none was checked"

	// maxLines bounds the invariants that a text names, and maxReasonBytes what it says of each.
	maxLines       = 20
	maxReasonBytes = 700
)

// noArguments is () in Candid.
const noArguments = "DIDL\x00\x00"

// Guard is a canister.UpgradeGuard. It undoes an upgrade after which an invariant is false that held before or is new.
// It serves one upgrade.
type Guard struct {
	// Names has the new version's invariants, in the order in which they run.
	Names []string

	holding int
	// broken has a line for each invariant that undoes the upgrade, and doubtful for each other that does not hold.
	broken, doubtful []string
}

// Accepts implements canister.UpgradeGuard. It asks the old version only about the false invariants, so an upgrade
// that breaks nothing pauses for one evaluation of each.
func (g *Guard) Accepts(before, after canister.QueryFunc) (bool, error) {
	for _, name := range g.Names {
		query := canister.Message{Method: name, Arg: []byte(noArguments)}
		now, err := after(query)
		if err != nil {
			return false, err
		}

		verdict, reason := Judge(&now)
		reason = strings.ReplaceAll(systemapi.CleanText(reason, maxReasonBytes), "\n", " ")
		switch {
		case verdict == Holds:
			g.holding++
		case now.Status == canister.MethodNotFound: // its callees may be in the middle of their turns
			g.doubtful = append(g.doubtful, name+" was not checked: it is no query, or a composite one")
		case verdict == Unknown:
			g.doubtful = append(g.doubtful, name+" was not checked: it "+reason)
		default:
			earlier, err := before(query)
			if err != nil {
				return false, err
			}
			g.noteFalse(name, reason, &earlier)
		}
	}
	return len(g.broken) == 0, nil
}

// noteFalse classifies an invariant that is false after the upgrade by the old version's answer.
func (g *Guard) noteFalse(name, reason string, earlier *canister.Outcome) {
	line := func(history string) string { return name + " " + history + ", and afterwards it " + reason }
	switch verdict, _ := Judge(earlier); {
	case earlier.Status == canister.MethodNotFound:
		g.broken = append(g.broken, line("is new"))
	case verdict == Holds:
		g.broken = append(g.broken, line("held before"))
	case verdict == Fails:
		g.doubtful = append(g.doubtful, line("was false before"))
	default:
		g.doubtful = append(g.doubtful, line("ran out of fuel before"))
	}
}

// Refused reports whether Accepts has undone the upgrade.
func (g *Guard) Refused() bool { return len(g.broken) > 0 }

// Text returns the text of the upgrade's result. Its first line is a summary, and each other begins with the name of
// an invariant. A refusal lists the invariants that have caused it, and a success those that do not hold.
func (g *Guard) Text() string {
	summary, lines := fmt.Sprintf("invariants that hold: %d of %d", g.holding, len(g.Names)), g.doubtful
	switch {
	case g.Refused():
		summary, lines = refusal, g.broken
	case len(g.Names) == 0:
		return None
	}

	if more := len(lines) - maxLines; more > 0 {
		lines = append(lines[:maxLines:maxLines], fmt.Sprintf("and %d more", more))
	}
	return strings.Join(append([]string{summary}, lines...), "\n")
}

// IsRefusal reports whether the text of a refused upgrade is that of a Guard.
func IsRefusal(text string) bool { return strings.HasPrefix(text, refusal) }

// Lines splits the result of Guard.Text into its summary and its other lines. rename returns the name under which the
// user knows an invariant. Unlike the text, the lines are not replicated.
func Lines(text string, rename func(string) string) (summary string, lines []string) {
	summary, rest, _ := strings.Cut(text, "\n")
	for line := range strings.Lines(rest) {
		line = strings.Replace(line, "it trapped: canister trapped: panic: ", "it panicked: ", 1)
		name, _, _ := strings.Cut(line, " ")
		lines = append(lines, rename(name)+strings.TrimSuffix(line[len(name):], "\n"))
	}
	return summary, lines
}
