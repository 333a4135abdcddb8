//go:build cgo

package memstore

import (
	"runtime"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lockstep-raft/lockstep/internal/dev/facility"
)

// TestFaultsTellLines runs messages that dirty several hundred pages, too many to check one by one. Faults are sampled
// only while the written cache lines differ from those that comparisons check first.
func TestFaultsTellLines(t *testing.T) {
	const pages, line = 2048, 5
	_, e, m := copyInTest(t, CopyInConfig{PerWrite: -1}, pages)
	tracker := atWork(m.tracker).(*adaptive)
	tracker.limits.prefault.unit = pages // too large, so no chunk is opened during a message
	write := func(x byte, first int) (recorded bool) {
		t.Helper()
		if err := m.Begin(); err != nil {
			t.Fatal(err)
		}
		recorded = tracker.sampler != nil
		for p := first; p < first+200; p++ {
			e.mem[p*PageSize+line*lineSize] = x
		}
		c, err := m.Commit(e.pages())
		if err != nil {
			t.Fatal(err)
		}
		if len(c.Changed) != 200 {
			t.Fatalf("%d pages changed, want 200", len(c.Changed))
		}
		return recorded
	}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	needSampler(t)
	write(1, 0)   // cold
	write(2, 200) // searched
	if tracker.few(200) {
		t.Fatal("200 pages of this memory are few")
	}
	for n := 2; n < 6; n++ {
		if !write(3, 200*n) {
			t.Errorf("message %d: the faults were not recorded, and every page was searched", n)
		}
	}
	for n, want := range []bool{true, false, false, false} { // pages that the messages before wrote, each set once
		if got := write(4, 200*(n+1)); got != want {
			t.Errorf("message %d over pages whose lines are known: faults recorded: %v, want %v", n, got, want)
		}
	}
}

// TestColdPagesWithoutFaults makes a cold memory's pages private between messages, as reads do on some kernels and huge
// page collapse does on all. The guest then writes to them without a fault.
func TestColdPagesWithoutFaults(t *testing.T) {
	skipUnavailable(t, TrackerAdaptive)
	const size = 4 * WasmPageSize
	e, err := newEngine(size, size)
	if err != nil {
		t.Fatal(err)
	}
	defer e.close()
	m, err := Attach(MemoryConfig{Store: openStore(t), Tracker: TrackerAdaptive, Base: addrOf(e.mem), Reserved: size, Size: size})
	if err != nil {
		t.Fatal(err)
	}
	defer m.Detach()
	tracker := atWork(m.tracker).(*adaptive)
	tracker.limits.armPage, tracker.audits = time.Hour, 100
	for n := range 6 {
		if err := m.Begin(); err != nil {
			t.Fatal(err)
		}
		e.mem[n*PageSize] = 1
		c, err := m.Commit(e.pages())
		if err != nil {
			t.Fatal(err)
		}
		if !slices.Equal(c.Changed, []PageIndex{PageIndex(n)}) {
			t.Errorf("message %d: changed %v, want %d", n, c.Changed, n)
		}
		if err := madviseRaw(m.addr(uint32(n+1)), PageSize, unix.MADV_POPULATE_WRITE); err != nil {
			facility.Skip(t, err, facility.Populate)
		}
	}
}

// TestHotPages counts the messages that fault under patterns in which no two consecutive messages write the same pages,
// or in which the written page moves on.
func TestHotPages(t *testing.T) {
	const warmUp, messages = 64, 128
	for _, c := range []struct {
		name   string
		page   func(n int) int
		faults int
	}{
		{"twenty pages in turn", func(n int) int { return 5 * (n % 20) }, 0},
		{"bump allocator", func(n int) int { return n / 4 }, messages / 4},
		{"new pages", func(n int) int { return 5 * n }, messages},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, e, m := copyInTest(t, CopyInConfig{PerWrite: -1}, 1024)
			tracker := atWork(m.tracker).(*adaptive)
			faults := 0
			for n := range warmUp + messages {
				if n >= warmUp && !tracker.isOpen(uint32(c.page(n))) {
					faults++
				}
				if got := writePages(t, e, m, byte(n+1), c.page(n)); got != 1 {
					t.Fatalf("message %d: %d dirty pages, want 1", n, got)
				}
				if len(tracker.hot) > 20 {
					t.Fatalf("message %d: %d hot pages", n, len(tracker.hot))
				}
			}
			if faults != c.faults {
				t.Errorf("%d messages wrote a protected page, want %d", faults, c.faults)
			}
			for range 3*tracker.limits.hotGap + uint32(tracker.limits.hotSweep) {
				writePages(t, e, m, 0)
			}
			if len(tracker.hot) > 0 {
				t.Errorf("%d pages stay hot without writes", len(tracker.hot))
			}
			if got := writePages(t, e, m, 255, c.page(warmUp+messages-1)); got != 1 {
				t.Errorf("%d dirty pages after cooling, want 1", got)
			}
		})
	}
}

// A query may write a page and leave it as it was. That page must not take a fault every few queries.
func TestSilentPagesOfQueriesStayHot(t *testing.T) {
	_, e, m := copyInTest(t, CopyInConfig{PerWrite: -1}, 1024)
	m.query = true
	tracker := atWork(m.tracker).(*adaptive)
	const changing, silent = 3, 700
	query := func(pages ...int) (faults int) {
		if err := m.Begin(); err != nil {
			t.Fatal(err)
		}
		for _, p := range pages {
			if tracker.warm && !tracker.isOpen(uint32(p)) {
				faults++
			}
			e.mem[p*PageSize] = 1
		}
		e.mem[changing*PageSize] = 1
		for _, p := range pages {
			e.mem[p*PageSize] = 0
		}
		if err := m.Rollback(e.pages()); err != nil {
			t.Fatal(err)
		}
		return faults
	}

	for range 10 {
		query(silent)
	}
	faults := 0
	for range 4 * silentIdle {
		faults += query(silent)
	}
	if faults > 8 {
		t.Errorf("the page has taken %d faults, want at most two after each of its four rests", faults)
	}

	for range silentIdle + tracker.limits.hotSweep {
		query()
	}
	if tracker.isOpen(silent) {
		t.Error("the page stays hot without writes")
	}
}
