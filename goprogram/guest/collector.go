package guest

import (
	"fmt"
	"runtime"
	"runtime/debug"
)

// Go's collector assumes a running clock, and memory without end. A replica has neither, and a message that runs out of
// fuel or memory is undone together with the collector's progress. So no message may depend on a whole cycle:
//
//   - The collector's background worker would run until the cycle ends, since its time slice never does. It is held
//     back, and allocations do the marking in proportion to their size.
//   - A memory limit keeps garbage from filling the address space.
//   - Once the live data is near that limit, updates that allocate much are refused. Others still run, so a program can
//     delete, and they pay for the cycles that notice it.

const (
	mebibyte = 1 << 20
	// softLimit is the collector's memory limit. The rest of the 4 GiB is for fragmentation, and for a full heap.
	softLimit = 3584 * mebibyte
	// fullHeap is the size of the live data above which the heap is full.
	fullHeap = 3328 * mebibyte
	// crowdedMemory is the memory in use above which the heap is full, whatever the last cycle found.
	crowdedMemory = 3840 * mebibyte
	// minRunway is the garbage that a cycle may take at least. With none, one allocation would pay for the whole cycle.
	minRunway = 320 * mebibyte
	// smallHeap is a size for which a whole cycle fits into any message.
	smallHeap = 6 * mebibyte
)

// pacer is the beginning of the runtime's gcControllerState.
type pacer struct {
	_                         [9]uint64
	gcPercentHeapGoal         uint64 // heapLive at the end of the next cycle, unless the memory limit is lower
	_                         [3]uint64
	heapLive                  uint64 // the data that the last cycle marked, and all that was allocated since
	heapScan                  uint64 // the part of heapLive that may hold pointers
	_                         [4]uint64
	heapMarked                uint64
	_                         [3]uint64
	bgScanCredit              int64 // the marking that allocations need not do
	_                         [9]uint64
	fractionalUtilizationGoal float64
	_, _, heapFree            uint64
	totalAlloc, totalFree     uint64
	mappedReady               uint64
}

// agreesWithMemStats reports whether the last counters have the values that the runtime's API reports. A field that was
// added or removed before them would move them. Earlier fields that have only changed places go unnoticed.
func (p *pacer) agreesWithMemStats() bool {
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return p.totalAlloc == stats.TotalAlloc && p.mappedReady == stats.Sys-stats.HeapReleased
}

// memoryLimit is the limit that this package has set, or 0.
var memoryLimit int64

// limitMemory sets the collector's limit, unless the program has set one.
func limitMemory() {
	if debug.SetMemoryLimit(-1) > softLimit {
		memoryLimit = softLimit
		debug.SetMemoryLimit(memoryLimit)
	}
}

// holdBackWorker keeps the background worker from running in this cycle, unless all goroutines are blocked.
func holdBackWorker() {
	if internals != nil && internals.marking() {
		internals.pacer().fractionalUtilizationGoal = 0
	}
}

// postponeCollector lets a query allocate for a while without marking. Its rollback undoes that work, so each query
// would repeat it. The memory limit still applies.
func postponeCollector() {
	if internals == nil {
		return
	}
	p := internals.pacer()

	// A small heap is marked in less time than the pages for much garbage take to fault in.
	const leastGarbage, mostGarbage = 32 * mebibyte, 256 * mebibyte
	garbage := min(max(2*p.heapLive, leastGarbage), mostGarbage)
	p.gcPercentHeapGoal = max(p.gcPercentHeapGoal, p.heapLive+garbage)

	// A cycle that gets no work raises its pace as the goal nears. So the credit for all of its work lasts for about two
	// thirds of the way, and the cycle still ends in time.
	if internals.marking() {
		p.bgScanCredit += int64(p.heapScan)
	}
}

// heapSizes is what an update needs to know of the heap before it runs.
type heapSizes struct {
	allocated uint64 // in total
	full      bool
}

