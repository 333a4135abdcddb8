//go:build cgo

package memstore

import (
	"fmt"
	"os"
	"strings"
	"sync"

	"golang.org/x/sys/unix"
)

// Probe returns the fastest tracker that works on this host, with the reasons. Once per process, it tries the kernel
// features on a small mapping and checks their results. It never chooses naive, prefetch or wholepage, which map the
// memory afresh for every message.
func Probe() Choice {
	c := probed()
	c.Facts = append(surroundings(), c.Facts...)
	return c
}

// Fastest returns the tracker that Probe chooses. Unlike Probe, it builds no description of the host. The length of
// that description varies between machines, which could change a simulated run.
func Fastest() Tracker { return probed().Tracker }

var probed = sync.OnceValue(func() Choice {
	f := findings{tryOn(tryMarks), tryOn(tryPrivate), trySampler()}
	c := f.choose()
	for _, tried := range []struct {
		what string
		err  error
	}{
		{"write marks (userfaultfd WP_ASYNC and PAGEMAP_SCAN)", f.marks},
		{"detection of copied pages (/proc/self/pagemap)", f.private},
		{"addresses of page faults (perf_event_open)", f.faults},
	} {
		answer := "yes"
		if tried.err != nil {
			answer = fmt.Sprintf("no: %v", tried.err)
		}
		c.Facts = append(c.Facts, tried.what+": "+answer)
	}
	return c
})

// findings holds the results of probing three kernel features; each is nil if the feature works. marks is for write
// tracking with userfaultfd, private for finding the pages that were copied on write, and faults for sampling the
// addresses of page faults.
type findings struct{ marks, private, faults error }

// choose returns the fastest tracker that the probes allow, and names the kernel features that are missing.
//
// Without perf events, adaptive scans all page tables after most messages, so its cost grows with the memory. That of
// protect does not.
func (f findings) choose() Choice {
	const signals = ", so the first write to a page costs a signal"
	c := Choice{Tracker: TrackerProtect}
	switch {
	case f.private != nil:
		c.Why = "the page tables cannot be read; page protection works without them"
		c.Missing = fmt.Sprintf("the page tables cannot be read (%v)%s, and a new instance compares its whole memory",
			f.private, signals)
	case f.marks != nil:
		c.Why = "the kernel reports copied pages but does not mark written ones"
		c.Missing = fmt.Sprintf("the kernel does not mark written pages (%v)%s", f.marks, signals)
	case f.faults != nil:
		c.Why = "the kernel marks written pages, but finding the marks would take a scan of the whole memory"
		c.Missing = fmt.Sprintf("perf events are refused (perf_event_open: %v)%s", f.faults, signals)
	default:
		c = Choice{Tracker: TrackerAdaptive, Why: "the kernel marks written pages and reports copied ones"}
	}
	return c
}

// surroundings describes the host properties that usually determine the choice of tracker.
func surroundings() []string {
	var u unix.Utsname
	_ = unix.Uname(&u)
	facts := []string{"kernel " + unix.ByteSliceToString(u.Release[:])}
	for _, f := range []string{"vm/unprivileged_userfaultfd", "vm/max_map_count", "kernel/perf_event_paranoid"} {
		if b, err := os.ReadFile("/proc/sys/" + f); err == nil {
			facts = append(facts, strings.ReplaceAll(f, "/", ".")+" = "+strings.TrimSpace(string(b)))
		}
	}
	if b, err := os.ReadFile("/proc/self/status"); err == nil {
		for line := range strings.Lines(string(b)) {
			if value, ok := strings.CutPrefix(line, "Seccomp:"); ok {
				facts = append(facts, "seccomp mode "+strings.TrimSpace(value)+" (0 none, 2 filter)")
			}
		}
	}
	for _, mark := range []string{"/.dockerenv", "/run/.containerenv"} {
		if _, err := os.Stat(mark); err == nil {
			facts = append(facts, "container ("+mark+")")
		}
	}
	return facts
}

// tryPages is the size of the mapping that mechanisms are tried on.
const tryPages = 8

// tryOn calls f with a scratch Memory on which to probe a kernel feature. The Memory is a private mapping of an
// in-memory file of tryPages pages.
func tryOn(f func(*Memory) error) error {
	fd, err := unix.MemfdCreate("lockstep-probe", unix.MFD_CLOEXEC)
	if err != nil {
		return fmt.Errorf("memfd_create: %w", err)
	}
	defer unix.Close(fd)
	if err := unix.Ftruncate(fd, tryPages*PageSize); err != nil {
		return fmt.Errorf("ftruncate: %w", err)
	}
	b, err := unix.Mmap(fd, 0, tryPages*PageSize, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE)
	if err != nil {
		return mapError("mmap", 0, tryPages*PageSize, err)
	}
	defer func() { _ = unix.Munmap(b) }()
	return f(&Memory{base: addrOf(b), mem: b, reserved: tryPages, size: tryPages, tracked: tryPages,
		ignoresResidency: pagingHidden()})
}

func tryMarks(m *Memory) error {
	all := PageRun{0, tryPages}
	if err := m.watch(all); err != nil {
		return err
	}
	if err := m.arm(all); err != nil {
		return err
	}
	for range 2 {
		m.mem[3*PageSize]++
		if err := wantPage(m.scan(nil, all, queryRearm)); err != nil {
			return err
		}
	}
	return nil
}

func tryPrivate(m *Memory) error {
	_ = m.mem[5*PageSize]
	m.mem[3*PageSize]++
	return wantPage(m.private(nil))
}

func wantPage(runs []PageRun, err error) error {
	if err == nil && (len(runs) != 1 || runs[0] != PageRun{3, 4}) {
		err = fmt.Errorf("after a write to page 3 the kernel reports %v", runs)
	}
	return err
}
