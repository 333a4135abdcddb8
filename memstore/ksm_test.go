//go:build cgo

package memstore

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// mergeable reports whether KSM may merge the pages of the mapping that contains addr.
func mergeable(t *testing.T, addr uintptr) bool {
	t.Helper()
	smaps, err := os.ReadFile("/proc/self/smaps")
	noError(t, err)
	inside := false
	for line := range strings.Lines(string(smaps)) {
		var start, end uintptr
		if n, _ := fmt.Sscanf(line, "%x-%x", &start, &end); n == 2 {
			inside = start <= addr && addr < end
		} else if inside && strings.HasPrefix(line, "VmFlags:") {
			return slices.Contains(strings.Fields(line), "mg")
		}
	}
	t.Fatalf("no mapping contains %#x", addr)
	return false
}

// MADV_MERGEABLE stands for prctl(PR_SET_MEMORY_MERGE), which gives every mapping of a process the same flag.
func TestProtectedPagesAreNotMerged(t *testing.T) {
	h := newHalfFiled(t, TrackerAdaptive, 1008)
	if err := madviseRaw(h.addr(0), 1008*PageSize, unix.MADV_MERGEABLE); err != nil {
		t.Skipf("the kernel has no KSM: %v", err)
	}
	a := atWork(h.tracker).(*adaptive)
	a.limits.armPage = 0
	writePages(t, h.engine, h.Memory, 5, 10, 900)
	if filed, anonymous := mergeable(t, h.addr(10)), mergeable(t, h.addr(900)); !a.warm || filed || anonymous {
		t.Errorf("armed: %v; KSM may merge the file's pages: %v, the others: %v", a.warm, filed, anonymous)
	}
}

// A page that loses its write protection without a write, as under KSM, looks written but took no fault. Memory.open
// stands for that loss.
func TestPageThatLostItsProtection(t *testing.T) {
	const merged, other = 700, 900
	prepare := func(t *testing.T) halfFiled {
		h := newHalfFiled(t, TrackerAdaptive, 1008) // under 4 MiB, so faults are not sampled
		atWork(h.tracker).(*adaptive).limits.armPage = 0
		writePages(t, h.engine, h.Memory, 5, other)
		for i := range 20 { // arms the memory, and passes the early audits
			writePages(t, h.engine, h.Memory, 5, 10+3*i)
		}
		writePages(t, h.engine, h.Memory, 7, merged)
		noError(t, h.open(PageRun{merged, merged + 1}))
		return h
	}
	t.Run("hides no other write", func(t *testing.T) {
		h := prepare(t)
		if dirty := writePages(t, h.engine, h.Memory, 9, other); dirty != 1 {
			t.Errorf("the commit has %d dirty pages, want 1; the audit says: %v", dirty, h.Audit(0, h.size))
		}
	})
	t.Run("leaves an idle memory usable", func(t *testing.T) {
		h := prepare(t)
		for range 100 {
			writePages(t, h.engine, h.Memory, 0)
		}
	})
}
