package fsmcheck

import (
	"cmp"
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/process"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
)

// Some failures say nothing about the machine: a call may hang because it waits for the user's server, which does not
// run. The runner then abandons the current log. Each further run fails at once, until the log is repeated, is counted
// as lost, or clearAbandoned lets it go on.

// abandonment says why a log cannot be judged any further.
type abandonment struct {
	kind abandonKind
	// reason is a clause for the verdict.
	reason string
	// entry is the entry that was being applied, or nil.
	entry *entry
	// err is set for the kind fatal.
	err error
}

// abandonKind says why a log was given up. The zero value is a call that has crashed or hung through no clear fault of
// the machine, or a state that cannot be read.
type abandonKind int

const (
	// startFailed is a failure of lockstepFSM on an empty folder.
	startFailed abandonKind = iota + 1
	// startDenied is a failure of lockstepFSM after a denial of the sandbox.
	startDenied
	// sharedProcessCrashed is the crash of a process that has had several machines. The goroutines and the memory of
	// the earlier machines may be to blame.
	sharedProcessCrashed

	// The remaining kinds concern the search, and not one run. clearAbandoned does not clear them.

	// mustRepeat asks to judge the log again from its start, because a setting such as runner.isolated has changed.
	mustRepeat
	// outOfTime means that the deadline of the log's source has passed.
	outOfTime
	// fatal is an error of the host, which ends the search.
	fatal
)

// is reports whether a has one of the kinds. It may be nil.
func (a *abandonment) is(kinds ...abandonKind) bool {
	return a != nil && slices.Contains(kinds, a.kind)
}

func (rn *runner) isAbandoned() bool { return rn.abandoned != nil }

// abandon abandons the current log, unless a is nil. If the log is abandoned already, the first reason stays.
func (rn *runner) abandon(a *abandonment) { rn.abandoned = cmp.Or(rn.abandoned, a) }

// clearAbandoned lets the current log go on after an optional run, such as an attempt to shrink it. It reports whether
// that run had abandoned the log. If the reason concerns the whole search, the log stays abandoned and the result is
// false.
func (rn *runner) clearAbandoned() bool {
	if rn.abandoned == nil || rn.abandoned.is(mustRepeat, outOfTime, fatal) {
		return false
	}
	rn.abandoned = nil
	return true
}

// abandonmentFor returns the reason for which a failure abandons the log, or nil if a check can judge the failure. f
// may be nil.
func (rn *runner) abandonmentFor(run *runResult, f *session.Failure) *abandonment {
	switch {
	case f.Is(session.HostError):
		return &abandonment{kind: fatal, err: f.Err}
	case f.Is(session.Crash, session.OutOfMemory) && f.SharedProcess:
		return &abandonment{kind: sharedProcessCrashed, reason: noResponseText(f)}
	case run.hasFault(): // blameFault decides what a failure after an injected fault means
		return nil
	case f.Is(session.Unreadable):
		return &abandonment{reason: "the machine could not be read: " + f.Text +
			". //lockstep:local can leave out a field or a type"}
	case f.Is(session.StartFailed) && run.DeniedEver != "" && (!f.IsRestart || run.DeniedAfterInit != ""):
		return &abandonment{kind: startDenied,
			reason: "lockstepFSM failed" + deniedClause(run.DeniedEver) + ": " + f.Text + atClause(f)}
	case f.Is(session.StartFailed) && !f.IsRestart:
		return &abandonment{kind: startFailed, reason: "lockstepFSM failed: " + f.Text + atClause(f)}
	case !f.HasEnded():
		return nil
	}

	// The process has crashed or hung. The policy decides whether the machine is to blame.
	noResponse := policy.Observation{Subject: policy.NoResponse, Facts: rn.failureFacts(run, f)}
	if policy.Classify(noResponse) == policy.JudgeAsFailure {
		return nil
	}

	// Later mixes avoid the entry that is named here. A failed batch does not show which of its entries is the cause.
	a := &abandonment{reason: noResponseText(f) + deniedClause(run.DeniedEver)}
	if op, _ := run.ops[run.Done].(session.Apply); len(f.Entries) > 0 && len(op.Entries) <= 1 {
		a.entry = &f.Entries[0]
	}
	return a
}

// failureFacts describes a failure in a run for the policy.
func (rn *runner) failureFacts(run *runResult, f *session.Failure) policy.Facts {
	// Only the check of empty snapshots has a RefusableSnapshot, and no command precedes that. So no generated entry
	// can have made the state invalid yet.
	isBeforeCommands := count[session.RefusableSnapshot](run.ops[run.Done:]) > 0
	return policy.Facts{
		policy.AllowedByRaft:     f.Is(session.NotApplicable),
		policy.Returned:          f.HasReturned(),
		policy.Crashed:           f.Is(session.Crash),
		policy.Hung:              f.Is(session.Hang),
		policy.Blocked:           f.Blocked != nil,
		policy.OnChannel:         f.WaitsOnChannel(),
		policy.Deadlock:          f.Blocked != nil && f.Blocked.IsDeadlock,
		policy.RuntimeError:      f.Response.IsRuntimeError,
		policy.DroppedCloseError: f.Is(session.DroppedCloseError),
		policy.AssertsOwnStore:   rn.program.OwnStore(f.Op) != "" && f.Is(session.Error, session.Panic, session.Crash),
		policy.UnsetField:        rn.program.UnsetField(&f.Response) != "",

		policy.InRaftCall:          f.Phase() != 0 || f.Op == protocol.Release,
		policy.InSnapshotOrPersist: f.Op == protocol.Snapshot || f.Op == protocol.Persist,
		policy.InRestore:           f.Op == protocol.Restore,
		policy.InRelease:           f.Op == protocol.Release,
		policy.DuringPersist:       f.DuringPersist,
		policy.AtKnownEntry:        f.Phase() == session.InApply && rn.entriesKnownGood,

		policy.AfterDroppedSnapshots: run.dropsSnapshots(),
		policy.AfterGetters:          count[session.Getters](run.ops) > 0,
		policy.MayBeInvalid:          run.mayBeInvalid && !isBeforeCommands,
	}
}

// hangPolicy says how soon a blocked call counts as hung.
type hangPolicy int

const (
	// untilCertain gives up early on a call that no goroutine can wake.
	untilCertain hangPolicy = iota
	// untilBlocked gives up on any blocked call. It is for repeating a known hang.
	untilBlocked
	// untilLimit always waits for the whole callLimit.
	untilLimit
)

func (how hangPolicy) limit() process.Limit {
	return process.Limit{Time: callLimit, Suffices: func(b *protocol.Blocked) bool {
		return how == untilBlocked || how == untilCertain && b.IsCertain
	}}
}

// withHangPolicy calls f while the runner has another hangPolicy.
func (rn *runner) withHangPolicy(how hangPolicy, f func()) {
	before := rn.hangPolicy
	rn.hangPolicy = how
	f()
	rn.hangPolicy = before
}
