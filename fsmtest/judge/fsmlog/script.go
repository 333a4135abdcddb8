package fsmlog

import (
	"math/rand/v2"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
)

// MaxOverlap limits the entries that are applied between Snapshot and Persist.
const MaxOverlap = 8

// FromScript returns the log that repeats a script on a machine that starts at a time.
func FromScript(s check.Script, clock time.Time) Log {
	log := Log{Clock: clock, Places: &Places{Snapshot: s.SnapshotAt, Persist: s.DelayedAt, Lagging: s.LaggingAt}}
	for _, e := range s.Entries {
		log.Entries = append(log.Entries, Entry{Index: e.Index, Term: e.Term, Data: e.Data, Extensions: e.Extensions,
			IsConfiguration: e.IsConfiguration(), AppendedAt: e.AppendedAt})
	}
	return log
}

// Placed returns the script of entries with places, which it moves into their ranges.
func Placed(entries []entry, p Places) check.Script {
	return check.Script{Entries: entries, SnapshotAt: p.Snapshot, DelayedAt: p.Persist, LaggingAt: p.Lagging}.Clamped()
}

// SnapshotAt returns a script whose snapshot follows cut entries. The lagging instance has some of them, but not all.
func SnapshotAt(entries []entry, cut int, random *rand.Rand) check.Script {
	return Placed(entries, Places{Snapshot: cut, Persist: cut + 1 + random.IntN(MaxOverlap),
		Lagging: 1 + random.IntN(max(1, cut-1))})
}
