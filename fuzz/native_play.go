package fuzz

import (
	"slices"

	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
	"github.com/lockstep-raft/lockstep/fuzz/proposal"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
)

// play applies calls and a rest, and reports whether they were not cut short. upgrades has the numbers of calls after
// which it upgrades the program.
func (j *judge) play(job *proposal.Job, calls []wire.Call, upgrades ...int) (complete bool, err error) {
	j.isNew = false
	err = j.runSequence(1<<62, func() error {
		j.AllowFullFuel()
		err := j.applyAll(job, calls, upgrades)
		complete = err != runner.ErrCutShort
		return err
	})
	return complete, err
}

// playUpgraded is play with an upgrade at the end, and one in the second half: later calls should meet an upgraded
// state that is not empty.
func (j *judge) playUpgraded(job *proposal.Job, calls []wire.Call) (complete bool, err error) {
	return j.play(job, calls, len(calls)-j.generator.IntN(len(calls)/2+1), len(calls))
}

func (j *judge) applyAll(job *proposal.Job, calls []wire.Call, upgrades []int) error {
	err := j.goTo(nil, j.base)
	steps := job.StepsOf(j.Runner, calls)
	j.Labels += len(steps)

	for i := 0; i <= len(steps) && err == nil; i++ {
		if slices.Contains(upgrades, i) {
			err = j.upgrade(job.App)
		}

		switch {
		case err != nil:
		case i == len(steps):
			err = j.apply(sequence.Step{Action: sequence.Rest})
		case steps[i].Action == sequence.Wait && j.Config.Off.Has(sequence.FaultTime):
		case calls[i].Verbatim:
			err = j.uncounted(func() error { return j.apply(steps[i]) })
		default:
			err = j.apply(steps[i])
		}
	}
	return err
}

func (j *judge) upgrade(a *runner.App) error {
	if c := j.Named(a.Name); c == nil || !j.ShouldUpgrade(a, c) {
		return nil
	}
	j.RetryFullFuel = true
	j.AllowFullFuel()
	return j.apply(sequence.Step{Action: sequence.Upgrade, Canister: a.Name})
}

// apply is like worker.step. But its entry is saved only if no other worker has reached its code, since a judge has not
// run the files that the corpus folder has already.
func (j *judge) apply(s sequence.Step) error {
	entries, edges := len(j.corpus), j.search.coverage.count()
	err := j.step(s)
	if len(j.corpus) > entries {
		j.corpus[entries].seeded = j.search.coverage.count() == edges
	}
	if hasSucceeded := j.Calls != nil && j.Calls.Label == s.Label; hasSucceeded && j.own.novelty == newEdge {
		j.isNew = true
	}
	return err
}

// uncounted applies steps whose calls do not count as the search's.
func (j *judge) uncounted(apply func() error) error {
	j.Stats, j.verbatim = j.verbatim, j.Stats
	defer func() { j.Stats, j.verbatim = j.verbatim, j.Stats }()
	return apply()
}

// toLastRelease returns the upgrades with which play makes all calls on the release under test, as a native run does.
func toLastRelease(a *runner.App) []int {
	if a.First == a.Last {
		return nil
	}
	return []int{0}
}
