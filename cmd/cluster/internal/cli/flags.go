package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/node"
)

// Alias makes --other an alternative name for --flag. A command can have only one alias: a second call replaces it.
func Alias(c *cobra.Command, other, flag string) {
	c.Flags().SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		if name == other {
			name = flag
		}
		return pflag.NormalizedName(name)
	})
}

// SetUsage replaces the help of a flag that c shares with other commands, but uses differently.
func SetUsage(c *cobra.Command, flag, usage string) { c.Flags().Lookup(flag).Usage = usage }

// MomentExamples is for the help of a flag that takes a round or a time.
const MomentExamples = "such as 4711, 14:03, '2027-01-02 14:03:07' or '10m ago'"

// Trackers lists the names of the trackers; auto selects the fastest that the machine allows.
func Trackers() string {
	names := []string{string(memstore.TrackerAuto)}
	for _, t := range memstore.Trackers() {
		names = append(names, string(t))
	}
	return strings.Join(names, ", ")
}

// OptLevels lists the levels of optimisation.
func OptLevels() string {
	return fmt.Sprintf("%s, %s, %s, %s, %s", canister.OptNone, canister.OptSpeed, canister.OptSpeedAndSize,
		canister.OptBaseline, canister.OptTiered)
}

// ParsePeer reads ID=RAFT,HTTP.
func ParsePeer(text string) (node.Peer, error) {
	id, addresses, ok := strings.Cut(text, "=")
	raft, http, both := strings.Cut(addresses, ",")
	if !ok || !both || id == "" {
		return node.Peer{}, fmt.Errorf("--peer %q: it must be ID=RAFTHOST:PORT,HTTPHOST:PORT", text)
	}
	return node.Peer{ID: id, Raft: raft, HTTP: http}, nil
}
