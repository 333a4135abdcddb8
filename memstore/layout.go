//go:build cgo

package memstore

import (
	"runtime/debug"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/lockstep-raft/lockstep/pagetrie"
)

// layout describes how a version is loaded into a memory: runs that are contiguous in a checkpoint file are mapped, and
// other pages are copied. It is immutable and shared by the memories of one canister.
type layout struct {
	pages   pagetrie.Map // the page map for which the layout was computed
	extents []extent
	files   []*backing // those of the extents, each once
	copies  []copied   // the pages that no extent supplies, ascending; those within an extent replace its bytes
}

// copied is a page that is copied into the memory.
type copied struct {
	page   uint32
	handle pagetrie.Value
}

// extent is a run of pages that are contiguous in a checkpoint file.
type extent struct {
	start, count uint32
	first        pagetrie.Value // handle of the extent's first page
	file         *backing
}

func (e extent) end() uint32    { return e.start + e.count }
func (e extent) pages() PageRun { return PageRun{e.start, e.end()} }
func (e extent) mappable() bool { return e.file != nil && e.file.file != nil }

// reaches reports whether the extent, if it were long enough, would map the page with handle h at page i.
func (e extent) reaches(i uint32, h pagetrie.Value) bool {
	return e.file != nil && h == e.handle(i) && slotOf(h)-e.file.firstSlot() < uint32(e.file.pages)
}

func (e extent) fileOffset() int64 {
	return e.file.off + int64(slotOf(e.first)-e.file.firstSlot())*PageSize
}

// minExtent is the shortest extent, in pages; shorter runs are cheaper to copy than to map.
const minExtent = 16

// newLayout returns a layout for loading m.version. If the second argument is a memory of the same Store, its layout is
// reused while its files are still mapped, and Memory.lay later copies the pages in which the two versions differ.
func newLayout(m *Memory, like *Memory) *layout {
	if like != nil && like.store == m.store && like.layout != nil && like.layout.retain(m.store) {
		return like.layout
	}
	l := &layout{pages: m.version.Pages}
	l.fit(runsOf(m.store, m.version), m.store.extents)
	for _, e := range l.extents {
		if !slices.Contains(l.files, e.file) {
			l.files = append(l.files, e.file)
		}
	}

	if !l.retain(m.store) {
		panic("memstore: Attach of a version whose pages have been freed")
	}
	return l
}

// runsOf returns the pages of v as ascending runs of consecutive handles. A page in no file is a run without a file.
func runsOf(s *Store, v Version) (runs []extent) {
	for r := range v.eachRow {
		start, count := uint32(r.Start), uint32(r.Count)
		if n := len(runs) - 1; n >= 0 && start == runs[n].end() && runs[n].reaches(start, r.First) {
			runs[n].count += count
			continue
		}
		runs = append(runs, extent{start, count, r.First, s.fileOf(r.First)})
	}
	return runs
}

// fit divides runs into copies and at most the given number of extents.
func (l *layout) fit(runs []extent, extents int) {
	l.arrange(runs, minExtent)
	for least := uint32(2 * minExtent); len(l.extents) > extents; least *= 2 {
		l.arrange(runs, least)
	}
}

// arrange divides runs into extents of at least the given number of pages, and copies. An extent continues across
// fewer than that many pages that have been rewritten since its file was made. Otherwise a few scattered writes would
// cut the file into pieces too short to map, and a restore would copy the whole memory.
func (l *layout) arrange(runs []extent, least uint32) {
	l.extents, l.copies = l.extents[:0], l.copies[:0]
	for len(runs) > 0 {
		e, n := longestExtent(runs, least)
		if e.count < least || !e.mappable() {
			l.copy(runs[0])
			runs = runs[1:]
			continue
		}
		l.extents = append(l.extents, e)
		for _, r := range runs[:n] {
			if !e.reaches(r.start, r.first) {
				l.copy(r)
			}
		}
		runs = runs[n:]
	}
}

// longestExtent extends runs[0] to the later runs of its file, across fewer than least other pages at a time. It
// stops at a zero page, which needs no memory outside an extent. It also returns the number of runs that it spans.
func longestExtent(runs []extent, least uint32) (e extent, n int) {
	e, n = runs[0], 1
	for k := 1; e.mappable() && k < len(runs); k++ {
		if runs[k].start != runs[k-1].end() || runs[k].start-e.end() >= least {
			break
		}
		if e.reaches(runs[k].start, runs[k].first) {
			e.count, n = runs[k].end()-e.start, k+1
		}
	}
	return e, n
}

func (l *layout) copy(e extent) {
	for i := range e.count {
		l.copies = append(l.copies, copied{e.start + i, e.first + pagetrie.Value(i)})
	}
}

// retain keeps the layout's files open until release is called, so that a memory can map them again. It does nothing
// and returns false if the Store has already unmapped one of them.
func (l *layout) retain(s *Store) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if slices.ContainsFunc(l.extents, func(e extent) bool { return e.file.unused() }) {
		return false
	}
	for _, e := range l.extents {
		e.file.held++
	}
	return true
}

func (l *layout) release(s *Store) {
	if l == nil {
		return
	}
	for _, e := range l.extents {
		s.unhold(e.file)
	}
}

