package session

import "github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"

// Snapshot takes a snapshot, writes it at once, and releases it. The next Restore gets it.
type Snapshot struct{}

func (Snapshot) run(s *Session) *Failure {
	to := newSink()
	f := s.withSnapshot(func() *Failure { return s.persist(to) })
	if to.closed && !to.canceled {
		s.saved, s.isStored = to.data, true
	}
	return f
}

func (Snapshot) print(st *Story) {
	st.hasSnapshot = true
	st.Add("Snapshot()")
}

// RefusableSnapshot is a Snapshot that the machine may decline with an error. Raft then tries again later.
type RefusableSnapshot struct{ Snapshot }

func (op RefusableSnapshot) run(s *Session) *Failure {
	f := op.Snapshot.run(s)
	if f.Is(Error, DroppedWriteError) {
		f.Kind = NotApplicable
	}
	return f
}

// FinalSnapshot is a Snapshot that only serves to observe the machine. It sets Outcome.Final.
type FinalSnapshot struct{}

func (FinalSnapshot) run(s *Session) *Failure {
	f := Snapshot{}.run(s)
	if f == nil {
		s.Final = s.saved
	}
	return f
}

func (FinalSnapshot) print(*Story) {}

// DroppedSnapshot is released without Persist, as while a change of members is under way.
type DroppedSnapshot struct{}

func (DroppedSnapshot) run(s *Session) *Failure {
	return s.withSnapshot(func() *Failure { return nil })
}

func (DroppedSnapshot) print(st *Story) { st.Add("Snapshot(), and Release() without Persist") }

// FailedWrite takes a snapshot on a disk that fills up. Persist may return an error. It must follow a Snapshot.
type FailedWrite struct {
	// Percent is the share of that snapshot's size that fits. At least one byte does not.
	Percent int
}

func (op FailedWrite) run(s *Session) *Failure {
	size := len(s.saved)
	if size == 0 {
		return nil
	}
	to := &sink{capacity: min(size*op.Percent/100, size-1)}
	return s.withSnapshot(func() *Failure { return except(s.persist(to), Error) })
}

func (FailedWrite) print(st *Story) {
	st.Add("Snapshot(), and Persist(…) to a sink whose writes fail")
}

// FailedClose takes a snapshot whose sink fails in Close, as when the buffer of a file cannot be flushed.
type FailedClose struct{}

func (FailedClose) run(s *Session) *Failure {
	to := newSink()
	to.failsAtClose = true
	var isDropped bool
	f := s.withSnapshot(func() *Failure {
		f := s.persist(to)
		isDropped = f.Is(DroppedWriteError)
		return except(f, Error, DroppedWriteError)
	})

	if f == nil && isDropped {
		f = newFailure(DroppedCloseError, protocol.Persist,
			"Persist returned nil, so raft drops the log behind a snapshot that does not exist")
		f.Method = "Close"
	}
	return f
}

func (FailedClose) print(st *Story) {
	st.Add("Snapshot()")
	st.Add("Persist(…) to a sink whose Close fails")
}

// except returns f, or nil if it has one of the kinds.
func except(f *Failure, allowed ...FailureKind) *Failure {
	if f.Is(allowed...) {
		return nil
	}
	return f
}

// withSnapshot calls use between Snapshot and Release.
func (s *Session) withSnapshot(use func() *Failure) *Failure {
	if _, f := s.call(protocol.Request{Op: protocol.Snapshot}); f != nil {
		return f
	}
	s.current.hasSnapshot.Store(true)
	if f := use(); f != nil {
		return f
	}

	_, f := s.call(protocol.Request{Op: protocol.Release})
	s.current.hasSnapshot.Store(false)
	return f
}
