package snapshot

import (
	"fmt"
	"maps"
	"slices"

	"github.com/lockstep-raft/lockstep/internal/layout"
)

// An optional checkpoint (State.Optional) has a mark: an empty file beside its folder, named after its log entry. So a
// merge inherits the mark, and a copy of the folder is an ordinary checkpoint. Without its mark, it counts as regular.

func markOf(n layout.Checkpoint) string {
	return fmt.Sprintf("%s%d-%d", layout.OptionalPrefix, n.Index, n.Term)
}

// IsOptional reports whether a checkpoint of List was written with State.Optional.
func (s *Store) IsOptional(id string) bool {
	n, _ := layout.ParseCheckpoint(id)
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.marks[markOf(n)]
}

// markLocked creates or removes the mark for a sink that is about to be published, which makes the change durable.
func (s *Store) markLocked(k *Sink) error {
	mark := markOf(k.name)
	path := join(s.config.Dir, mark)
	switch {
	case k.optional == s.marks[mark]:
		return nil

	case !k.optional:
		if err := ignoreMissing(s.fs.Remove(path)); err != nil {
			return err
		}
		delete(s.marks, mark)
		return nil

	case s.hasEntryLocked(mark): // it replaces a regular checkpoint, and so must stay as long as that would
		return nil
	}

	f, err := s.fs.Create(path)
	if err != nil {
		return err
	}
	s.marks[mark] = true
	return f.Close()
}

// hasEntryLocked reports whether the store has a checkpoint of the log entry that a mark names.
func (s *Store) hasEntryLocked(mark string) bool {
	for _, p := range s.published {
		if markOf(p.name) == mark {
			return true
		}
	}
	return false
}

// dropMarksLocked removes the marks of checkpoints that are gone. One that stays does no harm, and is tried again.
func (s *Store) dropMarksLocked() {
	for _, mark := range slices.Sorted(maps.Keys(s.marks)) { // in order, so that a simulation repeats
		if !s.hasEntryLocked(mark) && ignoreMissing(s.fs.Remove(join(s.config.Dir, mark))) == nil {
			delete(s.marks, mark)
		}
	}
}

// keptLocked returns the checkpoints to keep, of all, which is sorted newest first. These are the newest Config.Keep
// regular ones, and the newest one. Other optional ones only stand in for missing regular ones.
func (s *Store) keptLocked(all []*published) (kept []*published) {
	// A merge publishes the same log entry under a higher sequence number, which sorts first.
	isSameEntry := func(a, b *published) bool { return markOf(a.name) == markOf(b.name) }
	entries := slices.CompactFunc(slices.Clone(all), isSameEntry)

	var optional []*published
	for _, p := range entries {
		if s.marks[markOf(p.name)] {
			optional = append(optional, p)
		} else if len(kept) < s.config.Keep {
			kept = append(kept, p)
		}
	}
	for _, p := range optional {
		if p == entries[0] || len(kept) < s.config.Keep {
			kept = append(kept, p)
		}
	}
	return kept
}
