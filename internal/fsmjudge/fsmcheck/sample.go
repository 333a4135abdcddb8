package fsmcheck

import (
	"math/rand/v2"
	"time"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/check"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/walk"
)

// A generated log that reaches nothing new meets the basic checks, and a sample of the others. One that shows anything
// meets those that it has skipped before that is reported, since an earlier check may name the cause.

const (
	// sampleShare says that such a log meets one in so many of the other checks.
	sampleShare = 4
	// slowShare says that a machine is slow if all checks of a log take more than one in so many parts of the search.
	slowShare = 40
)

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

// depth returns that of the checks so far.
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
	l := j.ledger
	j.sample = sample{hasNewGoal: l.searches && !l.options.Supplements &&
		l.frontier.HasUnchecked(l.frontier.GoalsIn(s.Entries, plain.Replies), j.job.isGiven)}

	switch d := j.job.proposal.Depth; {
	case !j.job.generates, len(j.program.Blocks) == 0, d == walk.AllChecks:
	case d == walk.BasicChecks:
		j.sample.isPartial = true
	case !j.sample.hasNewGoal && j.logs > check.FirstLogs:
		j.sample.isPartial = true
		j.sample.random = rand.New(rand.NewPCG(^l.options.Seed, uint64(j.job.number)))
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

// noteFullChecks enters the time that all checks of a log have taken.
func (l *ledger) noteFullChecks(took time.Duration) {
	l.update(func() {
		if l.quickestChecks == 0 || took < l.quickestChecks {
			l.quickestChecks = took
		}
	})
}

// isSlow reports whether the search has time to take only a few logs to all checks. One with Options.Steps never asks
// the clock.
func (l *ledger) isSlow() (is bool) {
	o := l.options
	l.update(func() { is = o.Steps == 0 && o.Duration > 0 && l.quickestChecks > o.Duration/slowShare })
	return is
}
