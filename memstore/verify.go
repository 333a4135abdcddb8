package memstore

import (
	"fmt"
	"runtime/debug"

	"github.com/lockstep-raft/lockstep/pagetrie"
	"github.com/lockstep-raft/lockstep/pagetrie/sha256x2"
)

// Pages of a checkpoint file are mapped without being read, so they are verified on use. Store.Page verifies a page
// before returning it. Pages that a guest may have read are verified at the end of the message, before its effects are
// visible. The page tables identify them: the kernel maps each touched page and a few neighbours. These checks end once
// Store.Proven has been called for every file.

// verify checks the page behind a handle against its hash, on first use. The error is a *pagetrie.Unreadable.
func (s *Store) verify(h pagetrie.Value) error {
	b := s.fileOf(h)
	if b == nil || b.verified == nil {
		return nil
	}
	slot := slotOf(h)
	i := slot - b.firstSlot()
	if b.isVerified(i) {
		return nil
	}

	// A verified predecessor suggests that the file is read in order. Scattered reads do not pay for a batch.
	if i > 0 && b.isVerified(i-1) {
		s.verifyAhead(b, i)
		if b.isVerified(i) {
			return nil
		}
	}

	if HashPage(s.arena.slotBytes(slot)) != b.hash(PageCount(i)) {
		return &pagetrie.Unreadable{Err: b.corruptionError(PageCount(i))}
	}
	b.setVerified(i)
	return nil
}

// verifyAhead hashes one batch of b's pages, starting at page first, and marks the valid ones. It reports nothing: a
// corrupt or unreadable page stays unverified, and fails when it is used. Page first must be live, which keeps the
// whole file mapped.
func (s *Store) verifyAhead(b *backing, first uint32) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		switch p := recover().(type) {
		case nil, *pagetrie.Unreadable, interface{ Addr() uintptr }: // the last is SIGBUS, as in faultError
		default:
			panic(p)
		}
	}()

	var batch hashBatch
	end := first + min(sha256x2.Lanes, uint32(b.pages)-first)
	for i := first; i < end; i++ {
		if !b.isVerified(i) {
			batch.add(int(i), s.arena.slotBytes(b.firstSlot()+i))
		}
	}
	batch.flush(func(i int, sum pagetrie.Hash) {
		if sum == b.hash(PageCount(i)) {
			b.setVerified(uint32(i))
		}
	})
}

func (b *backing) isVerified(i uint32) bool { return b.verified[i/32].Load()&(1<<(i%32)) != 0 }

func (b *backing) setVerified(i uint32) { b.verified[i/32].Or(1 << (i % 32)) }

// corruptionError returns the error for a page that cannot be read, or does not match its hash.
func (b *backing) corruptionError(i PageCount) error {
	if b.wasTruncated() {
		return fmt.Errorf("read page at offset %d of a checkpoint: %w", b.off+int64(i.Bytes()), b.truncationError())
	}
	if b.onCorruption != nil {
		return b.onCorruption(i)
	}
	return fmt.Errorf("page at offset %d of %s is corrupt; restore from another checkpoint", b.off+int64(i.Bytes()),
		b.name)
}

// Proven records that the caller has verified all pages of a file. first is the handle that AddFile returned. Checks on
// use end once all files of the Store are verified.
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

// settleLocked stops counting the checkpoint file b in s.unverified. It is called once the whole file is verified, or
// is no longer in use.
func (s *Store) settleLocked(b *backing) {
	if b.verified != nil && !b.settled {
		b.settled = true
		s.unverified.Add(-1)
	}
}
