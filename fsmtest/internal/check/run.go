package check

import (
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
)

// Ops is a list of the operations that a session performs on a machine.
type Ops = []session.Op

// Run is one way in which raft may give a log to a machine, such as in batches, or with a snapshot in the middle.
type Run struct {
	// Ops returns the run's operations for a script.
	Ops func(Script) Ops
	session.Environment
	Properties PropertyCalls
}

// PropertyCalls says when a run calls the machine's properties. The zero value calls none.
type PropertyCalls int

const (
	// AfterEachCall calls the invariants after each Apply and Restore, and the at-rest properties where the state is
	// read.
	AfterEachCall PropertyCalls = iota + 1
	// AtCaptures calls the invariants and the at-rest properties only where the state is read.
	AtCaptures
)

// These runs are the Base of most checks, and are made once for all of them.
var (
	// Uninterrupted applies the whole log to one machine.
	Uninterrupted = AtCut()
	// Restored takes a snapshot at the cut, and continues on a new machine that has restored it.
	Restored = AtCut(session.Snapshot{}, session.Open{}, session.Restore{})
)

// wholeRun returns the operations that create a machine, run first, read the state at the cut, run second, and read the
// final state. A final snapshot follows if the log has a command.
func (s Script) wholeRun(first, second Ops) Ops {
	ops := slices.Concat(Ops{session.Open{}}, first, Ops{session.CaptureCut}, second, Ops{session.CaptureEnd})
	if s.Commands() > 0 {
		ops = append(ops, session.FinalSnapshot{})
	}
	return ops
}

// AtCut returns the run that applies a log, with further operations at its cut.
func AtCut(ops ...session.Op) *Run { return atCutFunc(func(Script) Ops { return ops }) }

// atCutFunc is AtCut for operations that depend on the script. They are left out unless a command precedes the cut,
// since a machine may refuse a snapshot until then.
func atCutFunc(ops func(Script) Ops) *Run {
	return &Run{Ops: func(s Script) Ops {
		first := s.Apply(0, s.SnapshotAt)
		if s.UpTo(s.SnapshotAt).Commands() > 0 {
			first = append(first, ops(s)...)
		}
		return s.wholeRun(first, s.Apply(s.SnapshotAt, len(s.Entries)))
	}}
}

// intoLagging returns the run in which a second machine applies Script.LaggingAt entries, gets the snapshot at the cut
// through the operation restore, and continues the log.
func intoLagging(restore session.Op) *Run {
	return atCutFunc(func(s Script) Ops {
		return slices.Concat(Ops{session.Snapshot{}, session.Open{}}, s.applySilently(0, s.LaggingAt), Ops{restore})
	})
}

// restartAfterSnapshot returns the run that takes a snapshot at the cut, applies the entries up to Script.DelayedAt,
// and restarts. It then applies the entries after the cut again, as raft does.
func restartAfterSnapshot(restart session.Restart) *Run {
	return atCutFunc(func(s Script) Ops {
		return slices.Concat(Ops{session.Snapshot{}}, s.applySilently(s.SnapshotAt, s.DelayedAt), Ops{restart})
	})
}

// deliveredBy returns the run in which part delivers the entries before the cut, and then the entries after it.
func deliveredBy(part func(s Script, from, to int) Ops) *Run {
	return &Run{Ops: func(s Script) Ops {
		return s.wholeRun(part(s, 0, s.SnapshotAt),
			part(s, s.SnapshotAt, len(s.Entries)))
	}}
}

// inBatches returns the run that delivers batches. size returns the length of the batch that begins at a position.
func inBatches(size func(at int) int) *Run {
	return deliveredBy(func(s Script, from, to int) (ops Ops) {
		for at := from; at < to; at += size(at) {
			ops = append(ops, session.Apply{Entries: s.Entries[at:min(at+size(at), to)], At: at})
		}
		return ops
	})
}

// Settled returns the run that waits before it reads the state, so that the machine's goroutines can finish.
func Settled(wait time.Duration) *Run {
	return deliveredBy(func(s Script, from, to int) Ops { return append(s.Apply(from, to), session.Sleep(wait)) })
}

// capturedAtOnce is the run that reads the state before the goroutines that the last entry has started can run.
var capturedAtOnce = deliveredBy(func(s Script, from, to int) Ops {
	last := max(from, to-1)
	return append(s.Apply(from, last), s.deliver(last, to, session.Delivery{CaptureAtOnce: true})...)
})

// withGetters is the run that calls the machine's getters after each command, and checks that their earlier results
// have not changed. That takes quadratic time, so it applies only the first entries.
var withGetters = &Run{Ops: func(s Script) Ops {
	const longest = 24
	ops := Ops{session.Open{}}
	for at, op := range s.deliver(0, min(longest, len(s.Entries)), session.Delivery{KeepsResults: true}) {
		ops = append(ops, op)
		if !s.Entries[at].IsConfiguration() {
			ops = append(ops, session.Getters{})
		}
	}
	return ops
}}

// In returns r in another environment.
func (r Run) In(e session.Environment) *Run {
	r.Environment = e
	return &r
}
