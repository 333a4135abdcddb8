package session

import (
	"cmp"
	"math"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
)

const (
	// maxSnapshots is above the number of snapshots that any run takes between two entries.
	maxSnapshots = 32
	// ticksPerSnapshot is above the protocol.Op of any call, so that each call has a microsecond of its own.
	ticksPerSnapshot = 16
)

// clock is the position of a run in the time of its log.
type clock struct {
	// newest is the time of the newest entry so far, and savedAt was that time at the last Snapshot.
	newest, savedAt time.Time
	// held is the time of the newest entry that the machine's state should hold, and savedHeld that of the last snapshot's
	// state. They are zero for a state without entries.
	held, savedHeld time.Time
	// snapshots counts the current machine's calls of Snapshot since the newest entry.
	snapshots int
}

func (c *clock) advance(to time.Time) {
	if to.After(c.held) {
		c.held = to
	}
	if to.After(c.newest) {
		c.newest = to
		c.snapshots = 0
	}
}

// setClock gives a request without a command the time of the newest entry, or of the state that it is about. Each call
// reads another time and other random numbers, since it may name a file after them. Restore does not depend on the
// entries that a machine has had before.
func (s *Session) setClock(r *protocol.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := &s.clock

	switch {
	case s.IsReal && r.Entries != nil:
		r.Now = r.Entries[0].AppendedAt
		if r.Now.IsZero() { // an old raft has written it
			r.Now = s.Clock
		}
		return
	case s.IsReal: // a real snapshot does not tell the time of its last entry
		r.Now = s.Clock.Add(time.Duration(r.Op) * time.Microsecond)
		r.Key = math.MaxUint64 - uint64(r.Op)
		return
	case r.Op == protocol.Apply, r.Op == protocol.ApplyBatch:
		r.Now = r.Entries[0].AppendedAt
		c.advance(r.Entries[len(r.Entries)-1].AppendedAt)
		return
	}

	r.Now = cmp.Or(c.newest, s.Clock)
	switch r.Op {
	case protocol.Capture:
		// A store hides expired rows, so a restored state is read at the same time as its original.
		r.Now = cmp.Or(c.held, r.Now)
		c.snapshots = maxSnapshots // the last snapshot follows, and may have a time or a nonce that must not differ
	case protocol.Snapshot:
		c.snapshots++
		c.savedAt = r.Now
		c.savedHeld = c.held
	case protocol.Persist, protocol.Release:
		r.Now = cmp.Or(c.savedAt, r.Now)
	case protocol.Restore:
		r.Now = cmp.Or(c.savedAt, r.Now)
		c.held = c.savedHeld
	}

	ticks := int(r.Op)
	if r.Op != protocol.Restore {
		ticks += ticksPerSnapshot * c.snapshots
	}
	r.Now = r.Now.Add(time.Duration(ticks) * time.Microsecond)
	r.Key = cmp.Or(r.Key, uint64(r.Now.UnixNano()))
}

// AdvanceClock moves the clock as an entry with that time would. It is for a run that begins in the middle of a log.
type AdvanceClock time.Time

func (op AdvanceClock) run(s *Session) *Failure {
	s.clock.advance(time.Time(op))
	return nil
}

func (AdvanceClock) print(*Story) {}
