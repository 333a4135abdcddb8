package fuzz

import (
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
)

// Some bugs appear only in a large state: a full table, a counter that wraps, an upgrade that runs out of fuel. Two
// strategies build large states, by repeating one call or by calling a few methods with many arguments. The number of
// calls is chosen at random, so that short sequences are frequent and each order of magnitude gets a similar share of
// the search's CPU time.

// growthLength returns a random number of steps: at least 300, unless most is lower, and never more than most.
func (g *stepGenerator) growthLength(most int) int {
	n := 100
	for n < most && g.WithProbability(62) {
		n *= 2
	}
	return min(most, 3*n+g.IntN(3*n))
}

// repeatable looks for an update call that succeeds several times in a row, and returns it with the estimated CPU cost
// of one execution (see package runner). Half the time it picks the costliest of a few such calls, which tends to add
// most to the state. It returns the zero step if it finds none. The state is restored after each trial.
func repeatable(w *worker) (best sequence.Step, work uint64, err error) {
	const tries, sample = 12, 3
	g := w.generator
	w.pinned = new(w.Save())

	// wanted counts the repeatable calls that are still to be found.
	wanted := 1 + 3*g.IntN(2)
	for i := 0; i < tries && wanted > 0; i++ {
		g.newProfile(1)
		g.NewGrowthMix()
		s := g.call()
		m := w.methodOf(&s)
		if m == nil || m.Query {
			continue
		}

		before, succeeded := w.Work, w.Stats.Centers[m.Center].Passed()
		s.Times = sample
		if err := w.step(s); err != nil && err != runner.ErrCutShort {
			return best, 0, err
		}

		// The argument's size stands for what the call adds to the state.
		each := (w.Work-before)/sample + uint64(len(s.Arg))*runner.PageWork/16
		if w.Stats.Centers[m.Center].Passed() == succeeded+sample {
			if wanted--; each > work {
				best, work = s, each
			}
		}
		if err := w.goTo(w.pinned.Trace, w.pinned); err != nil {
			return best, 0, err
		}
	}
	return best, work, nil
}

// repeatCall is the strategy that repeats one call many times, and then tests the resulting large state.
type repeatCall struct{ alwaysRunnable }

func (repeatCall) explore(w *worker) error {
	g := w.generator
	allowed := w.workDeadline - w.Work
	if err := w.startSequence(g.LogUniform(1, 12) - 1); err != nil {
		return err
	}
	s, each, err := repeatable(w)
	if err != nil || s.Action == 0 {
		return err
	}

	// Allow twice the planned work, since the call may get slower as the state grows.
	s.Times, w.workDeadline = g.growthLength(max(1, int(allowed/each))), w.Work+2*allowed
	if err := w.step(s); err != nil {
		return err
	}
	return afterGrowth(w)
}

// longRun is the strategy that calls a few methods with many different arguments, and then tests the resulting large
// state.
type longRun struct{ alwaysRunnable }

func (longRun) explore(w *worker) error {
	g := w.generator
	until := w.workDeadline
	if err := w.startSequence(g.LogUniform(1, 12) - 1); err != nil {
		return err
	}

	// Upgrades and stops are left out, and often all other faults too, so that nearly all steps can add to the state.
	g.newProfile(g.LogUniform(1, 4))
	g.NewGrowthMix()
	g.kindWeights[chooseUpgrade], g.kindWeights[chooseStop], g.kindWeights[chooseDelivery] = 0, 0, 1000
	if g.WithProbability(60) {
		g.kindWeights[chooseWait], g.kindWeights[chooseRest] = 0, 0
		g.rejects, g.timeouts, g.traps, g.fullQueues = 0, 0, 0, 0
	}
	w.workDeadline += shortWork

	// After this many steps, the run is given up if fewer than 5% of them were successful calls.
	const trial = 100
	succeeded := w.Stats.Passed
	for i, n := 0, g.growthLength(maxLength/2); i < n && w.Work < until; i++ {
		if err := w.step(g.next()); err != nil || i == trial && w.Stats.Passed < succeeded+trial/20 {
			return err
		}
	}
	return afterGrowth(w)
}

// afterGrowth tests the large state that a strategy has built: it applies random steps, upgrades the canisters, applies
// more random steps, and finally drains all pending calls and timers to check the at_rest_* properties.
func afterGrowth(w *worker) error {
	w.workDeadline = w.Work + shortWork
	if w.generator.WithProbability(50) {
		w.generator.newProfile(0)
		w.generator.kindWeights[chooseUpgrade] = 0
		if err := w.randomSteps(20); err != nil && err != runner.ErrCutShort {
			return err
		}
	}

	if err := w.upgradeAll(); err != nil {
		return err
	}

	// upgradeAll has lifted the limits.
	w.RetryFullFuel, w.workDeadline = false, w.Work+shortWork
	w.generator.newProfile(0)
	return w.endSequence(20)
}
