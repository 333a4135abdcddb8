//go:build cgo

package memstore

import (
	"time"

	"golang.org/x/sys/unix"
)

// beginPrefault starts prefaulting for one message, if the memory is large enough.
func (t *adaptive) beginPrefault() {
	l := t.limits.prefault
	if t.m.tracked < PageCount(4*l.unit) {
		return
	}
	if t.prefaulter == nil {
		t.prefaulter = newPrefaulter(t.m, l)
	}
	if t.prefaulter == nil {
		return
	}
	if fd, err := uffd(); t.warm && err == nil {
		t.prefaulter.arm(fd)
	}
	if t.derived == nil { // else deriveFaults takes the place of the traps
		t.prefaulter.begin(t.m.tracked)
	}
}

// endPrefault stops prefaulting and returns any error from it.
func (t *adaptive) endPrefault() error {
	if t.prefaulter == nil {
		return nil
	}
	return t.prefaulter.end(&t.m.stats)
}

func (t *adaptive) freePrefaulter() {
	if t.prefaulter != nil {
		t.prefaulter.free()
		t.prefaulter = nil
	}
}

// collectCold implements Collect for a cold (not yet write-protected) memory: it appends the pages that the kernel has
// copied on write. It scans after every message, even if the guest's thread took no fault: a page can become private
// without a write fault, and later writes to it do not fault either. That happens on a read if the kernel has no shared
// zero page, and whenever the kernel forms a huge page.
func (t *adaptive) collectCold(runs []PageRun) ([]PageRun, error) {
	start := time.Now()
	t.m.stats.FullScans++
	own, err := t.m.private(t.own[:0])
	if err != nil {
		return nil, err
	}
	t.own = own
	t.rent += time.Since(start)
	return append(runs, own...), nil
}

// rollbackCold implements Rollback for a cold memory: it restores the contents of all pages that the kernel has copied
// on write. They remain private copies.
func (t *adaptive) rollbackCold() error {
	own, err := t.collectCold(t.m.runs[:0])
	if err != nil {
		return err
	}
	t.m.runs = own
	for _, r := range own {
		for i := r.Start; i < r.End; i++ {
			t.m.put(i)
		}
	}
	return t.payRent(countPages(own))
}

// payRent charges a cold memory for comparing the given number of unchanged pages. It arms the memory once staying cold
// has cost as much as arming.
func (t *adaptive) payRent(unchanged int) error {
	t.rent += time.Duration(unchanged) * compareWaste
	price := t.limits.armPage * time.Duration(t.m.tracked)
	// In the page tables, every page of an armed memory looks touched, so the next message would verify all of them.
	if t.m.store.unverified.Load() != 0 {
		for _, e := range t.m.layout.extents[:t.m.extents] {
			price += t.limits.verifyPage * time.Duration(e.count)
		}
	}
	if t.rent < price {
		return nil
	}
	return t.heat()
}

// learn predicts that the next message of this kind will write the pages that this message changed. It is for a cold
// (not yet write-protected) memory, where the tracker knows which pages a message changed, but not all that it wrote.
func (t *adaptive) learn(changed []PageIndex) {
	t.pages = t.pages[:0]
	for _, i := range changed {
		t.pages = append(t.pages, uint32(i))
	}
	t.remember(t.pages)
}

// heat switches a cold memory from copy-on-write tracking to write protection with userfaultfd.
func (t *adaptive) heat() error {
	if err := t.populate(); err != nil {
		return err
	}
	for _, r := range t.own {
		t.owns(r)
	}
	t.warm = true
	t.audits = t.m.stats.Messages + 2
	return t.watchFrom(0)
}

// populate maps the checkpoint pages of every chunk that has been touched. If that is a quarter of the chunks or more,
// it also maps the others that are in the page cache. It runs before the memory is write-protected, since afterwards
// the kernel maps only one page per fault. A page that it fails to map is mapped by a fault later.
func (t *adaptive) populate() error {
	m := t.m
	if m.extents == 0 { // the pages were copied, and advice for each extent would split their one mapping
		return nil
	}
	if m.ignoresResidency { // every chunk counts as touched, and the page cache decides which pages are huge
		for _, e := range m.layout.extents {
			m.advise([]PageRun{e.pages()}, unix.MADV_POPULATE_READ)
		}
		return nil
	}

	touched := newBitset(t.chunks())
	for _, e := range m.layout.extents {
		runs, err := populated(m, nil, e.pages())
		if err != nil {
			return err
		}
		for _, r := range runs {
			touched.setChunks(r)
		}
		// Write protection would unmap the file's huge pages, so replace them by small ones. They have no written page.
		if runs, err = m.scan(runs[:0], e.pages(), queryHugeFile); err != nil {
			return err
		}
		m.advise(runs, unix.MADV_DONTNEED)
		m.advise([]PageRun{e.pages()}, unix.MADV_NOHUGEPAGE)
	}
	all := 4*touched.count()*chunkPages >= int(m.tracked)
	for _, e := range m.layout.extents {
		for r := e.pages(); r.Start < r.End; {
			part := PageRun{r.Start, min(r.End, (r.Start|(chunkPages-1))+1)}
			if touched.has(part.Start>>chunkShift) || all && m.cached(part.Start) {
				m.mapAll(part)
			}
			r.Start = part.End
		}
	}
	return nil
}

// mapAll maps the pages of r for reading. It asks for the first page alone, because the kernel often maps all others
// with it, and walking them again would take several times as long.
func (m *Memory) mapAll(r PageRun) {
	m.advise([]PageRun{{r.Start, r.Start + 1}}, unix.MADV_POPULATE_READ)
	m.advise(gaps(r, populatedOrAll(m, nil, r)), unix.MADV_POPULATE_READ)
}
