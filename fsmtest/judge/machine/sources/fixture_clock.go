package sources

import (
	"fmt"
	"runtime"
	"strconv"
	"strings"
	"time"
)

// The clock of test files must never run backwards, and must show the same times in each process. But a loop that waits
// for a server reads it more often in one process than in another, which would shift all later times.
//
// So only the first process has one clock for all reads. It lists the reads at which that clock is further on than
// the earlier reads with the same stack would explain. In the other processes each stack counts by itself, and jumps as
// the list says. A loop that makes other reads than in the first process may be out of order, but shifts no others.
// Beyond the end of the list, each process has one clock again, which such a loop does shift.

// fixtureTick separates two reads of the clock, which may serve as IDs or seeds.
const fixtureTick = 10 * time.Microsecond

// After pollingReads, a loop may be waiting for the clock on timers, so each further read adds pollingTick.
// After spinningReads it no longer does, or a busy loop would put all later times far into the future.
const (
	pollingReads, spinningReads = 10, 1000
	pollingTick                 = 10 * time.Millisecond
)

// The list must fit into an environment variable, and one loop must not fill it.
const maxJumps, maxStackJumps = 4000, 500

// fixtureClock measures the time since the start of the test files' initialization.
type fixtureClock struct {
	// latest is the latest reading.
	latest time.Duration
	stacks map[uint64]*stackClock
	// wakes has the end of each goroutine's latest sleep.
	wakes map[uint64]time.Duration
	// jumps is the list, by a hash of the stack and the number of its read. isGiven is set if it is another process's.
	jumps   map[uint32]time.Duration
	isGiven bool
	// listed counts the reads so far that are in the list.
	listed int
}

// stackClock is the part of a fixtureClock for the reads through the same lines.
type stackClock struct {
	latest       time.Duration
	reads, jumps int
}

// newFixtureClock returns a clock that follows a result of encodedJumps. With "", it is the first one.
func newFixtureClock(jumps string) *fixtureClock {
	c := &fixtureClock{stacks: map[uint64]*stackClock{}, wakes: map[uint64]time.Duration{},
		jumps: map[uint32]time.Duration{}, isGiven: jumps != ""}
	for jump := range strings.FieldsSeq(jumps) {
		read, at, _ := strings.Cut(jump, ":")
		key, _ := strconv.ParseUint(read, 16, 32) // the same binary has written both
		ns, _ := strconv.ParseInt(at, 16, 64)
		c.jumps[uint32(key)] = time.Duration(ns)
	}
	return c
}

func (c *fixtureClock) encodedJumps() string {
	var text []byte
	for key, at := range c.jumps {
		text = fmt.Appendf(text, "%x:%x ", key, int64(at))
	}
	return string(text)
}

func (c *fixtureClock) sleep(goroutine uint64, d time.Duration) {
	c.wakes[goroutine] = max(c.wakes[goroutine], c.latest) + max(d, 0)
}

// read returns the time for a read through the given frames.
func (c *fixtureClock) read(frames []runtime.Frame, goroutine uint64) time.Duration {
	var id uint64
	for _, f := range frames {
		id = mix(id, hashOf(f.Function)+uint64(f.Line))
	}
	s := c.stacks[id]
	if s == nil {
		s = &stackClock{}
		c.stacks[id] = s
	}
	s.reads++

	step := fixtureTick
	if pollingReads < s.reads && s.reads <= spinningReads {
		step += pollingTick
	}
	key := uint32(mix(id, uint64(s.reads)))
	own := s.latest + step

	now, isListed := c.jumps[key]
	switch {
	case c.listed == maxJumps || s.jumps == maxStackJumps: // the list has ended, so all processes use one clock
		now = max(c.latest+step, c.wakes[goroutine])
	case !c.isGiven:
		now = max(c.latest+step, c.wakes[goroutine])
		isListed = now != own || s.reads == 1
		if isListed {
			c.jumps[key] = now
		}
	case isListed:
	case s.reads == 1:
		now = c.latest + step
	default:
		now = own
	}

	if isListed && c.listed < maxJumps && s.jumps < maxStackJumps {
		c.listed++
		s.jumps++
	}
	c.latest = max(c.latest, now)
	s.latest = now
	return now
}
