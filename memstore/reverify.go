package memstore

import (
	"slices"

	"github.com/lockstep-raft/lockstep/pagetrie"
)

// A mapped file can change after its verification: the kernel evicts a page, and a bad disk returns other bytes. The
// Store and every memory then show the same wrong bytes, so no comparison finds them. Only the checkpoint's hash does.

// Verify hashes those of the pages that are mapped from a checkpoint file, even if they were verified before. It skips
// other pages and zero handles. The error is a *pagetrie.Unreadable.
//
// Call it when bytes from Page go into new pages, whose hashes would make corrupt bytes look valid.
func (s *Store) Verify(handles ...pagetrie.Value) (err error) {
	pages := s.mappedPages(handles)
	if len(pages) == 0 {
		return nil
	}

	defer pagetrie.CatchUnreadable(&err)
	parallel(len(pages), s.batchSize(hashGrain), func(lo, hi int) { s.mustMatchHashes(pages[lo:hi]) })
	return nil
}

// mappedPage is the position of a page in a mapped checkpoint file.
type mappedPage struct {
	file *backing
	at   PageCount
}

func (p mappedPage) slot() uint32 { return p.file.firstSlot() + uint32(p.at) }

func (p mappedPage) corruption() *pagetrie.Unreadable {
	return &pagetrie.Unreadable{Err: p.file.corruptionError(p.at)}
}

// reverifiable reports whether b is a mapped file with hashes. A copied file cannot change. b may be nil.
func (b *backing) reverifiable() bool { return b != nil && b.file != nil && b.hash != nil }

// mappedPages returns the positions of the pages that are in a reverifiable file.
func (s *Store) mappedPages(handles []pagetrie.Value) (pages []mappedPage) {
	if s.mapped.Load() == 0 {
		return nil
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	for i, h := range handles {
		if h == 0 {
			continue
		}
		slot := s.check(h)
		if b := s.slabs[slot>>chunkShift].file; b.reverifiable() {
			pages = append(slices.Grow(pages, len(handles)-i), mappedPage{b, PageCount(slot - b.firstSlot())})
		}
	}
	return pages
}

// mustMatchHashes panics with a *pagetrie.Unreadable if one of the live pages is corrupt or cannot be read.
func (s *Store) mustMatchHashes(pages []mappedPage) {
	compare := func(i int, sum pagetrie.Hash) {
		p := pages[i]
		if sum != p.file.hash(p.at) {
			panic(p.corruption())
		}
		p.file.setVerified(uint32(p.at)) // its first use need not hash it again
	}

	var current mappedPage
	hashAll := func() {
		var batch hashBatch
		for i := range pages {
			// No stored page is zero. Reading it here, and not in a batch, also blames the right page for a fault.
			current = pages[i]
			page := s.arena.slotBytes(current.slot())
			if isZero(page) {
				panic(current.corruption())
			}

			batch.add(i, page)
			if batch.full() {
				batch.flush(compare)
			}
		}
		batch.flush(compare)
	}
	if faults(hashAll) {
		panic(current.corruption())
	}
}
