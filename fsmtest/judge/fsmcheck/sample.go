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

// sample is the state of the checks of one log.
type sample struct {
	// isPartial is set while checks may be skipped. Without random, all but the basic ones are.
	isPartial bool
	random    *rand.Rand
	skipped   []func()
	// hasNewGoal is set if the log gets the costly checks too.
	hasNewGoal bool
	// isCatchingUp is set while the skipped checks run. The end of the time must not lose what has been seen.
	isCatchingUp bool
}

// depth says which checks the log has met so far.
func (x *sample) depth() walk.Depth {
	switch {
	case x.isPartial:
		return walk.BasicChecks
	case x.hasNewGoal:
		return walk.AllChecks
	}
	return walk.UsualChecks
}

// chooseChecks begins the sample of the current log, from its plain run. Without probes, any log may reach new code.
func (j *judge) chooseChecks(s script, plain *result) {
	frontier := j.search.frontier
	j.sample = sample{hasNewGoal: j.options.hasWalks() &&
		frontier.HasUnchecked(frontier.GoalsIn(s.Entries, plain.Replies), j.job.source == schedule.Given)}

	switch d := j.job.proposal.Depth; {
	case !j.job.isGenerated(), len(j.program.Blocks) == 0, d == walk.AllChecks:
	case d == walk.BasicChecks:
		j.sample.isPartial = true
	case !j.sample.hasNewGoal && j.logs > check.FirstLogs:
		j.sample.isPartial = true
		j.sample.random = rand.New(rand.NewPCG(^j.options.Seed, uint64(j.job.number)))
	}
}

// maybe runs a check that is not basic, unless the log skips it. It reports whether it has run.
func (j *judge) maybe(run func()) bool {
	if x := &j.sample; x.isPartial && (x.random == nil || x.random.IntN(sampleShare) > 0) {
		x.skipped = append(x.skipped, run)
		return false
	}
	run()
	return true
}

// catchUp runs the checks that the log has skipped, and lets it skip no more.
func (j *judge) catchUp() {
	if !j.sample.isPartial {
		return
	}
	skipped, accepted := j.sample.skipped, j.acceptsEntries
	j.sample = sample{hasNewGoal: j.sample.hasNewGoal, isCatchingUp: true}
	for _, run := range skipped {
		if j.acceptsEntries = true; !j.isDone() {
			run()
		}
		if a := j.abandoned; j.resume() {
			j.postponed = a
			break
		}
	}
	j.sample.isCatchingUp, j.acceptsEntries = false, accepted
}
