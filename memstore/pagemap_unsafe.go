//go:build cgo

package memstore

import (
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"unsafe"

	"golang.org/x/sys/unix"
)

// PAGEMAP_SCAN (Linux 6.7), from linux/fs.h.
const (
	pagemapScan = 0xc0606610 // _IOWR('f', 16, struct pm_scan_arg)

	scanWriteProtect = 1 << 0 // PM_SCAN_WP_MATCHING: protect the pages reported

	pageIsWritten = 1 << 1
	pageIsFile    = 1 << 2
	pageIsPresent = 1 << 3
	pageIsSwapped = 1 << 4
	pageIsZero    = 1 << 5 // mapped to the kernel's zero page: only read, or cleared and then freed by the kernel
	pageIsHuge    = 1 << 6
)

type scanArg struct {
	size, flags, start, end, walkEnd, vec, vecLen, maxPages uint64
	inverted, mask, anyOf, returned                         uint64
}

type scanRegion struct{ start, end, categories uint64 }

// scanVector limits the ranges that one PAGEMAP_SCAN call returns. With more than 512, Linux 6.18 leaves walk_end at an
// internal restart point, so that resuming from it reports ranges twice.
const scanVector = 512

// scanVectors pools result buffers on the heap, which never moves. The kernel gets their address as an integer, which a
// stack move would invalidate.
var scanVectors = sync.Pool{New: func() any { return new([scanVector]scanRegion) }}

// pagemapFD returns the process's shared descriptor for /proc/self/pagemap.
var pagemapFD = opened(func() (uintptr, error) {
	fd, err := unix.Open("/proc/self/pagemap", unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return 0, fmt.Errorf("page tables: %w", err)
	}
	return uintptr(fd), nil
})

// opened wraps a function that opens a descriptor. The wrapper caches the first successful result for the lifetime of
// the process. It does not cache errors, because the limit on open files may be reached only temporarily.
func opened(open func() (uintptr, error)) func() (uintptr, error) {
	var mu sync.Mutex
	var kept atomic.Uintptr // the descriptor plus 1; 0 until it is opened
	return func() (uintptr, error) {
		if fd := kept.Load(); fd != 0 {
			return fd - 1, nil
		}
		mu.Lock()
		defer mu.Unlock()
		if fd := kept.Load(); fd != 0 {
			return fd - 1, nil
		}
		fd, err := open()
		if err == nil {
			kept.Store(fd + 1)
		}
		return fd, err
	}
}

// scanQuery holds the arguments of a PAGEMAP_SCAN call that select pages by their page-table state. The bit masks are
// sets of the pageIs constants.
type scanQuery struct {
	flags    uint64
	inverted uint64 // categories whose meaning is inverted
	mask     uint64 // a page must have all of these categories
	anyOf    uint64 // if not 0, a page must also have at least one of these categories
	returned uint64 // further categories to report, unless the memory ignores residency
	// If cleared is set, a page that maps the kernel's zero page is reported only if it is non-zero in the version,
	// because a write must then have cleared it. Other such pages are unchanged.
	cleared bool
	discard bool // the scan runs only for the effect of its flags, and appends nothing
}

func (q scanQuery) protects() bool { return q.flags&scanWriteProtect != 0 }

var (
	// queryPopulated finds pages that were touched.
	queryPopulated = scanQuery{anyOf: pageIsPresent | pageIsSwapped}
	// queryAnonymous finds the mapped pages that do not come from a file.
	queryAnonymous = scanQuery{anyOf: pageIsPresent | pageIsSwapped, inverted: pageIsFile, mask: pageIsFile}
	// queryHugeFile finds the pages of a file that are mapped as part of a huge page.
	queryHugeFile = scanQuery{mask: pageIsHuge | pageIsFile}
	// queryPrivate finds the pages of a private mapping that may have been written. The zero page is no proof that a
	// page was only read: the kernel maps it in place of a cleared page when it splits a huge page (Linux 6.12,
	// try_to_map_unused_to_zeropage) or merges equal pages (KSM). It can do so at any time, so one walk must find both.
	queryPrivate = scanQuery{anyOf: pageIsPresent | pageIsSwapped, inverted: pageIsFile, mask: pageIsFile, cleared: true}
)

