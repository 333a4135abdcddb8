//go:build cgo

package memstore

import (
	"time"

	"golang.org/x/sys/unix"
)

// beginPrefault lets memory be brought in ahead of the guest, while the memory is cold and large enough.
func (t *adaptive) beginPrefault() {
	l := t.limits.prefault
	if t.m.tracked < PageCount(4*l.unit) {
		return
	}
	if t.prefaulter == nil {
		t.prefaulter = newPrefaulter(t.m, l)
	}
	if t.prefaulter != nil {
		t.prefaulter.begin(t.m.tracked)
	}
}

// endPrefault ends that; its error is one of bringing in.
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

// collectCold returns the pages that are the memory's own. It looks at every message's end, though the guest's thread
// may have had no fault: a page can become the memory's own without one, and the guest then writes to it without one.
// Reading does that where the kernel has no shared page of zeroes, and the kernel's making of huge pages does it
// everywhere.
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

// rollbackCold puts back the pages that are the memory's own. They stay its own.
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
	t.rent += time.Duration(countPages(own)) * compareWaste
	if t.rent < t.limits.armPage*time.Duration(t.m.tracked) {
		return nil
	}
	return t.heat()
}

// learn is remember for a cold memory, whose changed pages are known but whose written pages are not.
func (t *adaptive) learn(changed []PageIndex) {
	t.pages = t.pages[:0]
	for _, i := range changed {
		t.pages = append(t.pages, uint32(i))
	}
	t.remember(t.pages)
}

// heat arms a memory that was cold.
func (t *adaptive) heat() error {
	if err := t.populate(); err != nil {
		return err
	}
	for _, r := range t.own {
		t.owns(r)
	}
	t.warm = true
	t.freePrefaulter()
	t.audits = t.m.stats.Messages + 2
	return t.watchFrom(0)
}

// populate maps the file pages of chunks that were used at all: once a range is watched the kernel maps one page a
// fault.
func (t *adaptive) populate() error {
	m := t.m
	for _, e := range m.layout.extents {
		runs, err := populated(m, nil, PageRun{e.start, e.start + e.count})
		if err != nil {
			return err
		}
		var chunks []PageRun
		for _, r := range runs {
			chunks = appendRun(chunks, max(e.start, r.Start&^(chunkPages-1)), min(e.start+e.count, (r.End+chunkPages-1)&^(chunkPages-1)))
		}
		for _, c := range chunks {
			m.stats.Syscalls++
			// Advice only: what is not mapped now is mapped by a fault later.
			_ = madviseRaw(m.addr(c.Start), uintptr(c.pages())<<pageShift, unix.MADV_POPULATE_READ)
		}
	}
	return nil
}
