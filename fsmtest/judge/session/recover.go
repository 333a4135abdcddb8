package session

import (
	"errors"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/process"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
)

// StartTries is how often a supervisor starts a server after a crash. Badger fails once at an empty file, which it
// repairs by that.
const StartTries = 3

// StoredSnapshot is the one that an earlier session has left in raft's store, or nil. Recover can then begin a session
// on that one's folder.
type StoredSnapshot []byte

func (op StoredSnapshot) run(s *Session) *Failure {
	s.saved, s.isStored = op, op != nil
	return nil
}

func (StoredSnapshot) print(*Story) {}

// Recover starts the machine on its folder as raft does: with the newest snapshot, and the entries after that.
type Recover struct {
	// Log has the committed entries. If a snapshot has been stored, it holds the first Cut of them.
	Log []protocol.Entry
	Cut int
	// SkipsRestore is NoSnapshotRestoreOnStart.
	SkipsRestore bool
	// Batch, unless it is 0, is the number of entries that are delivered together.
	Batch int
}

func (op Recover) run(s *Session) *Failure {
	s.isRecovering = true
	defer func() { s.isRecovering = false }()
	if f := op.start(s); f != nil {
		return f
	}

	size := max(1, op.Batch)
	for at := op.firstEntry(s.isStored); at < len(op.Log); at += size {
		again := Apply{Entries: op.Log[at:min(at+size, len(op.Log))], At: at, IsSilent: true}
		if f := again.run(s); f != nil {
			return f
		}
	}
	return nil
}

func (op Recover) firstEntry(hasSnapshot bool) int {
	if hasSnapshot {
		return min(op.Cut, len(op.Log))
	}
	return 0
}

// start creates and restores the machine, and returns the failure of the last try.
func (op Recover) start(s *Session) *Failure {
	unanswered := len(s.Unanswered)
	s.downtime += time.Second
	for try := 1; ; try++ {
		f := Restart{Restores: s.isStored && !op.SkipsRestore}.run(s)
		if f == nil || try == StartTries || f.Is(HostError) || f.HasHung() || s.host.watch.Load().hasKilled() {
			return f
		}

		s.Kill()
		s.Unanswered = s.Unanswered[:unanswered]
		s.downtime += time.Hour // a lock file may have to expire
	}
}

// HasHung is like Is(Hang), but includes the constructor. f may be nil.
func (f *Failure) HasHung() bool {
	if f == nil {
		return false
	}
	end, ok := errors.AsType[*process.Ended](f.Err)
	return ok && end.Hung
}

// addDowntime gives a call that may repeat a killed one another clock and other random numbers. Otherwise it would
// find the temporary file that it creates exclusively.
func (s *Session) addDowntime(r *protocol.Request) {
	if s.isRecovering || s.repeatsSnapshot && PhaseOf(r.Op) == InSnapshots {
		r.Now = r.Now.Add(s.downtime)
		r.Key += uint64(s.downtime)
	}
}

func (op Recover) print(st *Story) {
	text := "a restart"
	if st.hasSnapshot && op.SkipsRestore {
		text += " without Restore"
	} else if st.hasSnapshot {
		text += " with Restore(…)"
	}

	first, last := Commands(op.Log[:op.firstEntry(st.hasSnapshot)])+1, Commands(op.Log)
	if first <= last {
		text += ", after which raft applies " + stepRange(first, last) + " again"
	}
	st.Add("%s", text)
}
