package sources

import (
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
)

const (
	// odd changes the hour, the minute, the second and each fraction, so that a rounded time differs too.
	odd = time.Hour + time.Minute + time.Second + 123456789*time.Nanosecond
	day = 24 * time.Hour

	// From busyReads reads on, a loop is taken to spin until the clock advances.
	busyReads = 10_000
	// From blockedReads reads on, a loop that has lasted for blockedTime is taken to wait on a timer between them.
	blockedReads = 4
	blockedTime  = time.Second
)

// clock is the state of one goroutine's reads of the clock through one reader.
type clock struct {
	reads int64
	// began is the real time of the first read, and sleptBefore the sum of the goroutine's sleeps until then.
	began       time.Time
	sleptBefore time.Duration
}

// elapsed counts a read of the clock, and returns how far the original clock is after Now for it.
//
// The clock stands, except that a loop which waits for it must end. So it advances for a reader that repeats. The rules
// err towards a clock that stands: one that races would make a correct machine's timeouts expire.
func (c *call) elapsed(r *reader, goroutine uint64) time.Duration {
	key := clockKey{reader: r.id, goroutine: goroutine}
	k := c.clocks[key]
	if k == nil {
		k = &clock{began: time.Now(), sleptBefore: c.slept[goroutine]}
		c.clocks[key] = k
	}
	k.reads++
	elapsed := c.slept[goroutine] - k.sleptBefore

	// A second passes in 30,000 more reads, and an hour in two million. A constructor may spin until a server is ready.
	if extra := k.reads - busyReads; extra > 0 && !c.Constructor {
		elapsed += time.Duration(extra * extra)
	}

	// Only here does real time matter. It makes originals differ if a slow call keeps its reads of the clock, but such
	// a machine is nondeterministic anyway.
	if waited := time.Since(k.began); k.reads >= blockedReads && waited > blockedTime {
		elapsed = max(elapsed, waited)
	}
	return elapsed
}

// clockOffset returns how far a read in a variant is ahead of the original.
func (c *call) clockOffset(variant int) time.Duration {
	switch variant {
	case 1:
		// This one gains with each call and each read, so that the difference between two reads changes too. A read
		// takes far less than a usual timeout.
		c.variedReads++
		return odd*time.Duration(c.Key%(1<<16)+1) + protocol.ClockTick*time.Duration(c.variedReads)
	case 2:
		return 400*day + odd
	case 3:
		return -400*day - odd
	case 4:
		return 40*365*day + 100*day + odd
	}
	return 0
}
