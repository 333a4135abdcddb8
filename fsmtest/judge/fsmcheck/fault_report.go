package fsmcheck

import (
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
)

// This file shrinks and describes a finding that needs a kill or a failing write, beyond what confirm.go and story.go
// do for any finding. The finding's plan says which call the fault interrupts, and at which point: for example, before
// its third write.

// withPlan returns a copy of f whose check has another plan, for judge.repeat.
func (f finding) withPlan(p check.Plan) *finding {
	f.check = p.Check()
	return &f
}

// repeatShorter is like repeat, for a script with fewer entries. The interrupted call may then change fewer files, so
// the fault's point may have moved. If the old point shows nothing, it tries the point at the same distance from the
// call's last change, and the point at the same fraction of the changes.
func (j *judge) repeatShorter(f *finding, s script) *finding {
	next := j.repeat(f, s)
	if next != nil || f.check.Plan == nil || f.check.Plan.At.Nth <= 1 || !f.check.Fits(s) {
		return next
	}

	p := *f.check.Plan
	changes := func(s script) int {
		seen, _ := j.pointsOf(p, s)
		return len(slices.DeleteFunc(seen.Points, func(at session.Point) bool { return at.Verb != p.At.Verb }))
	}
	nth, before, now := p.At.Nth, changes(f.script), changes(s)
	if now >= before {
		return nil
	}

	for _, p.At.Nth = range slices.Compact([]int{nth - before + now, (nth*now + before - 1) / before}) {
		if next == nil && p.At.Nth > 0 && p.At.Nth != nth {
			next = j.repeat(f.withPlan(p), s)
		}
	}
	return next
}

// simplifyFault returns f without the parts of its plan that it does not need.
func (j *judge) simplifyFault(f *finding, until time.Time) *finding {
	if f.check.Plan == nil {
		return f
	}
	for _, simplify := range []func(*check.Plan, *script){
		func(p *check.Plan, _ *script) { p.SecondKill = session.Point{} },
		func(p *check.Plan, _ *script) { p.RestartsLater = false },
		func(p *check.Plan, _ *script) { p.Tears = false },
		func(p *check.Plan, _ *script) { p.PageEnd = 0 },
		func(p *check.Plan, _ *script) { p.Batch = 0 },
		func(_ *check.Plan, s *script) { s.LaggingAt = 0 },
		func(_ *check.Plan, s *script) { s.SnapshotAt, s.LaggingAt = 0, 0 },
	} {
		p, s := *f.check.Plan, f.script
		simplify(&p, &s)
		isSame := p == *f.check.Plan && s.SnapshotAt == f.script.SnapshotAt && s.LaggingAt == f.script.LaggingAt
		if isSame || time.Now().After(until) {
			continue
		}
		if next := j.repeat(f.withPlan(p), s); !j.clearAbandoned() && next != nil {
			f = next
		}
	}
	return f
}

// warnUnconfirmed records the finding of a fault that has not recurred. The fault may have hit a moment inside a store
// that the user can neither repeat nor fix, so after a kill the finding only warns. After a failed write, such a
// warning would use up the check's only report, so the search is undecided instead.
func (j *judge) warnUnconfirmed(f *finding) {
	switch {
	case len(j.ledger.unreported([]*finding{f})) == 0: // another worker was faster
	case isViolation(f) && !f.check.IsOneDefect:
		f.severity = policy.Warning
		f.whyOnlyWarns = "This did not recur, so it depends on the timing of goroutines."
		j.ledger.add(f, narrator{j.runner}.describe(f))
	default:
		j.ledger.addUnconfirmed(f, narrator{j.runner}.headline(f))
	}
}

// shownReply returns the reply that the story of f shows for an entry, or nil. It is the reply of the base run up to
// the fault, and that of the other run from there on. So an interrupted call shows no reply.
func (f *finding) shownReply(at int) *image.Image {
	run := f.base
	if p := f.check.Plan; p != nil && f.otherOutcomeAt(at) == "" {
		isInterrupted := p.In == check.InApply && at >= f.script.DelayedAt-max(1, p.Batch)
		if isInterrupted || at >= f.script.DelayedAt {
			run = f.other
		}
	}
	return run.Replies[at].Value
}

// faultClause returns the beginning of the headline of f, or "" if it has no fault.
func (f *finding) faultClause() string {
	if f.check.Plan == nil {
		return ""
	}
	clause := "after a crash"
	if f.check.Plan.FailsWrite {
		clause = "after a failed write"
	}
	if lines := f.other.Interruptions[0].Place.Lines; lines != nil {
		clause += " at " + lines[0]
	}
	return clause + ", "
}

// faultAdvice returns the advice for a finding after a fault. For a warning, it also says why that is no violation.
func (f *finding) faultAdvice() []string {
	advice := []string{f.check.Advice}
	if f.other.Interruptions[0].IsCut {
		advice = append(advice, "A kill or a full disk can end any write where a page of the file ends.")
	}
	if f.failure.Is(session.StartFailed) && !f.failure.HasHung() {
		advice = append(advice, fmt.Sprintf("The start failed %d times in a row. If your server removes or recovers "+
			"files at its start, lockstepFSM must too.", session.StartTries))
	}

	switch {
	case isViolation(f):
	case f.whyOnlyWarns != "":
		advice = append(advice, f.whyOnlyWarns)
	case f.failure == nil && !f.check.Plan.FailsWrite:
		advice = append(advice, "No reply and no restored state showed it, so it may only be a trace of the crash.")
	}
	return advice
}
