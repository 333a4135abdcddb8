package fsmcheck

import (
	"cmp"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
)

// denials has actions that the sandbox has denied in some runs, as in session.Outcome. Each may be "".
type denials struct{ inMethod, afterInit, ever string }

// with returns d and the denials of runs, which may be nil.
func (d denials) with(runs ...*runResult) denials {
	for _, run := range runs {
		if run != nil {
			d.inMethod = cmp.Or(d.inMethod, run.Denied)
			d.afterInit = cmp.Or(d.afterInit, run.DeniedAfterInit)
			d.ever = cmp.Or(d.ever, run.DeniedEver)
		}
	}
	return d
}

// possibleCause returns the denial that can have caused a failure in a script, or "". For a difference, f is nil. That
// needs a denial in a method, since both sides have met those of their start.
func (d denials) possibleCause(rn *runner, f *session.Failure, s script) string {
	switch {
	case f == nil:
		return d.inMethod
	case d.afterInit != "", d.ever == "":
		return d.afterInit
	}

	if policy.Classify(policy.Observation{Subject: policy.DeniedInInit,
		Facts: policy.Facts{
			policy.PermissionError: f.Response.IsPermission,
			policy.NilDereference:  f.Response.IsNilDereference,
			policy.Crashed:         f.Is(session.Crash),
			policy.OnChannel:       f.WaitsOnChannel(),
		},
		Evidence: evidence{policy.WorksOtherwise: func() bool { return rn.worksOnSomeData(s) }},
	}) == policy.Undecided {
		return d.ever
	}
	return ""
}

// advice mentions a denial that was not taken for the cause of a failure, since that is a guess. f may be nil.
func (d denials) advice(f *session.Failure) []string {
	if f == nil || d.ever == "" {
		return nil
	}
	return []string{"As the process started, the sandbox did not let it " + d.ever + ". That seems unrelated, " +
		"since other calls work."}
}

// denials returns none after a fault, since a machine with the same denials has worked without that.
func (f *finding) denials() denials {
	if f.check.Plan != nil {
		return denials{}
	}
	return denials{}.with(f.failedRestore, f.base, f.other)
}

func (j *judge) denialOf(f *finding) string {
	return f.denials().possibleCause(j.runner, f.failure, f.script)
}

func (m *mismatch) denial() string {
	return m.trial.denials.possibleCause(m.runner, m.failedCall, m.script)
}
