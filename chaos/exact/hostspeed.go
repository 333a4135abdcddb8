//go:build linux && amd64

package exact

import (
	"runtime"
	"sync"
	"syscall"
	"time"
)

const (
	// referenceLap is the CPU time of a lap of timeLap's loop on a fast processor.
	referenceLap = 12 * time.Nanosecond
	// maxHostSlowdown bounds the effect of a wrong measurement, as in a tracer that is built with the race detector.
	maxHostSlowdown = 5
)

// hostSlowdown returns how many times longer a typical flag loop (laps.go) takes on this host than on a fast one. It
// scales only the limits that end in a warning, so a run without warnings does not depend on it.
var hostSlowdown = sync.OnceValue(func() float64 {
	return min(max(float64(timeLap())/float64(referenceLap), 1), maxHostSlowdown)
})

// timeLap returns the CPU time of one lap of a loop that updates a map under a lock.
func timeLap() time.Duration {
	// The kernel adds to a running thread's CPU time only at a tick, so the loop must last for several.
	const laps = 3_000_000

	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	self := &thread{id: syscall.Gettid(), proc: &process{id: syscall.Getpid()}}

	var mu sync.Mutex
	counts := map[int]int{}
	before := self.cpuTime()
	for i := range laps {
		mu.Lock()
		counts[i%100]++
		mu.Unlock()
	}
	return (self.cpuTime() - before) / laps
}

// exceeds reports whether spent, a CPU time on this host, has reached a limit that is meant for a fast one. Most runs
// stay below the plain limit, and never pay for the measurement.
func exceeds(spent, limit time.Duration) bool {
	return spent >= limit && float64(spent) >= float64(limit)*hostSlowdown()
}
