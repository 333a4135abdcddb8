package fuzz

import (
	"slices"

	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
	"github.com/lockstep-raft/lockstep/fuzz/proposal"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
)

// This file runs the calls of a unit test, or of a sequence that the native search has remixed from tests, as steps in
// the module (see nativeWorker).

// play applies calls from the base state, and then a rest, which drains pending calls and timers. It reports whether
// the sequence was not cut short. For each number n in upgrades, it upgrades the program after n calls.
func (nw *nativeWorker) play(job *proposal.Job, calls []wire.Call, upgrades ...int) (complete bool, err error) {
	nw.reachedNewCode = false
	err = nw.runSequence(1<<62, func() error {
		nw.AllowFullFuel()
		err := nw.applyAll(job, calls, upgrades)
		complete = err != runner.ErrCutShort
		return err
	})
	return complete, err
}

// playUpgraded is play with an upgrade at the end, and one in the second half: later calls should meet an upgraded
// state that is not empty.
func (nw *nativeWorker) playUpgraded(job *proposal.Job, calls []wire.Call) (complete bool, err error) {
	return nw.play(job, calls, len(calls)-nw.generator.IntN(len(calls)/2+1), len(calls))
}

// applyAll applies the steps of play. It leaves out waits if time faults are disabled.
func (nw *nativeWorker) applyAll(job *proposal.Job, calls []wire.Call, upgrades []int) error {
	err := nw.goTo(nil, nw.base)
	steps := job.StepsOf(nw.Runner, calls)
	nw.Labels += len(steps)

	for i := 0; i <= len(steps) && err == nil; i++ {
		if slices.Contains(upgrades, i) {
			err = nw.upgrade(job.App)
		}

		switch {
		case err != nil:
		case i == len(steps):
			err = nw.apply(sequence.Step{Action: sequence.Rest})
		case steps[i].Action == sequence.Wait && nw.Config.Off.Has(sequence.FaultTime):
		case calls[i].Verbatim:
			err = nw.uncounted(func() error { return nw.apply(steps[i]) })
		default:
			err = nw.apply(steps[i])
		}
	}
	return err
}

func (nw *nativeWorker) upgrade(a *runner.App) error {
	if c := nw.Named(a.Name); c == nil || !nw.ShouldUpgrade(a, c) {
		return nil
	}
	nw.RetryFullFuel = true
	nw.AllowFullFuel()
	return nw.apply(sequence.Step{Action: sequence.Upgrade, Canister: a.Name})
}

// apply is like worker.step. But a new corpus entry is saved to the folder only if no other worker has reached its
// code, since a nativeWorker has not run the files that the folder has already.
func (nw *nativeWorker) apply(s sequence.Step) error {
	latest, edges := nw.latestEntry, nw.search.coverage.count()
	err := nw.step(s)
	if nw.latestEntry != latest {
		nw.latestEntry.seeded = nw.search.coverage.count() == edges
	}

	hasSucceeded := nw.Calls != nil && nw.Calls.Label == s.Label
	if hasSucceeded && nw.userCoverage.novelty == newEdge {
		nw.reachedNewCode = true
	}
	return err
}

// uncounted calls apply, and counts its calls in verbatim instead of the search's statistics.
func (nw *nativeWorker) uncounted(apply func() error) error {
	nw.Stats, nw.verbatim = nw.verbatim, nw.Stats
	defer func() { nw.Stats, nw.verbatim = nw.verbatim, nw.Stats }()
	return apply()
}

// toLastRelease returns the upgrades argument with which play makes all calls on the release under test, as the native
// search does. If a starts at an older release, that is one upgrade before the first call.
func toLastRelease(a *runner.App) []int {
	if a.First == a.Last {
		return nil
	}
	return []int{0}
}
