//go:build cgo

package memstore

import (
	"cmp"
	"slices"

	"golang.org/x/sys/unix"
)

// protectTracker implements TrackerProtect.
//
// A memory starts cold: it is writable, and written pages are found by copy-on-write, as with TrackerCow. Once that has
// cost more than faults would have, the memory is armed. Each page is then either closed (read-only) or open. A write to
// a closed page raises SIGSEGV, and the handler opens the page (serve_write in handler.c). The open pages are the
// message's candidates. Afterwards they are closed again, unless they are written often (protect_heat.go).
//
// No write can be missed, on whatever thread: a writable page of an armed memory is always in open or in the handler's
// list, and a page is closed only while it equals the version.
//
// Each run of open pages costs up to two kernel mappings. If they run out, the whole memory is opened, during a message
// too. It is then cold again, until arming pays off once more.
type protectTracker struct {
	m      *Memory
	limits protectLimits
	region *region // nil while cold
	rent   int     // while cold: how much more that has cost than being armed, in page comparisons
	heat   writeHeat

	open     []PageRun   // the open pages, ascending, except those that are still in the handler's list
	faulted  []PageIndex // the pages that the running message has faulted on
	mappings int         // taken from openMappings

	spare, closing []PageRun   // scratch space for closeIdle
	restored       []PageIndex // scratch space for Rollback
}

// protectLimits are the tracker's thresholds; tests make them small. A price is a number of comparisons of unchanged
// pages that take the same time.
type protectLimits struct {
	faultPrice  int // price of a signal, with opening and closing its page
	scanPrice   int // price of scanning the page tables of a small memory
	armPrice    int // price of arming a small memory
	denseFaults int // faults of one message that open a whole chunk, at most denseFaults
	scanLeast   int // the page tables are scanned for open runs of at least this many pages
	bridgeLeast int // at least this many runs are closed with shared system calls
}

const (
	// pagesPerPrice is the number of page table entries that the kernel walks in the time of one page comparison.
	pagesPerPrice = 32
	// armScans is the cost of arming a large memory, in scans of its page tables.
	armScans = 2
)

// scaledProtectLimits returns the thresholds for StoreConfig.TrackerPages.
func scaledProtectLimits(pages int) protectLimits {
	return protectLimits{faultPrice: 3, scanPrice: 100, denseFaults: min(pages*3/4, denseFaults), scanLeast: pages,
		bridgeLeast: 2}
}

func newProtect(m *Memory) Mechanism {
	if pages := m.store.scale; pages > 0 {
		return &protectTracker{m: m, limits: scaledProtectLimits(pages)}
	}
	return &protectTracker{m: m, limits: protectLimits{
		faultPrice: 24, scanPrice: 8, armPrice: 256, denseFaults: denseFaults, scanLeast: 64, bridgeLeast: 8,
	}}
}

func (t *protectTracker) Attach() error {
	if t.m.tracked == 0 {
		return nil
	}
	return t.m.lay()
}

func (t *protectTracker) begin() error { return nil }

func (t *protectTracker) Collect(runs []PageRun) ([]PageRun, error) {
	if err := t.takeWrites(); err != nil {
		return nil, err
	}
	if t.region == nil { // cold, perhaps only since takeWrites
		t.m.stats.FullScans++
		return t.m.privateOrAll(runs), nil
	}

	for _, r := range t.open {
		runs = t.appendCandidates(runs, r)
	}
	return runs, nil
}

// appendCandidates appends the pages of the open run r that may have been written. A long run was probably opened on a
// guess. The page tables then rule out the pages that were never written, which a comparison would have to map.
func (t *protectTracker) appendCandidates(runs []PageRun, r PageRun) []PageRun {
	if r.pages() >= t.limits.scanLeast {
		if found, err := t.m.anonymous(runs, r, queryPrivate); err == nil {
			return found
		}
	}
	return appendRun(runs, r.Start, r.End)
}

// takeWrites moves the handler's list into t.open and t.faulted. If the handler has opened the whole memory, the memory
// becomes cold.
func (t *protectTracker) takeWrites() error {
	t.faulted = t.faulted[:0]
	if t.region == nil {
		return nil
	}

	t.region.count(&t.m.stats)
	if err := t.region.err(); hopeless(err) {
		return err
	} else if err != nil {
		return t.disarm()
	}

	t.faulted, t.open = t.region.takeWrites(t.faulted, t.open)
	if len(t.faulted) == 0 {
		return nil
	}

	// The handler's ranges are in the order of the faults, and may overlap.
	slices.SortFunc(t.open, func(a, b PageRun) int { return cmp.Compare(a.Start, b.Start) })
	joined := t.open[:0]
	for _, r := range t.open {
		joined = appendRun(joined, r.Start, r.End)
	}
	t.open = joined
	return nil
}

