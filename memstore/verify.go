package memstore

import (
	"fmt"

	"github.com/lockstep-raft/lockstep/pagetrie"
)

// Pages of a checkpoint file are mapped without being read, so they are verified on use. Store.Page verifies a page
// before returning it. Pages that a guest may have read are verified at the end of the message, before its effects are
// visible. The page tables identify them: the kernel maps each touched page and a few neighbours. Store.Proven turns
// these checks off for a fully verified file.

// prove verifies the page behind a handle against its hash, on first use. The error is a *pagetrie.Unreadable.
func (s *Store) prove(h pagetrie.Value) error {
	b := s.fileOf(h)
	if b == nil || b.proven == nil {
		return nil
	}
	slot := slotOf(h)
	i := slot - b.firstSlot()
	word, bit := &b.proven[i/32], uint32(1)<<(i%32)
	if word.Load()&bit != 0 {
		return nil
	}
	if HashPage(s.arena.slotBytes(slot)) != b.hash(PageCount(i)) {
		return &pagetrie.Unreadable{Err: b.damage(PageCount(i))}
	}
	word.Or(bit)
	return nil
}

func (b *backing) damage(i PageCount) error {
	if b.damaged != nil {
		return b.damaged(i)
	}
	return fmt.Errorf("page at offset %d of %s is corrupt; restore from another checkpoint", b.off+int64(i.Bytes()),
		b.name)
}

// Proven marks all pages of a file as verified. first is the handle that AddFile returned.
func (s *Store) Proven(first pagetrie.Value) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return
	}
	if b := s.slabs[slotOf(first)>>chunkShift].file; b != nil && b.firstSlot() == slotOf(first) {
		s.settleLocked(b)
	}
}

// settleLocked turns off verification on use for a file's pages.
func (s *Store) settleLocked(b *backing) {
	if b.proven != nil && !b.settled {
		b.settled = true
		s.unproven.Add(-1)
	}
}
