//go:build cgo

package memstore

import (
	"slices"

	"golang.org/x/sys/unix"
)

// faultingOptions are the differences between the signal-driven trackers.
type faultingOptions struct {
	mapFiles     bool // map checkpoint files under the memory instead of copying their pages
	readWriteBit bool // distinguish reads from writes by the fault's error code, and leave queries untracked
	ahead        bool // on a fault, also load neighbours, in proportion to the adjacent run already accessed
	whole        bool // on a fault, load the whole 64 KiB Wasm page
}

// signalTracker implements the signal-driven trackers. Each message starts with a fresh no-access mapping. The handler
// loads a page on the first read and makes it writable on the first write.
type signalTracker struct {
	m       *Memory
	options faultingOptions
	region  *region
	fresh   bool // the mapping has no touched pages
}

func newFaulting(m *Memory, o faultingOptions) Mechanism { return &signalTracker{m: m, options: o} }

func (t *signalTracker) Attach() (err error) {
	m := t.m
	for k, h := range m.version.Pages.All() {
		m.handles[k] = h
	}
	// The loop above has loaded all of m.handles, as the signal handler requires.
	for c := range m.filled {
		m.filled[c] = true
	}
	if m.handlesInHeap {
		return errNoTable
	}
	if t.region, err = newRegion(m.base, m.store.arena.basesAddr(), m.handles, t.options, m.query); err != nil {
		return err
	}
	if t.options.mapFiles = t.options.mapFiles && m.extents > 0; t.options.mapFiles {
		for _, e := range m.layout.extents {
			for i := e.start; i < e.start+e.count; i++ {
				t.place(i)
			}
		}
	}
	if m.tracked == 0 {
		return nil
	}
	return t.reset()
}

// reset installs a fresh no-access mapping, unless the current one is still untouched.
func (t *signalTracker) reset() error {
	if err := t.region.err(); err != nil || t.fresh {
		return err
	}

	if err := t.fence(); err != nil {
		return err
	}
	if t.options.mapFiles {
		if err := t.m.mapFiles(unix.PROT_NONE); err != nil {
			return err
		}
	}

	t.region.forget()
	t.m.expiring = t.m.expiring[:0]
	t.fresh = true
	return t.region.register(uintptr(t.m.tracked.Bytes()))
}

// fence replaces the memory with zero pages that are inaccessible (PROT_NONE). It marks the range MADV_DONTDUMP, only
// so that the kernel does not merge it with the engine's adjacent guard regions. Making part of a merged mapping
// accessible again would need a new mapping, which vm.max_map_count may prevent.
func (t *signalTracker) fence() error {
	m := t.m
	if err := m.mapZeroes(); err != nil {
		return err
	}
	m.stats.Syscalls += 2
	length := uintptr(m.size.Bytes())
	if err := madviseRaw(m.base, length, unix.MADV_DONTDUMP); err != nil {
		return mapError("madvise", m.base, length, err)
	}
	return mprotectRaw(m.base, length, unix.PROT_NONE)
}

// place tells the signal handler whether the checkpoint file that is mapped at page i still has the page's current
// contents. If not, the handler must copy the page from the Store.
func (t *signalTracker) place(i uint32) {
	e, ok := t.m.layout.find(i)
	if !ok || !t.options.mapFiles {
		return
	}
	t.region.state[i] &^= stateInPlace | stateOverlaid
	if t.m.handles[i] == e.handle(i) {
		t.region.state[i] |= stateInPlace
	} else {
		t.region.state[i] |= stateOverlaid
	}
}

func (t *signalTracker) begin() error {
	if t.m.tracked == 0 {
		return nil
	}
	t.fresh = t.fresh && len(t.region.marked()) == 0
	return t.reset()
}

func (t *signalTracker) Collect(runs []PageRun) ([]PageRun, error) {
	t.region.count(&t.m.stats)
	if err := t.region.err(); err != nil {
		return nil, err
	}

	// The handler lists pages in the order of their faults, and includes those that were only read.
	var dirty []uint32
	for _, p := range t.region.marked() {
		if t.region.state[p]&stateDirty != 0 {
			dirty = append(dirty, p)
		}
	}
	slices.Sort(dirty)

	for _, p := range dirty {
		runs = appendRun(runs, p, p+1)
		t.m.expiring = appendRun(t.m.expiring, p, p+1)
	}
	return runs, nil
}

func (t *signalTracker) committed(changed []PageIndex, grown PageCount) error {
	for _, i := range changed {
		t.place(uint32(i))
	}
	return t.resized(grown)
}

func (t *signalTracker) resized(grown PageCount) error {
	t.fresh = t.fresh && grown == t.m.tracked
	return nil
}

func (t *signalTracker) Rollback() error {
	t.region.count(&t.m.stats)
	t.fresh = false
	return t.reset()
}

func (t *signalTracker) advance(pages []PageIndex) error {
	for _, i := range pages {
		t.place(uint32(i))
	}
	t.fresh = false
	return t.reset()
}

func (t *signalTracker) abandon() {}

func (t *signalTracker) detach() error {
	t.m.expiring = nil
	if t.region != nil {
		t.region.count(&t.m.stats)
		t.region.free()
		t.region = nil
	}
	return nil
}
