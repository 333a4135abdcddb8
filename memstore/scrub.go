package memstore

import (
	"errors"
	"fmt"
	"io"
	"iter"
	"os"

	"github.com/lockstep-raft/lockstep/pagetrie"
)

// scrubPages is the most pages that one step of Scrub verifies.
const scrubPages = 64

// Scrub verifies all live pages that are mapped from checkpoint files, whichever versions have them. After each short
// step it yields the number of pages that it has read, so that the caller can pause or stop. It ends after an error,
// which is a *pagetrie.Unreadable if a file is corrupt.
//
// It needs no Pin, and ends early if the Store is closed. It reads the files, not their mappings: both show the
// kernel's page cache, and reading adds nothing to the process's resident memory.
func (s *Store) Scrub() iter.Seq2[PageCount, error] {
	return func(yield func(PageCount, error) bool) {
		files := s.reverifiableFiles()
		if len(files) == 0 {
			return
		}

		buffer := make([]byte, scrubPages*PageSize)
		for _, b := range files {
			for at := PageCount(0); at < b.pages; at += scrubPages {
				live := s.livePages(b, at, min(at+scrubPages, b.pages))
				if len(live) == 0 {
					continue
				}
				if read, err := b.scrub(live, buffer); !yield(read, err) || err != nil {
					return
				}
			}
		}
	}
}

func (s *Store) reverifiableFiles() (files []*backing) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range s.slabs {
		if b := s.slabs[i].file; b.reverifiable() && b.firstSlab == uint32(i) {
			files = append(files, b)
		}
	}
	return files
}

// livePages returns the positions in [start, end) of b's pages that have not been freed. Corruption of a freed page
// does not affect the state, so it must not stop a replica, which may be the only one.
func (s *Store) livePages(b *backing, start, end PageCount) []PageCount {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil
	}

	live := make([]PageCount, 0, end-start)
	for at := start; at < end; at++ {
		if s.arena.isCurrent(b.firstSlot()+uint32(at), b.generation) {
			live = append(live, at)
		}
	}
	return live
}

// scrub verifies the pages at the ascending positions, whose range must fit into buffer. It returns the range's length.
func (b *backing) scrub(positions []PageCount, buffer []byte) (read PageCount, err error) {
	defer pagetrie.CatchUnreadable(&err)
	first := positions[0]
	read = positions[len(positions)-1] + 1 - first
	buffer = buffer[:read.Bytes()]

	switch n, err := b.file.ReadAt(buffer, b.off+int64(first.Bytes())); {
	case errors.Is(err, os.ErrClosed): // all its pages were freed meanwhile
		return 0, nil
	case errors.Is(err, io.EOF):
		return 0, mappedPage{b, first + PageCount(n/PageSize)}.corruption()
	case err != nil:
		return 0, fmt.Errorf("verify mapped pages: %w", err)
	}

	var sums [scrubPages]pagetrie.Hash
	HashPages(buffer, sums[:read])
	for _, at := range positions {
		if sums[at-first] != b.hash(at) {
			return 0, mappedPage{b, at}.corruption()
		}
	}
	return read, nil
}
