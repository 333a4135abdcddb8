//go:build linux && amd64

package exact

import (
	"encoding/binary"
	"syscall"
)

// The number of page faults depends on the host: on its free huge pages, and on how many adjacent pages its page cache
// holds. Light runs are for programs that watch their page faults, so they must not learn that number.
//
// A light run sees the real page tables, so its program must not act on which pages are resident. Package memstore
// takes ENOSYS from getrusage as the sign for that.

// hideFaultCounts makes perf_event_open and getrusage(RUSAGE_THREAD) fail, since they count or sample a thread's page
// faults. It also turns huge pages off. The CPU time of the whole process stays readable, for a program's report.
func (m *image) hideFaultCounts() error {
	if err := m.disablePageMerging(); err != nil {
		return err
	}

	const nr, firstArg, refuse = 0, 16, 0x50000 | uint32(syscall.ENOSYS) // SECCOMP_RET_ERRNO
	var p []byte
	add := func(code uint16, yes, no uint8, k uint32) {
		p = binary.LittleEndian.AppendUint32(append(binary.LittleEndian.AppendUint16(p, code), yes, no), k)
	}
	add(bpfLoad, 0, 0, nr)
	add(bpfJumpIfEqual, 3, 0, sysPerfEventOpen)
	add(bpfJumpIfEqual, 0, 3, syscall.SYS_GETRUSAGE)
	add(bpfLoad, 0, 0, firstArg)
	add(bpfJumpIfEqual, 0, 1, syscall.RUSAGE_THREAD)
	add(bpfReturn, 0, 0, refuse)
	add(bpfReturn, 0, 0, retAllow)
	return m.installFilter(p)
}
