package dryrun

import (
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/guest/state"
)

// output collects what a Go package prints about its upgrade.
type output struct {
	warnings []string
	// refusal is the whole text of a refusal that is too long for a trap, or "".
	refusal string
}

// refusalStart begins each refusal, in the log and in a trap.
const refusalStart = "the state cannot be "

// log is an fsm.Config.CanisterLog. A rehearsal may repeat the upgrade, and with it the warnings.
func (o *output) log(_ fsm.CanisterID, line string) {
	line = strings.TrimSpace(line)
	if strings.HasPrefix(line, refusalStart) {
		o.refusal = line
		return
	}

	_, text, ok := strings.Cut(line, state.WarningPrefix)
	if ok && !slices.Contains(o.warnings, text) {
		o.warnings = append(o.warnings, text)
	}
}

// addTo completes a report. An abridged refusal refers to the program's log, which a rehearsal does not keep.
func (o *output) addTo(r *Report) {
	r.Warnings = slices.Concat(o.warnings, r.Warnings)

	status, _, isRefusal := strings.Cut(r.Refusal, refusalStart)
	if isRefusal && o.refusal != "" {
		r.Refusal = status + o.refusal
	}
}
