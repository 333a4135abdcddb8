package dryrun

import (
	"fmt"
	"strings"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/harness/goterms"
	"github.com/lockstep-raft/lockstep/internal/invariant"
	"github.com/lockstep-raft/lockstep/internal/replica/prepared"
)

// GuardRules is the first rule set with guarded upgrades.
var GuardRules = (&fsm.Message{Extra: &fsm.MessageExtra{Guard: new(fsm.Guard)}}).Rules()

// GuardRulesError returns the error for a guarded upgrade in a cluster that has the given, older rule set.
func GuardRulesError(have fsm.Rules) error {
	return fmt.Errorf("--fail-on properties needs rule set %d, and the cluster has %d: run this release of Lockstep "+
		"on all replicas, or leave out the flag", GuardRules, have)
}

// firstUpgrade upgrades the old state as the user has asked. If a guard undoes that, it notes the refusal, and upgrades
// again without the guard: the changed fields usually show why the invariant is false.
func (r *rehearsal) firstUpgrade() (fsm.Result, error) {
	if !prepared.IsGuarded(&r.Upgrade) {
		return r.upgrade(0, nil)
	}

	result, err := r.upgrade(0, &fsm.MessageExtra{Guard: &fsm.Guard{Invariants: r.Module.Properties.Invariants}})
	if err != nil {
		return result, err
	}
	summary, lines := invariant.Lines(result.Text, goterms.Of(*r.Module)[r.Module.Name].Method)
	if succeeded(result) {
		r.report.Guard = summary
		r.report.Warnings = lines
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
