package check

import (
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
)

// Ops is a list of operations.
type Ops = []session.Op

// Run is one way in which raft may give a log to a machine.
type Run struct {
	Ops func(Script) Ops
	session.Environment
	Properties PropertyCalls
}

// PropertyCalls says when a run calls the machine's properties. The zero value calls none.
type PropertyCalls int

const (
	// AfterEachCall calls the invariants after each Apply and Restore, and those at rest where the state is read.
	AfterEachCall PropertyCalls = iota + 1
	// AtCaptures calls both only where the state is read.
	AtCaptures
)

// These runs are the Base of most checks, and are made once for all of them.
var (
	Uninterrupted = AtCut()
	Restored      = AtCut(session.Snapshot{}, session.Open{}, session.Restore{})
)

// frame returns a whole run: a new machine, the operations up to the cut and those after it, and the observations.
func (s Script) frame(first, second Ops) Ops {
	ops := slices.Concat(Ops{session.Open{}}, first, Ops{session.CaptureCut}, second, Ops{session.CaptureEnd})
	if s.Commands() > 0 {
		ops = append(ops, session.FinalSnapshot{})
	}
	return ops
}

// AtCut returns the run that applies a log, with further operations at its cut.
func AtCut(ops ...session.Op) *Run { return atCutOf(func(Script) Ops { return ops }) }

// atCutOf is AtCut for operations that depend on the script. They need a command before them, since a machine may
// refuse a snapshot until then.
func atCutOf(ops func(Script) Ops) *Run {
	return &Run{Ops: func(s Script) Ops {
		first := s.Apply(0, s.Cut)
		if s.UpTo(s.Cut).Commands() > 0 {
			first = append(first, ops(s)...)
		}
		return s.frame(first, s.Apply(s.Cut, len(s.Entries)))
	}}
}

// intoLagging returns the run in which an instance that lags gets the snapshot by an operation.
func intoLagging(restore session.Op) *Run {
	return atCutOf(func(s Script) Ops {
		return slices.Concat(Ops{session.Snapshot{}, session.Open{}}, s.prepare(0, s.Lag), Ops{restore})
	})
}

// afterSnapshot returns the run that takes a snapshot, applies some more entries, and restarts.
func afterSnapshot(restart session.Restart) *Run {
	return atCutOf(func(s Script) Ops {
		return slices.Concat(Ops{session.Snapshot{}}, s.prepare(s.Cut, s.Late), Ops{restart})
	})
}

// delivered returns the run in which a function delivers the entries before the cut, and then those after it.
func delivered(part func(s Script, from, to int) Ops) *Run {
	return &Run{Ops: func(s Script) Ops { return s.frame(part(s, 0, s.Cut), part(s, s.Cut, len(s.Entries))) }}
}

// inBatches returns the run in which the batch that begins at each position has a size.
func inBatches(size func(at int) int) *Run {
	return delivered(func(s Script, from, to int) (ops Ops) {
		for at := from; at < to; at += size(at) {
			ops = append(ops, session.Apply{Entries: s.Entries[at:min(at+size(at), to)], At: at})
		}
		return ops
	})
}

// Settled returns the run that waits before it reads the state, so that the machine's goroutines can finish.
func Settled(wait time.Duration) *Run {
	return delivered(func(s Script, from, to int) Ops { return append(s.Apply(from, to), session.Sleep(wait)) })
}

// unsettled reads the state before the goroutines of the last entry can run.
var unsettled = delivered(func(s Script, from, to int) Ops {
	last := max(from, to-1)
	return append(s.Apply(from, last), s.deliver(last, to, session.Delivery{CaptureAtOnce: true})...)
})

// withGetters calls them after each command. Its work grows with the square, so it takes only the first entries.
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
