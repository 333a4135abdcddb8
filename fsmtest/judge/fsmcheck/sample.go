package fsmcheck

import (
	"math/rand/v2"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/schedule"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/walk"
)

// A generated log that reaches nothing new meets the basic checks, and a sample of the others. One that shows anything
// meets those that it has skipped before that is reported, since an earlier check may name the cause.

// sampleShare says that such a log meets one in so many of the other checks.
const sampleShare = 4

// checkSample is the state of the checks of one log.
type checkSample struct {
	// isPartial is set while checks may be skipped. Without random, all but the basic ones are.
	isPartial bool
	random    *rand.Rand
	skipped   []func()
	// hasNewGoal is set if the log gets the costly checks too.
	hasNewGoal bool
	// isRunningSkipped is set while the skipped checks run. The end of the time must not lose what has been seen.
	isRunningSkipped bool
}

// depth says which checks the log has met so far.
func (x *checkSample) depth() walk.Depth {
	switch {
	case x.isPartial:
		return walk.BasicChecks
	case x.hasNewGoal:
		return walk.AllChecks
	}
	return walk.UsualChecks
}

// chooseChecks begins the sample of the current log, from its plain run. Without probes, any log may reach new code.
func (j *judge) chooseChecks(s script, plain *runResult) {
	frontier := j.search.frontier
	j.sample = checkSample{hasNewGoal: j.options.hasWalks() &&
		frontier.HasUnchecked(frontier.GoalsIn(s.Entries, plain.Replies), j.job.source == schedule.Given)}

	switch d := j.job.proposal.Depth; {
	case !j.job.isGenerated(), len(j.program.Blocks) == 0, d == walk.AllChecks:
	case d == walk.BasicChecks:
		j.sample.isPartial = true
	case !j.sample.hasNewGoal && j.logNumber > check.FirstLogs:
		j.sample.isPartial = true
		j.sample.random = rand.New(rand.NewPCG(^j.options.Seed, uint64(j.job.number)))
	}
}

// runIfSampled runs a check that is not basic, unless the log skips it. It reports whether it has run.
func (j *judge) runIfSampled(run func()) bool {
	if x := &j.sample; x.isPartial && (x.random == nil || x.random.IntN(sampleShare) > 0) {
		x.skipped = append(x.skipped, run)
		return false
	}
	run()
	return true
}

// runSkipped runs the checks that the log has skipped, and lets it skip no more.
func (j *judge) runSkipped() {
	if !j.sample.isPartial {
		return
	}
	skipped, accepted := j.sample.skipped, j.entriesKnownGood
	j.sample = checkSample{hasNewGoal: j.sample.hasNewGoal, isRunningSkipped: true}
	for _, run := range skipped {
		if j.entriesKnownGood = true; !j.isDone() {
			run()
		}
		if a := j.abandoned; j.clearAbandoned() {
			j.postponed = a
			break
		}
	}
	j.sample.isRunningSkipped, j.entriesKnownGood = false, accepted
}
