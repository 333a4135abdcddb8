package memstore

import (
	"fmt"
	"io"
	"os"
	"sync/atomic"

	"github.com/lockstep-raft/lockstep/pagetrie"
)

// PageArea describes the part of a checkpoint file that holds pages, for Store.AddFile.
type PageArea struct {
	File   *os.File // may be closed after AddFile; must not be modified or truncated (see Store.CheckFiles)
	Offset int64    // file offset of the first page, a multiple of 4096
	Pages  PageCount
	// Hash returns the checkpoint's hash of page i. It must remain callable from any goroutine while a page is live. If
	// nil, the bytes are trusted and hashed on demand.
	Hash func(i PageCount) pagetrie.Hash
	// Damaged returns the error to report when page i does not match its hash. If nil, the error names the file and
	// offset.
	Damaged func(i PageCount) error
	// Superseded, if not nil, reports whether no version has page i, because a later file replaces it. Scrub ignores the
	// corruption of such a page.
	Superseded func(i PageCount) bool
	// Contents supplies the pages if File is nil. The pages are then copied, and need no descriptor or mapping.
	Contents io.ReaderAt
}

func (a *PageArea) name() string {
	if a.File == nil {
		return "(copied)"
	}
	return a.File.Name()
}

// AddFile maps a page area read-only into the Store. Page i gets the handle first+i; nothing is copied, and memories
// that are attached to these pages map the file privately. The file is unmapped when none of its handles is live any
// more and no memory maps it.
//
// If the area has hashes, a page is verified before anything derived from its bytes leaves this package. Preconditions:
// the file has Pages*4096 bytes from Offset; no page is all zero.
func (s *Store) AddFile(a PageArea) (first pagetrie.Value, err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("add file %s: %w", a.name(), err)
		}
	}()
	if err := checkPageArea(a.File, a.Offset, a.Pages); err != nil {
		return 0, err
	}
	var own *os.File
	if a.File != nil {
		a.Contents = a.File
		if own, err = ownFile(a.File); err != nil {
			return 0, err
		}
	}
	b := &backing{file: own, name: a.name(), off: a.Offset, pages: a.Pages, hash: a.Hash, onCorruption: a.Damaged,
		superseded: a.Superseded, live: a.Pages}
	b.slabCount = uint32((a.Pages + chunkPages - 1) / chunkPages)
	if b.hash != nil {
		b.verified = make([]atomic.Uint32, (a.Pages+31)/32)
	}

	if err := b.plantCanary(); err != nil {
		b.close()
		return 0, err
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if first, err = s.mapFileLocked(b, a.Contents); err != nil {
		b.close()
		return 0, err
	}
	if b.hash != nil {
		s.unverified.Add(1)
	}
	if b.reverifiable() {
		s.mapped.Add(1)
	}
	return first, nil
}

func checkPageArea(f *os.File, off int64, pages PageCount) error {
	if off < 0 || off%PageSize != 0 || pages == 0 || pages > 1<<32-1 {
		return fmt.Errorf("invalid page area at %d of %d pages", off, pages)
	}
	if f == nil {
		return nil // the pages will be copied, which detects a short file
	}
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if end := off + int64(pages.Bytes()); info.Size() < end {
		return fmt.Errorf("page area ends at %d, the file at %d", end, info.Size())
	}
	return nil
}

func (s *Store) mapFileLocked(b *backing, from io.ReaderAt) (pagetrie.Value, error) {
	if s.closed {
		return 0, ErrClosed
	}
	used := uint32(len(s.slabs))
	slab0, err := s.takeSlabsLocked(b.slabCount)
	if err != nil {
		return 0, err
	}
	b.firstSlab = slab0
	if err := s.arena.mapFile(b, from); err != nil {
		s.ranges = append(s.ranges, slabRange{slab0, b.slabCount})
		return 0, err
	}
	b.generation = 1 // the generation of slots that were never used
	if slab0 < used {
		b.generation = s.alignGenerations(b)
	}
	for i := range b.slabCount {
		s.slabs[slab0+i] = slab{file: b}
	}
	s.live += uint64(b.pages)
	s.filed += uint64(b.pages)
	return makeValue(b.generation, b.firstSlot()), nil
}

// alignGenerations raises all slots of the file b to one common generation, and returns it. The handle of the file's
// page i is then the first page's handle plus i. No generation is lowered, so stale handles stay invalid.
func (s *Store) alignGenerations(b *backing) uint32 {
	first, n := b.firstSlot(), uint32(b.pages)
	var top uint32
	for i := range n {
		top = max(top, s.arena.gen(first+i))
	}
	if top == 1 {
		return 1
	}
	for i := range n {
		s.arena.setGen(first+i, top)
	}
	return top
}

// unused reports whether no handle and no memory refers to the file. The Store's lock must be held.
func (b *backing) unused() bool { return b.live == 0 && b.held == 0 }

func (s *Store) unmapIfUnusedLocked(b *backing) {
	if !b.unused() {
		return
	}
	if err := s.arena.unmapFile(b); err == nil {
		for i := range b.slabCount {
			s.slabs[b.firstSlab+i] = slab{}
		}
		s.ranges = append(s.ranges, slabRange{b.firstSlab, b.slabCount})
	} // otherwise the address range stays reserved, which costs no memory
	s.settleLocked(b)
	if b.reverifiable() {
		s.mapped.Add(-1)
	}
	b.close()
}

// unhold undoes layout.retain for one file.
func (s *Store) unhold(b *backing) {
	s.mu.Lock()
	defer s.mu.Unlock()
	b.held--
	s.unmapIfUnusedLocked(b)
}

// fileOf returns the checkpoint file behind a handle, or nil.
func (s *Store) fileOf(h pagetrie.Value) *backing {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.slabs[slotOf(h)>>chunkShift].file
}

// placeOf returns the checkpoint file behind h, or nil, and the page's position in it.
func (s *Store) placeOf(h pagetrie.Value) (*backing, PageCount) {
	if h == 0 {
		return nil, 0
	}
	b := s.fileOf(h)
	if b == nil {
		return nil, 0
	}
	return b, PageCount(slotOf(h) - b.firstSlot())
}
