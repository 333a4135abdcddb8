package session

import (
	"cmp"
	"sync"
	"time"
)

// Raft calls Persist and Release on a goroutine of their own, so Apply and Restore may overlap them.

// background runs operations concurrently with an open snapshot. They may block until Release, as in a database that
// must grow its file.
type background struct {
	session *Session
	running sync.WaitGroup
	// isBlocked is set once an operation has outlasted OverlapTime. Until running is done, failure is then off limits.
	isBlocked bool
	failure   *Failure
}

// do starts operations, and waits for them for a while. It does nothing once one has blocked or failed.
func (b *background) do(ops ...Op) {
	if b.isBlocked || b.failure != nil {
		return
	}

	done := make(chan struct{})
	b.running.Go(func() {
		defer close(done)
		for i := 0; i < len(ops) && b.failure == nil; i++ {
			b.failure = ops[i].run(b.session)
		}
	})
	select {
	case <-done:
	case <-time.After(b.session.OverlapTime):
		b.isBlocked = true
		b.session.WasBlocked = true
	}
}

func (b *background) wait() *Failure {
	b.running.Wait()
	return b.failure
}

// SnapshotDuringApply is like Snapshot, but the machine goes on applying entries.
type SnapshotDuringApply struct {
	// Before run between Snapshot and Persist. One of During runs before each write.
	Before, During []Op
}

func (op SnapshotDuringApply) run(s *Session) *Failure {
	applying := &background{session: s}
	to := newSink()
	to.onWrite = func() {
		if len(op.During) > 0 {
			applying.do(op.During[0])
			op.During = op.During[1:]
		}
	}

	f := s.withSnapshot(func() *Failure {
		applying.do(op.Before...)
		return s.persist(to)
	})
	s.saved = to.data
	return cmp.Or(f, applying.wait())
}

func (SnapshotDuringApply) print(st *Story) {
	Snapshot{}.print(st)
	st.Add("Persist(…) while the next steps are applied")
}

// RestoreDuringSnapshot is like Restore, but the machine has a snapshot of its own open. Nothing orders the two in a
// follower.
type RestoreDuringSnapshot struct{}

func (RestoreDuringSnapshot) run(s *Session) *Failure {
	restoring := &background{session: s}
	var ofPersist *Failure
	ofSnapshot := s.withSnapshot(func() *Failure {
		restoring.do(Restore{})

		// The snapshot is out of date, so it may fail. Restore may wait for Release, so that follows even a panic.
		ofPersist = except(s.persist(newSink()), Error, DroppedWriteError)
		return nil
	})

	ofRestore := restoring.wait()
	if f := cmp.Or(ofPersist, ofSnapshot); f != nil || !ofRestore.Is(Error, Goexit, UnreadSnapshot) {
		return cmp.Or(f, ofRestore)
	}
	return Restore{}.run(s) // the leader sends its snapshot again
}

func (RestoreDuringSnapshot) print(st *Story) {
	st.Add("on %s: Snapshot(), Restore(…) of the first snapshot, Persist(…), Release()", st.instance())
}