func (t *protectTracker) committed(changed []PageIndex, grown PageCount) error {
	if err := t.resized(grown); err != nil {
		return err
	}
	return t.settle(changed, countPages(t.m.runs))
}

func (t *protectTracker) Rollback() error {
	runs, err := t.Collect(t.m.runs[:0])
	if err != nil {
		return err
	}
	t.m.runs = runs

	// The candidates are writable, so restoring them takes no fault.
	t.restored = t.restored[:0]
	for _, r := range runs {
		for i := r.Start; i < r.End; i++ {
			if t.m.put(i) {
				t.restored = append(t.restored, PageIndex(i))
			}
		}
	}
	return t.settle(t.restored, countPages(runs))
}

// advance implements Mechanism. Its writes fault like those of a guest.
func (t *protectTracker) advance(pages []PageIndex) error {
	for _, i := range pages {
		t.m.load(uint32(i))
	}
	if err := t.takeWrites(); err != nil || t.region == nil {
		return err
	}
	t.noteWritten(pages)
	return t.closeIdle()
}

// settle prepares the next message, once the memory equals its version. changed lists the pages that differed, out of
// the given number of candidates.
func (t *protectTracker) settle(changed []PageIndex, candidates int) error {
	faults := t.noteWritten(changed)
	if t.region != nil {
		return t.closeIdle()
	}

	// The memory is cold. Add what this message cost over what it would have cost armed, and arm the memory once the
	// sum exceeds the price of arming.
	if openMappings.halfUsed() { // the rest is for the memories that gain from arming even without open pages
		faults = max(faults, min(len(changed), t.limits.denseFaults))
	}
	walk := int(t.m.tracked) / pagesPerPrice
	t.rent = max(0, t.rent+t.limits.scanPrice+walk+candidates-len(changed)-faults*t.limits.faultPrice)
	if 2*int64(faults) > mostMappings()/2 { // the handler would run out of mappings
		t.rent = 0
	}

	if t.rent <= t.limits.armPrice+armScans*walk || t.m.tracked == 0 {
		return nil
	}
	return t.arm()
}

// noteWritten updates the heat of the changed and the faulted pages. It returns an estimate of the faults that these
// writes cost an armed memory.
func (t *protectTracker) noteWritten(changed []PageIndex) (faults int) {
	written := changed
	if len(t.faulted) > 0 { // a page may be written in every message and yet end unchanged, as a stack often does
		t.faulted = append(t.faulted, changed...)
		slices.Sort(t.faulted)
		written = slices.Compact(t.faulted)
	}
	return t.heat.note(written, uint16(t.m.stats.Messages), t.limits)
}

// arm closes all pages of a cold memory.
func (t *protectTracker) arm() (err error) {
	m := t.m
	if t.region, err = newWriteRegion(m.base, t.limits.denseFaults); err != nil {
		return err
	}
	for _, e := range m.layout.extents[:m.extents] {
		m.prepareMapping(e.start)
		m.prepareMapping(e.end())
	}
	return t.resized(0)
}

// resized implements idleMechanism. In an armed memory, it closes the new pages.
func (t *protectTracker) resized(grown PageCount) error {
	if t.region == nil || grown == t.m.tracked {
		return nil
	}
	if err := t.region.extend(t.m.tracked); err != nil {
		return err
	}
	t.m.prepareMapping(uint32(grown))
	return t.protect([]PageRun{{uint32(grown), uint32(t.m.tracked)}})
}

// protect makes runs read-only. If the kernel refuses, the memory becomes cold.
func (t *protectTracker) protect(runs []PageRun) error {
	for _, r := range runs {
		t.m.stats.Syscalls++
		if mprotectRaw(t.m.addr(r.Start), uintptr(r.pages())<<pageShift, unix.PROT_READ) != nil {
			return t.disarm()
		}
	}
	return nil
}

// disarm makes an armed memory cold. That loses no write, since a page stays a private copy whatever its protection. It
// splits no mapping, so it works at the limit of vm.max_map_count.
func (t *protectTracker) disarm() error {
	err := t.m.usable(PageRun{0, uint32(t.m.tracked)})
	t.region.count(&t.m.stats)
	t.region.free()
	openMappings.give(t.mappings)
	t.region, t.open, t.mappings, t.rent = nil, t.open[:0], 0, 0
	return err
}

func (t *protectTracker) abandon() {}

func (t *protectTracker) detach() error {
	if t.region == nil {
		return nil
	}
	return t.disarm()
}
