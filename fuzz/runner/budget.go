package runner

import (
	"errors"

	"github.com/lockstep-raft/lockstep/fsm"
)

// The fuzzer measures effort in units of "work", a deterministic estimate of CPU time, so that a search is
// reproducible. One unit of work is one unit of fuel, about a nanosecond. These constants are the costs and limits in
// that unit.
const (
	// StepWork is the work of an execution, in addition to its fuel.
	StepWork = 60_000
	// PageWork is the work of a committed page.
	PageWork = 3_000
	// upgradeWork is the work of an upgrade, in addition to its fuel and its memory.
	upgradeWork = 1_000_000
	// RestoreWork is the work of restoring a saved state.
	RestoreWork = 200_000

	// minAllowance is the first allowance of a cost center: the reduced fuel limit with which its executions first run.
	minAllowance = 10_000_000
	// maxAllowance limits the allowance, which grows to twice the most fuel that an execution of the center has needed.
	maxAllowance = 300_000_000
	// usualWork is the work of an execution that is not slow. Work beyond it adds to the excess of the cost center.
	usualWork = 500_000
	// excessShare limits the time of slow methods. The search avoids a cost center while its excess is over minExcess,
	// and also more than 1/excessShare of all other work.
	excessShare = 4
	// upgradeShare is used in place of excessShare for the cost center of a canister's upgrades.
	upgradeShare = 24
	// minExcess is the excess up to which no cost center is avoided.
	minExcess = 100_000_000
	// CreditShare limits the runs with the canister's real fuel limit, which follow when an allowance was too small.
	// Such a run can be slow, so the search must spend CreditShare times its fuel on other executions before the next.
	CreditShare = 2
)

// ErrCutShort ends a sequence whose next execution is too slow for the budget, whose clock would pass
// LastTime, or whose search has ended.
var ErrCutShort = errors.New("the sequence was cut short")

// budget keeps slow canister code from dominating a search. It counts work, a deterministic estimate of CPU time, and
// charges it to cost centers. There is a cost center for each method (with the calls that it causes), for each
// property, for each canister's timer and heartbeat together, and for each canister's upgrades.
type budget struct {
	// Work is the work of the runner so far.
	Work uint64
	// Bounded enables the reduced fuel limits. It is false in a replay, where every execution gets the canister's real
	// limit.
	Bounded bool
	// RetryFullFuel lets an upgrade that runs out of its reduced fuel limit run again with the real limit. The search
	// sets it only for selected upgrades, such as those after it has made the state large.
	RetryFullFuel bool
	// centers is indexed by cost center.
	centers []center
	// fullFuelAfter holds the value that Work must reach before another execution may run with the real fuel limit: [0]
	// for messages, [1] for upgrades. See CreditShare.
	fullFuelAfter [2]uint64
	// Cut counts the executions that were undone because they were too slow for the budget (see ErrCutShort).
	Cut uint64
}

// center is the budget of one cost center.
type center struct {
	// allowance is the reduced fuel limit of its executions. A value below minAllowance stands for minAllowance.
	allowance uint64
	// excess is the work that its executions have taken beyond usualWork each.
	excess uint64
}

// Paused reports whether cost center i has used more than its share of the work, so that the search should avoid it for
// now.
func (b *budget) Paused(i int) bool { return b.exceeds(i, excessShare) }

// Excess returns the work that the slow executions of cost center i have taken beyond usualWork.
func (b *budget) Excess(i int) uint64 { return b.centers[i].excess }

// AllowFullFuel lets the next slow execution run with its real fuel limit, however recently another has.
func (b *budget) AllowFullFuel() { b.fullFuelAfter = [2]uint64{} }

// UpgradesPaused is like Paused for the upgrades of a.
func (b *budget) UpgradesPaused(a *App) bool { return b.exceeds(a.upgradeCenter, upgradeShare) }

func (b *budget) exceeds(i int, share uint64) bool {
	excess := b.centers[i].excess
	return b.Bounded && excess > minExcess && excess*share > b.Work-excess
}

// run performs one execution by calling do, and charges it to cost center i. do receives a fuel limit, where 0 means
// the canister's own limit, and returns the fuel used. If b.Bounded is set, run first tries a lower limit, the center's
// allowance. If that is too little, run calls do again with 0, or returns ErrCutShort if the budget does not permit
// another full execution yet.
func (b *budget) run(i int, upgrade bool, do func(maxFuel uint64) (uint64, error)) error {
	c, fixed, fullFuelAfter := &b.centers[i], uint64(StepWork), &b.fullFuelAfter[0]
	if upgrade {
		fixed, fullFuelAfter = upgradeWork, &b.fullFuelAfter[1]
	}

	if b.Bounded {
		allowance := max(c.allowance, minAllowance)
		fuel, err := do(allowance)
		if errors.Is(err, fsm.ErrMaxFuel) {
			fuel = allowance
		}
		b.Work += fixed + fuel
		c.excess += max(fixed+fuel, usualWork) - usualWork
		if !errors.Is(err, fsm.ErrMaxFuel) {
			return err
		}

		// The allowance was too small, and the execution has been undone.
		if b.Work < *fullFuelAfter || (upgrade && !b.RetryFullFuel) {
			b.Cut++
			return ErrCutShort
		}
	}

	fuel, err := do(0)
	b.Work += fixed + fuel
	*fullFuelAfter = b.Work + CreditShare*fuel

	// An execution that no allowance could cover does not raise it.
	if fuel <= maxAllowance {
		c.allowance = max(c.allowance, min(2*fuel, maxAllowance))
	}
	return err
}
