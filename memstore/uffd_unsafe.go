//go:build cgo

package memstore

import (
	"fmt"
	"unsafe"

	"golang.org/x/sys/unix"
)

// userfaultfd(2), from linux/userfaultfd.h.
const (
	uffdUserModeOnly = 1
	uffdAPI          = 0xaa

	uffdioAPI          = 0xc018aa3f
	uffdioRegister     = 0xc020aa00
	uffdioUnregister   = 0x8010aa01
	uffdioWriteProtect = 0xc018aa06

	uffdRegisterWP     = 1 << 1
	uffdWriteProtectOn = 1 << 0
	uffdFeatureFlagWP  = 1 << 0
	uffdFeatureUnpop   = 1 << 13 // UFFD_FEATURE_WP_UNPOPULATED
	uffdFeatureWPAsync = 1 << 15 // UFFD_FEATURE_WP_ASYNC, Linux 6.7
	uffdFeaturesWanted = uffdFeatureFlagWP | uffdFeatureUnpop | uffdFeatureWPAsync
)

type uffdioArg struct{ a, b, c, d uint64 }

// uffd is the process's shared userfaultfd. Its write protection is asynchronous: the kernel marks the page and lets
// the writer continue, so the descriptor is never read.
var uffd = opened(func() (uintptr, error) {
	fd, _, e := unix.Syscall(unix.SYS_USERFAULTFD, unix.O_CLOEXEC|unix.O_NONBLOCK|uffdUserModeOnly, 0, 0)
	if e != 0 {
		return 0, fmt.Errorf("userfaultfd: %w (errno %d); a seccomp filter or the kernel's configuration forbids it", e, int(e))
	}
	arg := uffdioArg{a: uffdAPI, b: uffdFeaturesWanted}
	if _, _, e := unix.Syscall(unix.SYS_IOCTL, fd, uffdioAPI, uintptr(unsafe.Pointer(&arg))); e != 0 {
		_ = unix.Close(int(fd))
		return 0, fmt.Errorf("userfaultfd write marks (WP_ASYNC, Linux 6.7): %w (errno %d)", e, int(e))
	}
	return fd, nil
})

func (m *Memory) uffdCall(request uintptr, name string, r PageRun, mode uint64) error {
	fd, err := uffd()
	if err != nil || r.Start >= r.End {
		return err
	}
	m.stats.Syscalls++
	start, length := m.addr(r.Start), uintptr(r.pages())<<pageShift
	arg := uffdioArg{a: uint64(start), b: uint64(length), c: mode}
	for {
		// Call the syscall functions directly: only then does the stack, and so arg, stay in place during the call.
		var e unix.Errno
		if request == uffdioWriteProtect && r.pages() <= armDirectly { // too short to notify Go's scheduler
			_, _, e = unix.RawSyscall(unix.SYS_IOCTL, fd, request, uintptr(unsafe.Pointer(&arg)))
		} else {
			_, _, e = unix.Syscall(unix.SYS_IOCTL, fd, request, uintptr(unsafe.Pointer(&arg)))
		}
		switch e {
		case 0:
			return nil
		case unix.EAGAIN, unix.EINTR: // the address space is being changed, or a signal came: try again
		default:
			return mapError("ioctl("+name+")", start, length, e)
		}
	}
}

// watch registers the pages of r with userfaultfd. Once they are also write-protected (see arm), the kernel marks each
// one that is written.
//
// It also registers the rest of the reservation, so that later growth extends the same kernel mapping. Pages that are
// written before they are registered remain a mapping of their own, and each mapping slows every full scan.
//
// The range is excluded from kernel samepage merging (KSM), which prctl(PR_SET_MEMORY_MERGE) or systemd's MemoryKSM
// enables for all mappings of a process. Many kernels drop the write protection of a page that they merge.
func (m *Memory) watch(r PageRun) error {
	r.End = uint32(m.reserved)
	if r.Start >= r.End {
		return nil
	}
	start, length := m.addr(r.Start), uintptr(r.pages())<<pageShift
	m.stats.Syscalls++
	// The kernel fails with ENOMEM or EAGAIN if it cannot undo a merge. Other errors mean that it has no KSM.
	if err := madviseRaw(start, length, unix.MADV_UNMERGEABLE); err == unix.ENOMEM || err == unix.EAGAIN {
		return mapError("madvise(MADV_UNMERGEABLE)", start, length, err)
	}
	return m.uffdCall(uffdioRegister, "UFFDIO_REGISTER", r, uffdRegisterWP)
}

// unwatch undoes watch.
func (m *Memory) unwatch(r PageRun) error {
	return m.uffdCall(uffdioUnregister, "UFFDIO_UNREGISTER", PageRun{r.Start, uint32(m.reserved)}, 0)
}

// arm write-protects the pages of r, including untouched ones, so that the kernel marks the next write to each. It is
// expensive if many pages are populated; use rearm for the written pages alone.
func (m *Memory) arm(r PageRun) error {
	return m.uffdCall(uffdioWriteProtect, "UFFDIO_WRITEPROTECT", r, uffdWriteProtectOn)
}

// open removes the write protection of pages, so that writes neither fault nor mark them.
func (m *Memory) open(r PageRun) error {
	return m.uffdCall(uffdioWriteProtect, "UFFDIO_WRITEPROTECT", r, 0)
}

var (
	// queryWritten finds pages written since they were armed. It selects by one category alone, for which the kernel
	// has a fast path.
	queryWritten = scanQuery{mask: pageIsWritten}
	// queryFaulted finds the written pages that certainly took a fault, by leaving out those that map the zero page.
	// Some kernels from 6.12 on drop the write protection when they replace part of a huge page with the zero page, so
	// that it looks written although it was not. A real write to such a page still faults.
	queryFaulted = scanQuery{mask: pageIsWritten | pageIsZero, inverted: pageIsZero}
	// queryRearm finds written pages and arms them again in the same walk.
	//
	// That walk fails to protect a page that the kernel is migrating, as it does to compact memory: the migration entry
	// stays writable (make_uffd_wp_pte, seen on Linux 7.3), so the page returns unprotected, and its next write takes no
	// fault. Such a page is reported as swapped, and Memory.scan then calls arm, which has no such defect.
	queryRearm = scanQuery{mask: pageIsWritten, flags: scanWriteProtect, returned: pageIsSwapped}
	// queryRearmFast takes the kernel's fast path, and so may leave a migrating page unprotected. That page then looks
	// written, which is harmless only for a tracker that scans all pages after every message.
	queryRearmFast = scanQuery{mask: pageIsWritten, flags: scanWriteProtect}
)

// armDirectly is the most pages for which arm is no slower than a scan for the written ones.
const armDirectly = 8

// rearm write-protects the written pages of r again. It may skip pages that are not mapped, which fault anyway.
func (m *Memory) rearm(r PageRun) error {
	if r.pages() <= armDirectly {
		return m.arm(r)
	}
	q := queryRearm
	q.discard = true
	_, err := m.scan(nil, r, q)
	return err
}

// unknownFaults is more than any number of page faults, so it makes the tracker scan everything.
const unknownFaults = ^uint64(0)

// threadFaults returns the calling thread's number of minor and major page faults, from getrusage(2). It takes 0.2 us.
// It returns unknownFaults if the call is refused, as by a seccomp filter.
func threadFaults() uint64 {
	var u unix.Rusage
	if _, _, e := unix.RawSyscall(unix.SYS_GETRUSAGE, 1 /* RUSAGE_THREAD */, uintptr(unsafe.Pointer(&u)), 0); e != 0 {
		return unknownFaults
	}
	return uint64(u.Minflt + u.Majflt)
}