// mapZeroes maps zeroes over the memory, readable and writable.
func (m *Memory) mapZeroes() error {
	m.stats.Syscalls++
	return mmapFixed(m.base, uintptr(m.size.Bytes()), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE, -1, 0)
}

// mapFiles maps the layout's files over the memory.
func (m *Memory) mapFiles(prot int) error {
	for _, e := range m.layout.extents {
		m.stats.Syscalls++
		length := uintptr(e.count) << pageShift
		if err := mmapFixed(m.addr(e.start), length, prot, unix.MAP_PRIVATE, int(e.file.file.Fd()), e.fileOffset()); err != nil {
			return err
		}
	}
	return nil
}

// lay loads m.version into the memory, readable and writable. It maps the layout's extents and copies the other pages.
// If the extents cannot be mapped, it copies every page.
func (m *Memory) lay() error {
	err := m.mapZeroes()
	if err == nil && m.extents > 0 {
		err = m.mapFiles(unix.PROT_READ | unix.PROT_WRITE)
	}
	if err != nil || m.extents < len(m.layout.extents) {
		return m.copyAll()
	}
	m.layCopies()
	for c := range pagetrie.Diff(m.layout.pages, m.version.Pages) {
		m.load(uint32(c.Key))
	}
	return nil
}

// layCopies copies the pages that no extent supplies. Like Store.Page, it panics with a *pagetrie.Unreadable if a
// checkpoint file is corrupt.
func (m *Memory) layCopies() {
	var page uint32
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if p := recover(); p != nil {
			panic(m.faultError(p, page, m.handles[page]))
		}
	}()
	// The layout may come from another version. Its handles may be used only if it was computed for this one.
	newest := m.layout.pages == m.version.Pages
	for _, c := range m.layout.copies {
		if page = c.page; PageCount(page) >= m.size {
			break
		}
		// Cache the handle, so that a later comparison needs no trie lookup.
		if m.handles[page] = c.handle; !newest {
			m.handles[page], _ = m.version.Pages.Get(uint64(page))
		}
		// Do not compare first: a read maps the file's neighbouring pages too, which the first message would have to verify.
		copy(m.page(page), m.old(page))
		m.stats.Copied++
	}
}

// faultError turns the recovered panic p into an error, if it is a SIGBUS from a truncated or unreadable checkpoint
// file. The fault came from live page i, or from the stored page with handle h. Any other panic is repeated.
func (m *Memory) faultError(p any, i uint32, h pagetrie.Value) *pagetrie.Unreadable {
	fault, ok := p.(interface{ Addr() uintptr })
	if !ok {
		panic(p)
	}
	if e, mapped := m.layout.find(i); mapped && fault.Addr()-m.addr(i) < PageSize {
		h = e.handle(i)
	}
	b, at := m.store.placeOf(h)
	if b == nil {
		panic(p)
	}
	return &pagetrie.Unreadable{Err: b.corruptionError(at)}
}

// copyAll copies m.version into the memory's existing mappings. It creates no mapping, and fails if part of the range
// is unmapped.
func (m *Memory) copyAll() error {
	if err := m.usable(PageRun{0, uint32(m.size)}); err != nil {
		return err
	}
	for i := range uint32(m.size) {
		m.load(i)
	}
	return nil
}

// usable makes the pages of r readable and writable with mprotect. It fails if the range is unmapped or the host is out
// of memory.
func (m *Memory) usable(r PageRun) error {
	m.stats.Syscalls++
	if err := mprotectRaw(m.addr(r.Start), uintptr(r.pages())<<pageShift, unix.PROT_READ|unix.PROT_WRITE); err != nil {
		return lost(err)
	}
	return nil
}

// unchanged reports whether page i of the live memory has the bytes of m.version.
func (m *Memory) unchanged(i uint32) bool { return pageEqual(m.page(i), m.old(i)) }

// put restores page i of the live memory from m.version. It reports whether the page differed.
func (m *Memory) put(i uint32) bool {
	if PageCount(i) >= m.size {
		return false
	}
	live, old := m.page(i), m.old(i)
	m.stats.Compared++
	if pageEqual(live, old) {
		return false
	}
	copy(live, old)
	m.stats.Copied++
	return true
}

// load is like put, for a page whose handle may have changed. If a file's page is mapped there that the version no
// longer has, load copies even equal bytes: that page is not verified any more, so the memory must not depend on it.
func (m *Memory) load(i uint32) {
	if m.put(i) || PageCount(i) >= m.size {
		return
	}
	if e, mapped := m.layout.find(i); mapped && e.handle(i) != m.handle(i) {
		copy(m.page(i), m.old(i))
		m.stats.Copied++
	}
}

// handle returns the handle of the checkpoint page that the extent maps at page i of the memory.
func (e extent) handle(i uint32) pagetrie.Value { return e.first + pagetrie.Value(i-e.start) }

// find returns the extent that contains page i.
func (l *layout) find(i uint32) (extent, bool) {
	k, found := slices.BinarySearchFunc(l.extents, i, func(e extent, i uint32) int {
		switch {
		case i < e.start:
			return 1
		case i >= e.end():
			return -1
		}
		return 0
	})
	if !found {
		return extent{}, false
	}
	return l.extents[k], true
}
