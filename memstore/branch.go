package memstore

import (
	"iter"
	"math/bits"

	"github.com/lockstep-raft/lockstep/pagetrie"
)

// Branch lets the versions of the Store form a tree: a Memory may Advance to an older version and commit again.
//
// Two branches can replace the same page, so a commit cannot tell that a page is unused. From this call on, nothing
// retires pages. Those that are live now stay until Close, and Collect frees newer ones. Copy-in ends too, since a
// search leaves no idle time for it. No message may be running.
func (s *Store) Branch() { s.branching.Store(true) }

// noteBranchedLocked records newly allocated slots for Collect.
func (s *Store) noteBranchedLocked(slots []uint32) {
	if !s.branching.Load() {
		return
	}
	s.branched.extend(PageCount(len(s.slabs)) * chunkPages)
	for _, slot := range slots {
		s.branched.set(slot)
	}
}

// Collect frees the pages that were added since Branch and belong to no version of keep. No message may be running, and
// the version of each Memory that runs another message must be kept.
//
// keep yields pairs of versions. The second is kept. The first is a similar version that is kept too, or is older than
// Branch, or is zero. The cost is proportional to their differences.
func (s *Store) Collect(keep iter.Seq2[Version, Version]) {
	s.mu.Lock()
	unused := append(bitset(nil), s.branched...)
	s.mu.Unlock()
	for like, v := range keep {
		for c := range pagetrie.Diff(like.Pages, v.Pages) {
			if slot := slotOf(c.New); c.HasNew && int(slot>>6) < len(unused) {
				unused.clear(slot)
			}
		}
	}
	var handles []pagetrie.Value
	for w, x := range unused {
		for ; x != 0; x &= x - 1 {
			slot := uint32(w<<6 + bits.TrailingZeros64(x))
			handles = append(handles, makeValue(s.arena.gen(slot), slot))
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.freeHandlesLocked(handles)
}
