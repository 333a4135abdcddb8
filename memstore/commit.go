//go:build cgo

package memstore

import (
	"bytes"
	"slices"

	"github.com/lockstep-raft/lockstep/pagetrie"
)

func pageEqual(a, b []byte) bool { return bytes.Equal(a, b) }

// Commit is the result of Memory.Commit.
type Commit struct {
	// Version is the memory's new value.
	Version Version
	// Changed lists the dirty pages in ascending order: those whose bytes differ from the previous version, including
	// pages that became zero.
	Changed []PageIndex
	// Handles holds the handle of the new contents of each page in Changed, or 0 for a page that became zero. It can be
	// passed to Store.HashAll.
	Handles []pagetrie.Value
}

// parallelGrain is the number of pages that a worker processes at a time.
const parallelGrain = 1024

// Commit ends the running message and keeps its effects. size is the memory's current size. Commit compares the pages
// that the tracker reports as possibly written with the old version, copies each page that differs into the Store, and
// returns the new version. The replaced pages are freed once all Pins taken before the commit are released.
func (m *Memory) Commit(size PageCount) (Commit, error) {
	m.hold()
	defer m.letGo()
	if err := m.want(running, "Commit"); err != nil {
		return Commit{}, err
	}
	if m.query {
		panic("memstore: Commit of a query's memory")
	}

	if err := m.checkSize(size); err != nil {
		return Commit{}, m.fail("commit", err)
	}
	if err := m.verify(); err != nil {
		return Commit{}, m.fail("commit", err)
	}

	c, err := m.commit(size)
	if err != nil {
		return Commit{}, m.fail("commit", err)
	}
	m.state = idle
	return c, nil
}

// commit finds the candidates, compares them, saves the dirty ones, and prepares the tracker for the next message.
func (m *Memory) commit(size PageCount) (Commit, error) {
	t0 := m.clock()
	runs, err := m.tracker.Collect(m.runs[:0])
	if err != nil {
		return Commit{}, err
	}
	runs = clip(runs, uint32(m.tracked))
	// No tracker watches the pages that the message has added. Those that it never touched are still zero.
	if size > m.tracked {
		runs = populatedOrAll(m, runs, PageRun{uint32(m.tracked), uint32(size)})
	}
	m.runs = runs

	t1 := m.clock()
	sameSize := size == m.size && size == m.version.Size
	if len(runs) == 0 && sameSize {
		m.stats.Find += t1 - t0
		if err := m.checkFiles(); err != nil { // as below
			return Commit{}, err
		}
		return Commit{Version: m.version}, m.tracker.committed(nil, m.tracked)
	}
	changed := m.compare(runs)

	// A dirty page began as a copy of the page that it replaces. If that was corrupt, its new hash would hide it.
	t2 := m.clock()
	previous := m.handlesOf(changed)
	if err := m.store.Verify(previous...); err != nil {
		return Commit{}, err
	}

	handles, err := m.save(changed)
	if err != nil {
		return Commit{}, err
	}

	// A truncation since verify would have undone writes before they were found or copied.
	if err := m.checkFiles(); err != nil {
		return Commit{}, err
	}
	replaced := m.merge(changed, handles, previous)
	m.version.Size = size
	m.store.retire(replaced) // not freed yet: queries and checkpoints may still read the old version

	// The tracker runs last, since it may compare with the new version or reload pages from it.
	t3 := m.clock()
	old := m.tracked
	m.size, m.tracked = size, size
	if err := m.tracker.committed(changed, old); err != nil {
		return Commit{}, err
	}

	m.stats.Changed += uint64(len(changed))
	m.stats.Find += t1 - t0 + m.clock() - t3
	m.stats.Compare += t2 - t1
	m.stats.Save += t3 - t2
	return Commit{Version: m.version, Changed: changed, Handles: handles}, nil
}

// clip truncates ascending runs at end.
func clip(runs []PageRun, end uint32) []PageRun {
	for len(runs) > 0 && runs[len(runs)-1].Start >= end {
		runs = runs[:len(runs)-1]
	}
	if n := len(runs); n > 0 && runs[n-1].End > end {
		runs[n-1].End = end
	}
	return runs
}

// compare returns the pages of runs that differ from the version, ascending.
func (m *Memory) compare(runs []PageRun) []PageIndex {
	n := countPages(runs)
	m.stats.Candidate += uint64(n)
	m.stats.Compared += uint64(n)
	m.searched.Store(0)

	grain := m.store.batchSize(parallelGrain)
	if n < 2*grain {
		return m.compareRuns(runs, nil)
	}

	m.ownLines(max(uint32(m.size), runs[len(runs)-1].End)) // the message may have grown the memory beyond m.size
	// Load the handle table now, so that the parallel workers only read it.
	for _, r := range runs {
		for c := r.Start >> chunkShift; c <= (r.End-1)>>chunkShift; c++ {
			if !m.filled[c] {
				m.fill(c)
			}
		}
	}

	parts := splitRuns(runs, grain)
	found := make([][]PageIndex, len(parts))
	parallel(len(parts), 1, func(lo, hi int) {
		for i := lo; i < hi; i++ {
			found[i] = m.compareRuns(parts[i], nil)
		}
	})
	return slices.Concat(found...)
}

