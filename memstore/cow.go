//go:build cgo

package memstore

import (
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// cowTracker implements TrackerCow, which protects no pages. The kernel copies a page of a private mapping on its first
// write, so the page tables show which pages have been written. That mark is never cleared, so all pages written since
// the mapping was created are compared after every message. When that becomes too expensive, the tracker writes their
// chunks to an in-memory file, the image, and maps them from it, which makes them clean again. It needs no privileges,
// signal handler or userfaultfd.
type cowTracker struct {
	m      *Memory
	image  *os.File // a memfd with the moved chunks at their own offsets; nil until the first move
	moved  bitset   // chunks mapped from the image
	wasted int      // unchanged pages compared since the last move
	least  int      // minimum number of written pages for a move
}

func newCopying(m *Memory) Mechanism { return &cowTracker{m: m, least: m.store.batchSize(2048)} }

// Moving a page to the image costs about as much as movePrice page comparisons.
const movePrice = 8

func (t *cowTracker) Attach() error {
	t.moved = newBitset(int(t.m.reserved+chunkPages-1) / chunkPages)
	if t.m.tracked == 0 {
		return nil
	}
	return t.m.lay()
}

func (t *cowTracker) begin() error { return nil }

func (t *cowTracker) Collect(runs []PageRun) ([]PageRun, error) {
	t.m.stats.FullScans++
	return t.m.privateOrAll(runs), nil
}

// privateOrAll is like private, but appends all tracked pages if the page tables cannot be read.
func (m *Memory) privateOrAll(runs []PageRun) []PageRun {
	found, err := m.private(runs)
	if err != nil {
		return appendRun(runs, 0, uint32(m.tracked))
	}
	return found
}

// private appends the pages that the kernel has copied on write, and that are therefore private to this memory. They
// include all written pages.
func (m *Memory) private(runs []PageRun) ([]PageRun, error) {
	return m.anonymous(runs, PageRun{0, uint32(m.tracked)}, queryPrivate)
}

// anonymous appends the pages of r that the query q selects. If the kernel lacks PAGEMAP_SCAN, it appends all anonymous
// pages of r instead, as queryAnonymous would.
func (m *Memory) anonymous(runs []PageRun, r PageRun, q scanQuery) ([]PageRun, error) {
	found, err := m.scan(runs, r, q)
	if missing(err) {
		const present, swapped, file = 1 << 63, 1 << 62, 1 << 61
		return m.readPagemap(runs, r, func(e uint64) bool { return e&(present|swapped) != 0 && e&file == 0 })
	}
	return found, err
}

func (t *cowTracker) committed(changed []PageIndex, _ PageCount) error {
	return t.account(len(changed))
}

// account records how many of the pages compared after a message had changed. It moves the compared pages to the image
// file once there are at least t.least of them, and the time wasted on unchanged pages outweighs the cost of the move.
func (t *cowTracker) account(changed int) error {
	n := countPages(t.m.runs)
	t.wasted += n - changed
	if n < t.least || t.wasted < movePrice*n {
		return nil
	}
	t.wasted = 0
	if err := t.move(t.m.runs); err != nil { // no room for the image, or too many files or mappings
		// A failed move only costs time, provided that the memory is accessible.
		return t.m.usable(PageRun{0, uint32(t.m.tracked)})
	}
	return nil
}

func (t *cowTracker) resized(PageCount) error { return nil }

// move writes the chunks of runs to the image file and remaps them from it. The memory must equal its version.
func (t *cowTracker) move(runs []PageRun) error {
	if t.image == nil {
		fd, err := unix.MemfdCreate("lockstep-image", unix.MFD_CLOEXEC)
		if err != nil {
			return fmt.Errorf("memory image: %w", err)
		}
		t.image = os.NewFile(uintptr(fd), "memory image")
		if err := t.image.Truncate(int64(t.m.reserved.Bytes())); err != nil {
			return fmt.Errorf("memory image: %w", err)
		}
	}
	var chunks []PageRun
	for _, r := range runs {
		first, last := r.Start>>chunkShift, (r.End-1)>>chunkShift
		chunks = appendRun(chunks, first<<chunkShift, min((last+1)<<chunkShift, uint32(t.m.tracked)))
	}
	for _, c := range chunks {
		for start := c.Start; start < c.End; start += chunkPages {
			if err := t.writeChunk(PageRun{start, min(start+chunkPages, c.End)}); err != nil {
				return err
			}
		}
		t.m.stats.Syscalls++
		length, at := uintptr(c.pages())<<pageShift, int64(c.Start)<<pageShift
		if err := mmapFixed(t.m.addr(c.Start), length, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE, int(t.image.Fd()), at); err != nil {
			return err
		}
		for start := c.Start; start < c.End; start += chunkPages {
			t.moved.set(start >> chunkShift)
		}
	}
	return nil
}

// writeChunk brings one chunk of the image file up to date with the memory. Writing only the pages that Collect
// reported is not enough: a page that was cleared and now maps the kernel's zero page is not reported, but the image
// still has its old bytes.
func (t *cowTracker) writeChunk(chunk PageRun) error {
	if !t.moved.has(chunk.Start >> chunkShift) {
		return t.write(chunk)
	}
	runs, err := t.m.anonymous(nil, chunk, queryAnonymous)
	if err != nil {
		return t.write(chunk)
	}
	for _, r := range runs {
		if err := t.write(r); err != nil {
			return err
		}
	}
	return nil
}

// write copies the pages of r from the memory to the image file.
func (t *cowTracker) write(r PageRun) error {
	b := t.m.mem[uint64(r.Start)<<pageShift : uint64(r.End)<<pageShift]
	t.m.stats.Syscalls++
	if _, err := t.image.WriteAt(b, int64(r.Start)<<pageShift); err != nil {
		return fmt.Errorf("memory image: %w", err)
	}
	return nil
}

func (t *cowTracker) Rollback() error {
	t.m.stats.FullScans++
	t.m.runs = t.m.privateOrAll(t.m.runs[:0])
	changed := 0
	for _, r := range t.m.runs {
		for i := r.Start; i < r.End; i++ {
			if t.m.put(i) {
				changed++
			}
		}
	}
	return t.account(changed)
}

func (t *cowTracker) advance(pages []PageIndex) error {
	for _, i := range pages {
		t.m.load(uint32(i))
	}
	return nil
}

func (t *cowTracker) abandon() {}

func (t *cowTracker) detach() error {
	if t.image == nil {
		return nil
	}
	return t.image.Close()
}
