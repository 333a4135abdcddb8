//go:build linux

package guest

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"testing"
)

// setHeap sets the data that the last cycle has marked, and the garbage since then, in MiB.
func (f *fakeRuntime) setHeap(marked, garbage uint64) {
	f.counters = pacer{heapMarked: marked * mebibyte, heapScan: marked * mebibyte}
	f.allocate((marked + garbage) * mebibyte)
}

func (f *fakeRuntime) allocate(bytes uint64) {
	f.counters.heapLive += bytes
	f.counters.totalAlloc += bytes
	f.counters.mappedReady += bytes
}

// allocating returns a replica whose only update allocates the bytes in its argument.
func allocating(t *testing.T) *replica {
	r := newReplica(t)
	r.install(method(r.runtime.allocate, ""))
	return r
}

func (r *replica) allocate(bytes uint64) string { return r.update(0, fmt.Sprintf("(%d)", bytes)) }

func TestUpdateStartsACycleEarly(t *testing.T) {
	for _, c := range []struct {
		name            string
		marked, garbage uint64
		work, want      int
	}{
		{name: "small heap", marked: 1, garbage: 4},
		{name: "before half of the runway", marked: 100, garbage: 49},
		{name: "after half of the runway", marked: 100, garbage: 51, want: 1},
		{name: "during a cycle", marked: 100, garbage: 51, work: longCycle},
		// The limit leaves a runway of 1076 MiB.
		{name: "before a quarter of a short runway", marked: 2400, garbage: 260},
		{name: "after a quarter of a short runway", marked: 2400, garbage: 280, want: 1},
		{name: "full heap", marked: 3400, want: 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := allocating(t)
			r.runtime.setHeap(c.marked, c.garbage)
			r.runtime.work = c.work
			r.runtime.assistFuel = 100e6

			r.expect(r.allocate(0), "()")
			if r.runtime.cycles != c.want {
				t.Errorf("%d cycles have started, want %d", r.runtime.cycles, c.want)
			}
		})
	}
}

func TestUpdateMarksItsShare(t *testing.T) {
	for _, c := range []struct {
		name              string
		marked, allocated uint64
		assistFuel        uint64
		work, want        int
	}{
		// 100 MiB must be scanned within 50 MiB of allocations, and an assist scans 64 KiB.
		{name: "no allocation", marked: 100, work: longCycle},
		{name: "in proportion", marked: 100, allocated: mebibyte, work: longCycle, want: 32},
		{name: "until the cycle ends", marked: 100, allocated: mebibyte, work: 3, want: 3},
		{name: "until half of the fuel", marked: 100, allocated: mebibyte, assistFuel: 300e6, work: longCycle, want: 7},
		{name: "full heap, until a quarter of the fuel", marked: 3400, assistFuel: 300e6, work: longCycle, want: 4},
		{name: "full heap, until the cycle ends", marked: 3400, work: 3, want: 3},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := allocating(t)
			r.runtime.setHeap(c.marked, 0)
			r.runtime.work = c.work
			r.runtime.assistFuel = c.assistFuel

			r.expect(r.allocate(c.allocated), "()")
			if r.runtime.assists != c.want {
				t.Errorf("%d assists, want %d", r.runtime.assists, c.want)
			}
		})
	}
}

func TestFullHeapRefusesLargeUpdates(t *testing.T) {
	const refusal = "trap: out of memory: the program has over 3328 MiB of data. …may allocate only "
	for _, c := range []struct {
		name               string
		marked, gaps, free uint64 // in MiB
		allocated          uint64
		want               string
	}{
		{name: "not full", marked: 3328, allocated: 100 * mebibyte, want: "()"},
		{name: "the allowance", marked: 3400, allocated: 184 << 10, want: "()"},
		{name: "beyond the allowance", marked: 3400, allocated: 184<<10 + 1, want: refusal + "184 KiB"},
		{name: "beyond the limit", marked: 3600, allocated: 64<<10 + 1, want: refusal + "64 KiB"},
		{name: "crowded", marked: 3000, gaps: 900, allocated: mebibyte, want: refusal + "584 KiB"},
		{name: "crowded by this update", marked: 3000, allocated: 900 * mebibyte, want: refusal + "584 KiB"},
		{name: "mapped but free", marked: 3000, free: 900, allocated: mebibyte, want: "()"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := allocating(t)
			r.runtime.setHeap(c.marked, 0)
			r.runtime.counters.mappedReady += (c.gaps + c.free) * mebibyte
			r.runtime.counters.heapFree = c.free * mebibyte
			r.runtime.assistFuel = 100e6

			r.expect(r.allocate(c.allocated), c.want)
		})
	}
}

// A trap would undo the cycle, so every later update would repeat it.
func TestUpdateThatFindsTheHeapFullIsNotRefused(t *testing.T) {
	r := newReplica(t)
	r.install(method(func() { r.runtime.setHeap(3400, 0) }, ""))
	r.runtime.setHeap(3000, 0)
	r.runtime.assistFuel = 100e6

	r.expect(r.update(0, ""), "()")
}

func TestMemoryLimit(t *testing.T) {
	for _, c := range []struct {
		name   string
		own    int64 // the program's limit, in MiB
		marked uint64
		want   int64
	}{
		{name: "small heap", want: 3584},
		{name: "large heap", marked: 3000, want: 3584},
		{name: "runway beyond the limit", marked: 3400, want: 3720},
		{name: "the program's own", own: 3500, marked: 3400, want: 3500},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := newReplica(t)
			if c.own > 0 {
				debug.SetMemoryLimit(c.own * mebibyte)
			}
			r.install(method(func() {}, ""))
			r.runtime.setHeap(c.marked, 0)
			r.runtime.assistFuel = 100e6

			r.expect(r.update(0, ""), "()")
			if got := debug.SetMemoryLimit(-1) / mebibyte; got != c.want {
				t.Errorf("the limit is %d MiB, want %d", got, c.want)
			}
		})
	}
}

func TestWorkerIsHeldBackDuringACycle(t *testing.T) {
	r := newReplica(t)
	r.install(method(func() bool { return r.runtime.counters.fractionalUtilizationGoal == 0 }, "bool"))
	r.runtime.counters.fractionalUtilizationGoal = 0.25
	r.expect(r.query(0, ""), "(false)")

	r.runtime.startCycle()
	r.expect(r.query(0, ""), "(true)")
}

func TestPacerIsComparedWithMemStats(t *testing.T) {
	// The runtime may allocate between the two readings, so one agreement in many attempts is enough.
	agrees := func(allocError, mappedError uint64) bool {
		for range 100 {
			var stats runtime.MemStats
			runtime.ReadMemStats(&stats)
			p := pacer{totalAlloc: stats.TotalAlloc - allocError,
				mappedReady: stats.Sys - stats.HeapReleased - mappedError}
			if p.agreesWithMemStats() {
				return true
			}
		}
		return false
	}
	if !agrees(0, 0) || agrees(1, 0) || agrees(0, 1) {
		t.Error("want agreement only if both counters are right")
	}
}
