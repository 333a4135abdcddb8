package memstore

import (
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"slices"
	"syscall"

	"github.com/lockstep-raft/lockstep/pagetrie"
)

// scrubPages is the most pages that one step of Scrub verifies.
const scrubPages = 64

// Scrub verifies all live pages that are mapped from checkpoint files, whichever versions have them. After each short
// step it yields the number of pages that it has read, so that the caller can pause or stop. It ends after an error,
// which is a *pagetrie.Unreadable if a page is corrupt, the disk cannot read it, or its file was truncated.
//
// It needs no Pin, and ends early if the Store is closed. It reads the files, not their mappings: both show the
// kernel's page cache, and the pages do not become part of the process's resident memory.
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
				if err := b.scrub(live, buffer); !yield(spanOf(live), err) || err != nil {
					return
				}
			}
		}

		// A file that was written again with its own bytes has passed so far.
		if err := s.CheckFiles(); err != nil {
			yield(0, err)
		}
	}
}

func (s *Store) reverifiableFiles() []*backing {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(s.mappedFilesLocked(), func(b *backing) bool { return !b.reverifiable() })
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

// spanOf returns the number of pages from the first of the ascending positions to the last.
func spanOf(positions []PageCount) PageCount { return positions[len(positions)-1] + 1 - positions[0] }

// scrub verifies the pages at the ascending positions, whose span must fit into buffer.
func (b *backing) scrub(positions []PageCount, buffer []byte) (err error) {
	defer pagetrie.CatchUnreadable(&err)
	first, span := positions[0], spanOf(positions)
	buffer = buffer[:span.Bytes()]

	_, err = b.file.ReadAt(buffer, b.off+int64(first.Bytes()))
	unreadable := errors.Is(err, io.EOF) || errors.Is(err, syscall.EIO) // a mapping would raise SIGBUS
	switch {
	case errors.Is(err, os.ErrClosed): // all its pages were freed meanwhile
		return nil
	case unreadable && span == 1:
		return b.blame(first)
	case unreadable: // the bad sector may lie between the positions
		for i := range positions {
			if err := b.scrub(positions[i:i+1], buffer); err != nil {
				return err
			}
		}
		return nil
	case err != nil:
		return fmt.Errorf("verify mapped pages: %w", err)
	}

	var sums [scrubPages]pagetrie.Hash
	HashPages(buffer, sums[:span])
	for _, at := range positions {
		if sums[at-first] == b.hash(at) {
			continue
		}
		if err := b.blame(at); err != nil {
			return err
		}
	}
	return nil
}

// blame returns the error for a corrupt page, or nil if no version has that page.
func (b *backing) blame(at PageCount) error {
	if b.superseded != nil && b.superseded(at) {
		return nil
	}
	return mappedPage{b, at}.corruption()
}
