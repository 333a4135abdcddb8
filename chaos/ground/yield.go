package ground

import (
	"math/rand/v2"
	"runtime"
	"sync/atomic"
	"time"
)

// Go's run queues tend to schedule runnable goroutines in the same order. A run with a non-zero Job.Order explores
// other orders that a busy machine could produce: a replica's goroutine occasionally waits at an I/O operation while
// others proceed.

// jostling is n if one in n operations yields to other goroutines, or 0 if none does. It is chosen per run.
var jostling atomic.Uint64

// StartJostling randomly chooses how often goroutines are delayed. Half of the runs have no delays, since some races
// need the usual order.
func StartJostling() {
	const rarest = 6 // doublings
	if rand.IntN(2) == 0 {
		jostling.Store(2 << rand.IntN(rarest))
	}
}

// jostle randomly yields to other goroutines: the runnable ones, or all that become runnable within a short time. The
// caller must hold no locks.
func jostle() {
	const longest = 12 // doublings of a microsecond
	if often := jostling.Load(); often == 0 || rand.Uint64N(often) != 0 {
		return
	}
	if rand.IntN(2) == 0 {
		runtime.Gosched()
		return
	}
	time.Sleep(time.Microsecond << rand.IntN(longest))
}
