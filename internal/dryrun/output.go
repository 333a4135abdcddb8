package dryrun

import (
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/gopackage/guest/state"
)

// warnings collects those that a Go package prints during its upgrade.
type warnings []string

// log is an fsm.Config.CanisterLog. A rehearsal may repeat the upgrade, and with it the warnings.
func (w *warnings) log(_ fsm.CanisterID, line string) {
	_, text, ok := strings.Cut(strings.TrimSpace(line), state.WarningPrefix)
	if ok && !slices.Contains(*w, text) {
		*w = append(*w, text)
	}
}
