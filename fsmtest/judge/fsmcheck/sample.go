package fsmcheck

import (
	"math/rand/v2"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/schedule"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/walk"
)

// Running every check on every generated log would be slow. So a generated log that reaches no new code gets the basic
// checks, and a random sample of the others. If one of those finds anything, the skipped checks run before the finding
// is reported, since an earlier check may name the cause.

// sampleShare means that such a log gets one in so many of the checks that are not basic.
const sampleShare = 4

// checkSample says which checks the current log gets.
type checkSample struct {
	// isPartial is set while checks may be skipped.
	isPartial bool
	// random chooses the checks that run anyway. If it is nil, only the basic checks run.
	random *rand.Rand
	// skipped has a function for each skipped check, in order.
	skipped []func()
	// hasNewGoal is set if the log reaches code or a kind of command that has not had all checks. The log then gets the
	// costly checks too.
	hasNewGoal bool
	// isRunningSkipped is set during runSkipped. The deadline does not apply then, since it would lose the pending
	// finding.
	isRunningSkipped bool
}

// depth says which checks the log has had so far.
func (x *checkSample) depth() walk.Depth {
	switch {
	case x.isPartial:
		return walk.BasicChecks
	case x.hasNewGoal:
		return walk.AllChecks
	}
	return walk.UsualChecks
}

// chooseChecks sets the sample for the current log, from the coverage of its uninterrupted run.
func (j *judge) chooseChecks(s script, plain *runResult) {
	frontier := j.search.frontier
	j.sample = checkSample{hasNewGoal: j.options.hasWalks() &&
		frontier.HasUnchecked(frontier.GoalsIn(s.Entries, plain.Replies), j.job.source == schedule.Given)}

	switch d := j.job.proposal.Depth; {
	case !j.job.isGenerated(), len(j.program.Blocks) == 0, d == walk.AllChecks:
		// Nothing is skipped. In a binary without coverage probes, any log may reach new code.
	case d == walk.BasicChecks:
		j.sample.isPartial = true
	case !j.sample.hasNewGoal && j.logNumber > check.FirstLogs:
		j.sample.isPartial = true
		j.sample.random = rand.New(rand.NewPCG(^j.options.Seed, uint64(j.job.number)))
	}
}

// runIfSampled runs a check that is not basic, unless the log skips it. It reports whether the check has run.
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

	skipped, wereKnownGood := j.sample.skipped, j.entriesKnownGood
	j.sample = checkSample{hasNewGoal: j.sample.hasNewGoal, isRunningSkipped: true}
	for _, run := range skipped {
		if j.entriesKnownGood = true; !j.isDone() {
			run()
		}

		// An abandoned log could not confirm the pending finding.
		if a := j.abandoned; j.clearAbandoned() {
			j.postponed = a
			break
		}
	}

	j.sample.isRunningSkipped = false
	j.entriesKnownGood = wereKnownGood
}