// scan appends the pages of r that the query selects, in ascending runs. It takes 0.01 to 20 ms per GiB, depending on
// how many pages are mapped.
func (m *Memory) scan(runs []PageRun, r PageRun, q scanQuery) ([]PageRun, error) {
	f, err := pagemapFD()
	if err != nil {
		return nil, err
	}
	vec := scanVectors.Get().(*[scanVector]scanRegion)
	defer scanVectors.Put(vec)
	end := uint64(m.addr(r.End))
	arg := scanArg{
		size: uint64(unsafe.Sizeof(scanArg{})), flags: q.flags, start: uint64(m.addr(r.Start)), end: end,
		vec: uint64(uintptr(unsafe.Pointer(vec))), vecLen: uint64(m.store.batchSize(scanVector)),
		inverted: q.inverted, mask: q.mask, anyOf: q.anyOf, returned: q.mask,
	}
	// The kernel ends a region wherever a returned category changes, so those decide the number of calls.
	if !m.ignoresResidency {
		arg.returned |= q.returned
	}
	if q.cleared {
		arg.returned |= pageIsZero
	}

	for arg.start < end {
		m.stats.Syscalls++
		n, _, e := unix.Syscall(unix.SYS_IOCTL, f, pagemapScan, uintptr(unsafe.Pointer(&arg)))
		if e == unix.EINTR {
			continue
		}
		if e != 0 {
			return nil, mapError("ioctl(PAGEMAP_SCAN)", uintptr(arg.start), uintptr(end-arg.start), e)
		}
		if runs, err = m.appendRegions(runs, vec[:n], q); err != nil {
			return nil, err
		}
		if uint64(n) < arg.vecLen {
			break
		}
		arg.start = arg.walkEnd
	}
	return runs, nil
}

// appendRegions appends the result of one PAGEMAP_SCAN call, and completes its write protection; see queryRearm.
func (m *Memory) appendRegions(runs []PageRun, regions []scanRegion, q scanQuery) ([]PageRun, error) {
	for _, g := range regions {
		r := PageRun{m.pageAt(g.start), m.pageAt(g.end)}
		mayBeMigrating := g.categories&pageIsSwapped != 0 || m.ignoresResidency
		if q.protects() && mayBeMigrating {
			if err := m.arm(r); err != nil {
				return nil, err
			}
		}

		switch {
		case q.discard:
		case q.cleared && g.categories&pageIsZero != 0:
			runs = m.nonZero(runs, r)
		default:
			runs = appendRun(runs, r.Start, r.End)
		}
	}
	return runs, nil
}

// nonZero appends the pages of r that are not zero in the version.
func (m *Memory) nonZero(runs []PageRun, r PageRun) []PageRun {
	for page := range m.version.Pages.Range(uint64(r.Start), uint64(r.End)) {
		runs = appendRun(runs, uint32(page), uint32(page)+1)
	}
	return runs
}

func (m *Memory) pageAt(addr uint64) uint32 { return uint32((uintptr(addr) - m.base) >> pageShift) }

// populated appends the pages of r that are backed by memory. In a zero mapping, only these can be non-zero.
func populated(m *Memory, runs []PageRun, r PageRun) ([]PageRun, error) {
	if m.ignoresResidency {
		return m.assumedPopulated(runs, r)
	}
	found, err := m.scan(runs, r, queryPopulated)
	if missing(err) {
		return m.readPagemap(runs, r, func(entry uint64) bool { return entry>>62 != 0 })
	}
	return found, err
}

// populatedOrAll is like populated, but appends all of r if the page tables cannot be read.
func populatedOrAll(m *Memory, runs []PageRun, r PageRun) []PageRun {
	found, err := populated(m, runs, r)
	if err != nil {
		return appendRun(runs, r.Start, r.End)
	}
	return found
}

// cached reports whether page i can be read without I/O, according to mincore(2).
func (m *Memory) cached(i uint32) bool {
	var state byte
	m.stats.Syscalls++
	_, _, e := unix.Syscall(unix.SYS_MINCORE, m.addr(i), PageSize, uintptr(unsafe.Pointer(&state)))
	return e == 0 && state&1 != 0
}

// missing reports whether err means that the kernel lacks PAGEMAP_SCAN.
func missing(err error) bool { return errors.Is(err, unix.ENOTTY) || errors.Is(err, unix.EINVAL) }

// readPagemap is the slower fallback for kernels before 6.7. It reads one 64-bit entry per page: bit 63 means present,
// 62 swapped, and 61 file-backed or shared.
func (m *Memory) readPagemap(runs []PageRun, r PageRun, want func(entry uint64) bool) ([]PageRun, error) {
	f, err := pagemapFD()
	if err != nil {
		return nil, err
	}
	var buf [8 * chunkPages]byte
	for i := r.Start; i < r.End; {
		n := min(r.End-i, chunkPages)
		b := buf[:8*n]
		m.stats.Syscalls++
		if k, err := unix.Pread(int(f), b, int64(m.addr(i)>>pageShift)*8); err != nil || k < len(b) {
			return nil, fmt.Errorf("page tables: read %d of %d bytes: %w", k, len(b), err)
		}
		for k := range n {
			if want(binary.NativeEndian.Uint64(b[8*k:])) {
				runs = appendRun(runs, i+k, i+k+1)
			}
		}
		i += n
	}
	return runs, nil
}
