//go:build cgo

package memstore

import "golang.org/x/sys/unix"

// The host decides some of what the page tables say: which file pages are mapped (fault-around, reclaim), whether they
// are huge or cached, and whether a page is present or swapped (migration). In an exact run, such as a simulation, none
// of that may change the work of a Memory, since even one more allocation moves a garbage collection.
//
// So a Memory with ignoresResidency asks only what the program itself decides: which pages are anonymous, which of them
// map the zero page, and which are write-protected. It assumes that every checkpoint page is mapped, and that every
// page is migrating. The trackers still find their candidates in the real page tables.

// pagingHidden reports whether the thread runs under package exact, in a light or sealed run. These hide the thread's
// fault count with ENOSYS, which Linux itself never returns for it. A wrong yes only costs time and resident memory.
func pagingHidden() bool {
	var usage unix.Rusage
	return unix.Getrusage(unix.RUSAGE_THREAD, &usage) == unix.ENOSYS
}

// assumedPopulated implements populated for a memory that ignores residency. It appends all pages of r that are mapped
// from checkpoint files, and the anonymous pages between them. It leaves out the rest of a cowTracker's image, whose
// pages were verified when they were copied into the memory, and can be mapped again.
func (m *Memory) assumedPopulated(runs []PageRun, r PageRun) (_ []PageRun, err error) {
	for _, e := range m.layout.extents[:m.extents] {
		file := PageRun{max(e.start, r.Start), min(e.end(), r.End)}
		if file.Start >= file.End {
			continue
		}
		if runs, err = m.anonymous(runs, PageRun{r.Start, file.Start}, queryAnonymous); err != nil {
			return nil, err
		}
		runs = appendRun(runs, file.Start, file.End)
		r.Start = file.End
	}
	return m.anonymous(runs, r, queryAnonymous)
}
