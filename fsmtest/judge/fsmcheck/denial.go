package fsmcheck

import (
	"cmp"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
)

// The machine runs in a sandbox, which denies actions such as opening a network connection. A finding that a denial may
// have caused says nothing about the machine, and is never a violation. This file decides whether a denial is a
// possible cause.

// denials has actions that the sandbox has denied in some runs, in words that follow "did not let it". Each may be "".
type denials struct {
	// inMethod was denied during Apply, a snapshot or Restore.
	inMethod string
	// afterInit was denied after package initialization and TestMain.
	afterInit string
	// ever was denied at any time.
	ever string
}

// with returns d with the denials of further runs added. A run may be nil.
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

// possibleCause returns the denied action that may have caused the failure f in a script, or "". f is nil for a
// difference between two runs. Only a denial in a method can cause that, since both runs had the same denials at their
// start.
func (d denials) possibleCause(rn *runner, f *session.Failure, s script) string {
	switch {
	case f == nil:
		return d.inMethod
	case d.afterInit != "", d.ever == "":
		return d.afterInit
	}

	// The only denials were in package initialization or TestMain. Some libraries probe their host there, and go on
	// without it.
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

// advice returns a remark on a denial that was judged not to be the cause of the failure f, since that judgement is a
// guess. f may be nil.
func (d denials) advice(f *session.Failure) []string {
	if f == nil || d.ever == "" {
		return nil
	}
	return []string{"As the process started, the sandbox did not let it " + d.ever + ". That seems unrelated, " +
		"since other calls work."}
}

// denials returns the denials in the runs of f. It returns none for a finding after an injected fault, since a machine
// with the same denials has worked without the fault.
func (f *finding) denials() denials {
	if f.check.Plan != nil {
		return denials{}
	}
	return denials{}.with(f.failedRestore, f.base, f.other)
}

// denialOf returns the denied action that may have caused f, or "".
func (j *judge) denialOf(f *finding) string {
	return f.denials().possibleCause(j.runner, f.failure, f.script)
}

// denial returns the denied action that may have caused a mismatch between two versions, or "".
func (m *mismatch) denial() string {
	return m.trial.denials.possibleCause(m.runner, m.failedCall, m.script)
}
