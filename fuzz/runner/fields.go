package runner

import (
	"cmp"
	"strings"

	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate/statesource"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// Queries show only a part of a state, so a Go package's fields are compared across an upgrade too.

// fieldCompareShare limits those comparisons: a search skips them while they have taken more than 1/fieldCompareShare
// of its work. Their work is counted apart, and so changes the course of no search.
const fieldCompareShare = 10

const (
	// changedField begins the detail in the key of a changed field.
	changedField = "field "
	// changedReason begins the reason of a changed field.
	changedReason = "changes its state: "
)

// memoryBefore returns the current state of a, which stays readable until the step ends. It returns nil unless a is a
// Go package whose fields are to be compared.
func (r *Runner) memoryBefore(a *App) *statesource.Canister {
	overBudget := r.Bounded && r.focus == nil && r.fieldCompareWork*fieldCompareShare > r.Work
	if !a.IsGoPackage() || overBudget {
		return nil
	}
	return r.memoryOf(a)
}

func (r *Runner) memoryOf(a *App) *statesource.Canister {
	return statesource.Named(statesource.FromExplorer(r.Explorer), a.Name)
}

// compareFields compares the state of a after its upgrade with before, and reports a loss. It does nothing if before is
// nil. fuel is the fuel that the upgrade has used.
func (r *Runner) compareFields(a *App, before *statesource.Canister, fuel uint64) error {
	if before == nil {
		return nil
	}
	found, err := r.upgradeWitness.Judge(before, r.memoryOf(a))
	if err != nil {
		return err
	}
	r.fieldCompareWork += found.Work

	count := &r.Stats.Centers[a.upgradeCenter]
	count.compared = count.compared || found.Judged && len(found.NotCompared) == 0
	count.notCompared = cmp.Or(count.notCompared, strings.Join(found.NotCompared, "; "))
	count.inHook = cmp.Or(count.inHook, found.InHook)

	for _, name := range found.Accepted {
		a.Accepted.Accepts(name) // so that its directive counts as used
	}
	if found.Loss == "" {
		return nil
	}

	f := &Counterexample{Key: Key{sequence.ProblemState, a.Name, changedField + found.Field},
		subject: a.upgradeSubject(), reason: wording.Verbatim(changedReason + found.Loss), Fuel: fuel}
	if found.IsDefect {
		f.markDefect(found.Name, "")
	}
	r.report(f)
	return nil
}

// isChangedField reports whether f is a warning of compareFields.
func (f *Failure) isChangedField() bool {
	return f.Problem == sequence.ProblemState && strings.HasPrefix(f.Reason, changedReason)
}