func (m *Memory) compareRuns(runs []PageRun, changed []PageIndex) []PageIndex {
	var b batch
	for _, r := range runs {
		for i := r.Start; i < r.End; i++ {
			b.page[b.n] = i
			b.n++
			if b.n == compareBatch {
				changed = m.compareBatched(&b, changed)
			}
		}
	}
	changed = m.compareBatched(&b, changed)
	m.searched.Add(int64(b.searched))
	return changed
}

// splitRuns cuts runs into parts of about the given number of pages, in order.
func splitRuns(runs []PageRun, pages int) [][]PageRun {
	var parts [][]PageRun
	var part []PageRun
	room := pages
	for _, r := range runs {
		for r.Start < r.End {
			cut := PageRun{r.Start, min(r.End, r.Start+uint32(room))}
			part = append(part, cut)
			r.Start = cut.End
			room -= cut.pages()
			if room == 0 {
				parts = append(parts, part)
				part = nil
				room = pages
			}
		}
	}
	if len(part) > 0 {
		parts = append(parts, part)
	}
	return parts
}

// save copies the dirty pages into the Store and returns their handles, in the order of changed. An all-zero page is
// not stored, and its handle is 0.
func (m *Memory) save(changed []PageIndex) ([]pagetrie.Value, error) {
	if len(changed) == 0 {
		return nil, nil
	}

	// Take a slot for every page at once, so that the workers need no lock. Those of zero pages are returned below.
	slots := make([]uint32, len(changed))
	if err := m.store.allocate(slots); err != nil {
		return nil, err
	}

	handles := make([]pagetrie.Value, len(changed))
	parallel(len(changed), m.store.batchSize(parallelGrain), func(lo, hi int) {
		for k := lo; k < hi; k++ {
			if page := m.page(uint32(changed[k])); !isZero(page) {
				handles[k] = m.store.fill(slots[k], page)
			}
		}
	})

	var unused []uint32
	for k, h := range handles {
		if h == 0 {
			unused = append(unused, slots[k])
		}
	}
	if unused != nil {
		m.store.release(unused)
	}
	return handles, nil
}

// handlesOf returns the handles of the pages in m.version, with 0 for an absent page.
func (m *Memory) handlesOf(pages []PageIndex) []pagetrie.Value {
	handles := make([]pagetrie.Value, len(pages))
	for k, i := range pages {
		handles[k] = m.handle(uint32(i))
	}
	return handles
}

// merge updates m.version with the changed pages and their new handles. previous has their old handles. merge reuses
// that slice to return those that can be freed, since no version in m.shared uses them.
func (m *Memory) merge(changed []PageIndex, handles, previous []pagetrie.Value) []pagetrie.Value {
	if len(changed) == 0 {
		return nil
	}

	replaced := previous[:0]
	for k, old := range previous {
		if old != 0 && !m.shared.has(uint64(changed[k]), old) {
			replaced = append(replaced, old)
		}
	}

	// No lookup may come between these: it could load a chunk of m.handles from the old version, over the new handles.
	for k, i := range changed {
		m.setHandle(i, handles[k], handles[k] != 0)
	}
	m.version.Pages = m.store.mergePages(m.version.Pages, changed, handles)
	return replaced
}

// compareTracker implements TrackerCompare: it reports every page as possibly written.
type compareTracker struct{ m *Memory }

func (t *compareTracker) Attach() error {
	if t.m.tracked == 0 {
		return nil
	}
	return t.m.lay()
}
func (t *compareTracker) begin() error { return nil }
func (t *compareTracker) Collect(runs []PageRun) ([]PageRun, error) {
	return appendRun(runs, 0, uint32(t.m.tracked)), nil
}
func (t *compareTracker) committed([]PageIndex, PageCount) error { return nil }
func (t *compareTracker) resized(PageCount) error                { return nil }
func (t *compareTracker) Rollback() error {
	for i := range uint32(t.m.tracked) {
		t.m.put(i)
	}
	return nil
}
func (t *compareTracker) advance(pages []PageIndex) error {
	for _, i := range pages {
		t.m.load(uint32(i))
	}
	return nil
}
func (t *compareTracker) abandon() {}

func (t *compareTracker) detach() error { return nil }

// verify checks the hash of every unverified checkpoint page that the message may have read. It runs before a commit or
// rollback, so that no outcome can depend on a corrupt page, or on a page that a truncation has reset.
func (m *Memory) verify() error {
	if err := m.checkFiles(); err != nil {
		return err
	}
	if m.store.unverified.Load() == 0 || m.tracked == 0 {
		return nil
	}

	// A page that the guest has read is in the page tables.
	m.verified.extend(m.tracked)
	for _, r := range populatedOrAll(m, nil, PageRun{0, uint32(m.tracked)}) {
		for i := r.Start; i < r.End; i++ {
			if m.verified.has(i) {
				continue
			}
			if h := m.handle(i); h != 0 {
				if err := m.store.verify(h); err != nil {
					return err
				}
			}
			m.verified.set(i)
		}
	}
	return nil
}

// Share tells the memory which earlier versions are still in use, so that later commits do not free their pages. It
// must be called on the goroutine that commits.
func (m *Memory) Share(kept Shared) { m.shared = kept }
