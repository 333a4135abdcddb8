package session

import (
	"fmt"
	"math"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
)

// Restore gives the machine a snapshot.
type Restore struct {
	// Data, unless it is nil, replaces the last snapshot of the session.
	Data []byte
	// SmallReads makes each Read return one byte.
	SmallReads bool
}

func (op Restore) run(s *Session) *Failure {
	r := protocol.Request{Op: protocol.Restore, Data: op.Data, MaxRead: math.MaxInt}
	if op.Data == nil {
		r.Data = s.saved
	}
	if op.SmallReads {
		r.MaxRead = 1
	}

	out, f := s.call(r)
	s.current.isRestored.Store(true)
	s.current.lastOp, s.current.lastAt = r.Op, -1
	if f == nil && len(r.Data) > 0 && out.Unread == len(r.Data) {
		return newFailure(UnreadSnapshot, r.Op, "it returned before it had read anything; raft closes the snapshot then")
	}
	return f
}

func (op Restore) print(st *Story) {
	if op.SmallReads {
		st.Add("Restore(…) from a reader that returns one byte at a time")
	} else {
		st.Add("Restore(…) into %s", st.instance())
	}
}

// FailedRead is a Restore of the last snapshot, from a file that cannot be read to its end.
type FailedRead struct {
	// Percent, below 100, is the share that can be read.
	Percent int
	// ReturnsNil selects the outcome with which the run goes on: nil, or else an error. Any other is NotApplicable,
	// since a machine may also stop its process there.
	ReturnsNil bool
}

func (op FailedRead) run(s *Session) *Failure {
	r := protocol.Request{Op: protocol.Restore, Data: s.saved[:len(s.saved)*op.Percent/100], MaxRead: math.MaxInt,
		FailsRead: true}
	_, f := s.call(r)
	s.current.isRestored.Store(true)

	switch {
	case op.ReturnsNil && f == nil, !op.ReturnsNil && f.Is(Error):
		return nil
	case f == nil:
		return newFailure(NotApplicable, r.Op, "it returned nil")
	case f.Is(Error, Panic, Goexit, Crash):
		f.Kind = NotApplicable
	}
	return f
}

func (op FailedRead) print(st *Story) {
	result := "an error"
	if op.ReturnsNil {
		result = "nil"
	}
	when := "at once"
	if op.Percent > 0 {
		when = fmt.Sprintf("after %d%%", op.Percent)
	}
	st.Add("Restore(…) into %s, from a reader that fails %s → %s", st.instance(), when, result)
}
