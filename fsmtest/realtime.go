package fsmtest

import (
	"sync/atomic"
	"time"
)

// realTime advances even while virtual time is stopped. movedAt is when a cluster last made progress.
var realTime, movedAt atomic.Int64

// keepRealTime runs outside the bubble and calls look after each tick. It counts ticks, so time in which the process
// was not scheduled counts little.
func keepRealTime(look func(now time.Duration)) {
	const tick = 50 * time.Millisecond
	for range time.Tick(tick) {
		look(time.Duration(realTime.Add(int64(tick))))
	}
}

// now returns the real time for deadlines. Virtual pauses between commands do not advance it.
func (rn *runner) now() time.Time {
	if rn.pausing {
		return time.Unix(0, realTime.Load())
	}
	return time.Now()
}