func measureHeap() heapSizes {
	if internals == nil {
		return heapSizes{}
	}
	p := internals.pacer()
	return heapSizes{allocated: p.totalAlloc, full: p.heapMarked > fullHeap || p.isCrowded()}
}

func (p *pacer) isCrowded() bool { return p.mappedReady-p.heapFree > crowdedMemory }

// paceCollector ends an update that began with the given sizes.
func paceCollector(before heapSizes) {
	if internals == nil || internals.pacer().heapLive < smallHeap {
		return
	}
	p := internals.pacer()

	// The allowance shrinks with the room that is left, so that small updates cannot use it all up soon. The update
	// whose cycle finds the heap full is not refused: that would undo the finding, which deletions must correct.
	// Garbage counts too, since only a cycle can tell it from data. So an update that keeps nothing may be refused.
	now := measureHeap()
	allowance := max(64<<10, (softLimit-min(p.heapMarked, softLimit))/1024)
	if (before.full || p.isCrowded()) && now.allocated-before.allocated > allowance {
		trap(fmt.Sprintf("out of memory: the program has over %d MiB of data. Until it has deleted some, an update "+
			"may allocate only %d KiB", fullHeap/mebibyte, allowance>>10))
	}

	// The runtime subtracts its own tables, the gaps between objects, and 3% from the limit.
	goal := 2 * p.heapMarked
	if memoryLimit > 0 {
		overhead := p.mappedReady - p.heapFree - (p.totalAlloc - p.totalFree)
		if limit := int64(max(softLimit, p.heapMarked+overhead+minRunway)); limit != memoryLimit {
			memoryLimit = limit
			debug.SetMemoryLimit(limit)
		}
		goal = min(goal, (uint64(memoryLimit)-overhead)/100*97)
	}

	// The runtime would start the cycle within a later message, after 70% to 100% of the way to the goal. A late start
	// concentrates the work, and the worker cannot be held back in the message that starts it.
	runway := goal - min(goal, p.heapMarked)
	start := p.heapMarked + runway/2
	if runway < p.heapMarked { // the limit has shortened it
		start = p.heapMarked + runway/4
	}
	isDue := p.heapLive > start
	if !internals.marking() && (isDue || now.full) {
		internals.startCycle()
	}

	markAhead(before, now, goal-min(goal, start))

	// The runtime lets a cycle overshoot its goal by a tenth or more, for which a large heap has no room. And the
	// next cycle, which may find deleted data, has to wait for this one.
	if now.full || p.heapLive > fullHeap {
		helpCollector()
	}
}

// markAhead marks in proportion to an update's allocations, so that a cycle ends within runway bytes even if all data
// is live. The runtime expects only the last cycle's work, and plans to end it at the goal. In a heap that has grown,
// its pace there is a ratio of two numbers near zero: the cycle stalls, or one message pays for all the rest.
//
// It errs towards marking more than is needed. Its bound on fuel, like that of helpCollector, assumes the default
// limit: under a much lower one, marking may use up an update's fuel.
func markAhead(before, now heapSizes, runway uint64) {
	const (
		portion = 64 << 10      // the bytes that one assist scans
		fuel    = 2_000_000_000 // half of an update's default
	)
	step := max(1, portion*runway/max(1, internals.pacer().heapScan))
	for range now.allocated/step - before.allocated/step {
		if !internals.marking() || performanceCounter(0) > fuel {
			return
		}
		internals.assist()
	}
}

// helpCollector advances the cycle until the update has used a quarter of its default fuel.
func helpCollector() {
	const fuel = 1_000_000_000
	for internals.marking() && performanceCounter(0) < fuel {
		internals.assist()
	}
}

// collectIfDue runs the collection that loading has put off. Otherwise every query would start it, until an update
// comes. Half of the goal errs towards a needless collection, which costs only the upgrade's fuel.
func collectIfDue() {
	var stats runtime.MemStats
	if runtime.ReadMemStats(&stats); stats.HeapAlloc >= stats.NextGC/2 {
		runtime.GC()
	}
}
