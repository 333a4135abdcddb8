package ground

import (
	"math/rand/v2"
	"runtime"
	"sync/atomic"
	"time"
)

// Goroutines that could go on in any order mostly keep one, since Go's queues do. A run of another order (Job.Order)
// searches among the orders that a busy machine could bring about: now and then, a replica's goroutine that touches the
// world waits there while others go on.

// jostling is one touch in so many; 0: none. It is drawn for each run.
var jostling atomic.Uint64

// StartJostling draws how often goroutines wait. Half of the runs have none of it: some races need the usual order.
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
