package check

import (
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
)

// Script is the input of a check: a log, and the positions in it at which runs act. A position is the number of entries
// that precede it, and 0 <= LaggingAt <= SnapshotAt <= DelayedAt <= len(Entries).
type Script struct {
	Entries []protocol.Entry
	// SnapshotAt is the position at which runs take a snapshot, and first compare their states.
	SnapshotAt int
	// DelayedAt is the position of a delayed Persist, of a restart or of a fault.
	DelayedAt int
	// LaggingAt is the number of entries that a lagging follower has applied when it gets the snapshot at SnapshotAt.
	LaggingAt int
}

// Clamped returns s with its positions moved into their valid ranges.
func (s Script) Clamped() Script {
	s.SnapshotAt = min(max(0, s.SnapshotAt), len(s.Entries))
	s.DelayedAt = min(max(s.SnapshotAt, s.DelayedAt), len(s.Entries))
	s.LaggingAt = min(max(0, s.LaggingAt), s.SnapshotAt)
	return s
}

// Commands counts the entries that are not configurations.
func (s Script) Commands() int { return session.Commands(s.Entries) }

// nextCommand returns the position of the first command from position at on, or else the number of entries.
func (s Script) nextCommand(at int) int {
	for at < len(s.Entries) && s.Entries[at].IsConfiguration() {
		at++
	}
	return at
}

// UpTo returns the script of the first n entries.
func (s Script) UpTo(n int) Script {
	s.Entries = s.Entries[:n:n]
	return s.Clamped()
}

// Without returns s without the entries in [from, to). Its positions move with the remaining entries.
func (s Script) Without(from, to int) Script {
	moved := func(at int) int { return at - min(max(0, at-from), to-from) }
	return Script{Entries: slices.Concat(s.Entries[:from], s.Entries[to:]),
		SnapshotAt: moved(s.SnapshotAt), DelayedAt: moved(s.DelayedAt), LaggingAt: moved(s.LaggingAt)}
}

// WithGap returns s with the indexes, terms and times of the entries after its cut raised by the given amounts.
func (s Script) WithGap(indexes, terms uint64, pause time.Duration) Script {
	s.Entries = slices.Clone(s.Entries)
	for i := s.SnapshotAt; i < len(s.Entries); i++ {
		e := &s.Entries[i]
		e.Index += indexes
		e.Term += terms
		e.AppendedAt = e.AppendedAt.Add(pause)
	}
	return s
}

// Apply returns the operations that apply the entries in [from, to), one at a time.
func (s Script) Apply(from, to int) Ops { return s.deliver(from, to, session.Delivery{}) }

// applySilently is like Apply, for entries whose replies are not compared.
func (s Script) applySilently(from, to int) Ops {
	return s.deliver(from, to, session.Delivery{IsSilent: true})
}

func (s Script) deliver(from, to int, how session.Delivery) (ops Ops) {
	for at := from; at < to; at++ {
		ops = append(ops, session.Apply{Entries: s.Entries[at : at+1], At: at, Delivery: how})
	}
	return ops
}
