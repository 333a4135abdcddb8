package memstore

/*
#include <stdlib.h>
#include "prefault.h"
*/
import "C"

import (
	"syscall"
)

// prefaultLimits control when and how much memory is prefaulted for a guest that fills it.
type prefaultLimits struct {
	unit   uint32 // pages prefaulted at a time: one huge page
	period uint32 // page faults between two checks of a cold memory
	steps  uint32 // consecutive checks that must find sequential writes before prefaulting starts
	total  uint32 // limit on the prefaulted units per memory; each may cost a mapping
	// dense is the number of written pages after which a unit of an armed memory is opened, and also the number of
	// page faults between two checks of it. At most 128.
	dense uint32
}

// prefaulter saves page faults for a guest that writes many neighbouring pages; see prefault.c. It needs perf events.
// Without them, the guest faults on every page as usual.
type prefaulter struct {
	c        *C.ms_prefault
	watching bool
}

// threadTrap returns the calling thread's perf events. On first use it opens the event that prefaulting needs, which
// raises SIGTRAP on page faults. It returns nil if that event is unavailable.
func threadTrap() *C.ms_thread { return C.ms_prefault_thread() }

// newPrefaulter returns a prefaulter for m, or nil if prefaulting is not possible.
func newPrefaulter(m *Memory, l prefaultLimits) *prefaulter {
	unit := uintptr(l.unit) << pageShift
	if unit%slabBytes == 0 && m.base%slabBytes != 0 {
		return nil // no huge page fits
	}
	fd, err := pagemapFD()
	if err != nil {
		return nil
	}
	a := &prefaulter{c: (*C.ms_prefault)(C.calloc(1, C.sizeof_ms_prefault))}
	a.c.base = C.uintptr_t(m.base)
	a.c.unit, a.c.period, a.c.steps = C.uint32_t(l.unit), C.uint32_t(l.period), C.uint32_t(l.steps)
	a.c.left, a.c.dense = C.uint32_t(l.total), C.uint32_t(l.dense)
	a.c.pagemap, a.c.uffd = C.int(fd), -1
	return a
}

// arm switches to the rules for an armed memory, which is registered with the userfaultfd descriptor fd.
func (a *prefaulter) arm(fd uintptr) { a.c.uffd, a.c.period = C.int(fd), a.c.dense }

// begin starts watching the calling thread's page faults. pages is the size of the memory.
func (a *prefaulter) begin(pages PageCount) {
	a.c.pages = C.uint32_t(pages)
	a.watching = C.ms_prefault_begin(a.c) != 0
}

// simulate takes the place of begin and of the traps, after a message that has faulted at addrs. end must follow.
func (a *prefaulter) simulate(pages PageCount, addrs []uintptr) {
	a.c.pages = C.uint32_t(pages)
	a.watching = true
	C.ms_prefault_restart(a.c)
	for _, addr := range addrs {
		C.ms_prefault_simulate(a.c, C.uintptr_t(addr))
	}
}

// end stops watching, and adds the counters to s.
func (a *prefaulter) end(s *Stats) error {
	if !a.watching {
		return nil
	}
	C.ms_prefault_end(a.c)
	a.watching = false
	s.Signals += uint64(a.c.signals)
	s.Syscalls += uint64(a.c.syscalls)
	s.Copied += uint64(a.c.copied)
	a.c.signals, a.c.syscalls, a.c.copied = 0, 0, 0
	if a.c.failed != 0 {
		return lost(&MapError{"mremap ahead of the guest", uintptr(a.c.fail_addr), uintptr(a.c.fail_len), syscall.Errno(a.c.failed)})
	}
	return nil
}

// takeOpened appends the pages that lost their write protection since the last call. They may no longer be registered
// with userfaultfd.
func (a *prefaulter) takeOpened(runs []PageRun) []PageRun {
	unit := uint32(a.c.unit)
	for u := uint32(0); a.c.opens > 0; u++ {
		if word, bit := &a.c.opened[u/64], C.uint64_t(1)<<(u%64); *word&bit != 0 {
			*word &^= bit
			a.c.opens--
			runs = appendRun(runs, u*unit, (u+1)*unit)
		}
	}
	return runs
}

func (a *prefaulter) free() { C.ms_prefault_free(a.c) }

// has reports whether a page was prefaulted.
func (a *prefaulter) has(page uint32) bool {
	u := page / uint32(a.c.unit)
	return u < C.MS_PREFAULT_UNITS && a.c.brought[u/64]>>(u%64)&1 != 0
}
