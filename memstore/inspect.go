//go:build cgo

package memstore

import "golang.org/x/sys/unix"

// This file implements idleMechanism.inspect, which lets the audit read a memory, for every tracker. The page tables
// are consulted only to decide what to unmap afterwards, never to skip a page.

func (t *compareTracker) inspect(r PageRun, read func(PageRun)) error {
	return t.m.inspectUnarmed(r, read)
}

func (t *cowTracker) inspect(r PageRun, read func(PageRun)) error { return t.m.inspectUnarmed(r, read) }

func (t *protectTracker) inspect(r PageRun, read func(PageRun)) error {
	return t.m.inspectUnarmed(r, read)
}

func (t *uffdTracker) inspect(r PageRun, read func(PageRun)) error { return t.m.inspectArmed(r, read) }

func (t *fallbackTracker) inspect(r PageRun, read func(PageRun)) error {
	return t.after(t.Mechanism.(idleMechanism).inspect(r, read))
}

func (t *adaptive) inspect(r PageRun, read func(PageRun)) error {
	switch {
	case !t.warm:
		return t.m.inspectUnarmed(r, read)
	case t.denseBetween(r.Start, r.End-1):
		// A dense chunk is unprotected and compared at every commit, so reading is harmless.
		read(r)
		return nil
	}
	return t.m.inspectArmed(r, read)
}

// inspect implements idleMechanism. It reads only the pages that the last message accessed, and those added since by
// growing the memory. The other pages are not loaded: the handler would fetch them from the version, so they cannot
// differ.
func (t *signalTracker) inspect(r PageRun, read func(PageRun)) error {
	added := min(max(r.Start, t.region.pages()), r.End)
	var accessed []PageRun
	for p := r.Start; p < added; p++ {
		if t.region.state[p]&(stateAccessed|stateDirty) != 0 {
			accessed = appendRun(accessed, p, p+1)
		}
	}
	for _, run := range accessed {
		read(run)
	}
	return t.m.inspectUnarmed(PageRun{added, r.End}, read)
}

// inspectUnarmed implements inspect for a memory without userfaultfd protection. It calls read for r, and then unmaps
// the pages that were not mapped before.
func (m *Memory) inspectUnarmed(r PageRun, read func(PageRun)) error {
	absent := gaps(r, populatedOrAll(m, nil, r))
	m.advise(absent, unix.MADV_POPULATE_READ)
	read(r)
	m.advise(absent, unix.MADV_DONTNEED)
	return nil
}

// inspectArmed implements inspect for a memory that is write-protected with userfaultfd. It calls read for r, then
// unmaps the file pages that were not mapped before and protects them again. New mappings of the shared zero page stay:
// they take no memory, and a protected range has its page tables already.
func (m *Memory) inspectArmed(r PageRun, read func(PageRun)) error {
	if m.ignoresResidency { // all file pages count as mapped before
		m.advise([]PageRun{r}, unix.MADV_POPULATE_READ)
		read(r)
		return nil
	}

	present, err := m.scan(nil, r, scanQuery{mask: pageIsPresent})
	absent := gaps(r, present)
	m.advise(absent, unix.MADV_POPULATE_READ)
	read(r)
	if err != nil || m.extents == 0 {
		return err
	}
	var files []PageRun
	for _, run := range absent {
		if files, err = m.scan(files, run, scanQuery{mask: pageIsPresent | pageIsFile}); err != nil {
			return err
		}
	}
	m.advise(files, unix.MADV_DONTNEED)
	for _, run := range files {
		if err := m.arm(run); err != nil {
			return err
		}
	}
	return nil
}

// advise calls madvise on the runs. The advice affects only speed and resident memory, so errors are ignored.
func (m *Memory) advise(runs []PageRun, advice int) {
	for _, r := range runs {
		m.stats.Syscalls++
		_ = madviseRaw(m.addr(r.Start), uintptr(r.pages())<<pageShift, advice)
	}
}

// gaps returns the pages of r that are in none of runs, which are ascending and lie within r.
func gaps(r PageRun, runs []PageRun) (rest []PageRun) {
	for _, run := range runs {
		rest = appendRun(rest, r.Start, run.Start)
		r.Start = run.End
	}
	return appendRun(rest, r.Start, r.End)
}
