package dryrun

import (
	"fmt"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/goterms"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fsm/invariant"
	"github.com/lockstep-raft/lockstep/node/preflight"
)

// firstUpgrade upgrades the old state as the user has asked. If a guard undoes that, it notes the refusal, and upgrades
// again without the guard: the changed fields usually show why the invariant is false.
func (r *rehearsal) firstUpgrade() (fsm.Result, error) {
	if !preflight.IsGuarded(&r.Upgrade) {
		return r.upgrade(0, nil)
	}

	result, err := r.upgrade(0, r.Upgrade.Extra)
	if err != nil {
		return result, err
	}
	summary, lines := invariant.Lines(result.Text, goterms.Of(*r.Module)[r.Module.Name].Method)
	if succeeded(result) {
		r.report.Guard = summary
		r.report.Warnings = append(r.report.Warnings, lines...)
	}
	if result.Status != fsm.StatusRefused || !invariant.IsRefusal(result.Text) {
		return result, nil
	}

	r.report.Guard = summary
	r.report.Refusal = fmt.Sprintf("%s: %s: %s", result.Status, summary, strings.Join(lines, "; "))
	if err := r.explorer.Restore(r.old.saved); err != nil {
		return result, err
	}
	return r.upgrade(0, nil)
}
