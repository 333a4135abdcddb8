//go:build cgo

package memstore

import (
	"cmp"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/lockstep-raft/lockstep/pagetrie"
)

// layout describes how a version is loaded into a memory: runs that are contiguous in a checkpoint file are mapped, and
// other pages are copied. It is immutable and shared by the memories of one canister.
type layout struct {
	pages   pagetrie.Map // the page map for which the layout was computed
	extents []extent
	copies  []copied // the pages that are not in any extent, ascending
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

func (e extent) pages() PageRun { return PageRun{e.start, e.start + e.count} }

func (e extent) fileOffset() int64 {
	return e.file.off + int64(slotOf(e.first)-e.file.firstSlot())*PageSize
}

const (
	minExtent  = 16   // the shortest extent, in pages; shorter runs are cheaper to copy than to map
	maxExtents = 2048 // extents per memory; each is a mapping, so this is far below vm.max_map_count
)

// newLayout returns a layout for loading m.version. If the second argument is a memory of the same Store, its layout is
// reused, and Memory.lay later copies the pages in which the two versions differ.
func newLayout(m *Memory, like *Memory) *layout {
	if like != nil && like.store == m.store && like.layout != nil {
		l := like.layout
		l.retain(m.store)
		return l
	}
	l := &layout{pages: m.version.Pages}
	var cur extent
	for r := range m.version.eachRow {
		start, count := uint32(r.Start), uint32(r.Count)
		if cur.count > 0 && start == cur.start+cur.count && r.First == cur.first+pagetrie.Value(cur.count) &&
			slotOf(r.First)-cur.file.firstSlot() < uint32(cur.file.pages) {
			cur.count += count
			continue
		}
		l.add(cur)
		cur = extent{start, count, r.First, m.store.fileOf(r.First)}
		if cur.file == nil {
			l.copy(cur)
			cur = extent{}
		}
	}
	l.add(cur)
	l.bound()
	l.retain(m.store)
	return l
}

func (l *layout) add(e extent) {
	if e.count >= minExtent && e.file.file != nil {
		l.extents = append(l.extents, e)
		return
	}
	l.copy(e)
}

func (l *layout) copy(e extent) {
	for i := range e.count {
		l.copies = append(l.copies, copied{e.start + i, e.first + pagetrie.Value(i)})
	}
}

// bound turns the shortest extents into copied pages until at most maxExtents extents remain.
func (l *layout) bound() {
	for least := uint32(2 * minExtent); len(l.extents) > maxExtents; least *= 2 {
		l.extents = slices.DeleteFunc(l.extents, func(e extent) bool {
			if e.count < least {
				l.copy(e)
			}
			return e.count < least
		})
	}
	slices.SortFunc(l.copies, func(a, b copied) int { return cmp.Compare(a.page, b.page) })
}

func (l *layout) retain(s *Store) {
	for _, e := range l.extents {
		s.hold(e.file)
	}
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
	// The layout may come from another version. Its handles may be used only if it was computed for this one.
	newest := m.layout.pages == m.version.Pages
	for _, c := range m.layout.copies {
		if newest { // cache the handle, so that a later comparison needs no trie lookup
			m.handles[c.page] = c.handle
			m.putBytes(c.page, m.store.Page(c.handle))
		} else {
			m.put(c.page)
		}
	}
	for c := range pagetrie.Diff(m.layout.pages, m.version.Pages) {
		m.put(uint32(c.Key))
	}
	return nil
}

// copyAll copies m.version into the memory's existing mappings. It creates no mapping, and fails if part of the range
// is unmapped.
func (m *Memory) copyAll() error {
	if err := m.usable(PageRun{0, uint32(m.size)}); err != nil {
		return err
	}
	for i := range uint32(m.size) {
		m.put(i)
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

// put restores page i of the live memory from m.version. It reports whether the page differed.
func (m *Memory) put(i uint32) bool {
	if PageCount(i) >= m.size {
		return false
	}
	return m.putBytes(i, m.old(i))
}

// putBytes is like put, but the caller supplies the page's contents in m.version.
func (m *Memory) putBytes(i uint32, old []byte) bool {
	live := m.page(i)
	m.stats.Compared++
	if pageEqual(live, old) {
		return false
	}
	copy(live, old)
	m.stats.Copied++
	return true
}

// handle returns the handle of the checkpoint page that the extent maps at page i of the memory.
func (e extent) handle(i uint32) pagetrie.Value { return e.first + pagetrie.Value(i-e.start) }

// find returns the extent that contains page i.
func (l *layout) find(i uint32) (extent, bool) {
	k, found := slices.BinarySearchFunc(l.extents, i, func(e extent, i uint32) int {
		switch {
		case i < e.start:
			return 1
		case i >= e.start+e.count:
			return -1
		}
		return 0
	})
	if !found {
		return extent{}, false
	}
	return l.extents[k], true
}
