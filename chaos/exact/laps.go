//go:build linux && amd64

package exact

import (
	"math"
	"slices"
	"syscall"
	"time"
)

// A flag loop is a loop that runs until another goroutine sets a flag, and a lap is one iteration. Such a loop may
// change its state in every lap. The watchdog would stop it in a lap that depends on the host's speed, and there may be
// no performance counter to find that lap again. So its laps are counted (counters.go) and converted to "work": the
// time that a fast processor would need for them.
//
// Work then takes the place of CPU time in the watchdog's rules (spin.go). The first second of work does not advance
// the virtual clock. After that, the clock advances by half of the work. It must never advance faster, because the loop
// may be computing a result that its test awaits with a timeout. Where this pace is too slow, the counter is removed
// and the watchdog takes over.
//
// Real time decides only when to give up counting, and that raises a warning.

const (
	// instructionCost is the assumed time of an ordinary instruction, in picoseconds.
	instructionCost = 115
	// atomicCost is the assumed time of an atomic instruction, in picoseconds.
	atomicCost = 2300
	// counterCost is an upper bound on the picoseconds that counting adds to a lap. A loop with cheaper laps is not
	// counted, as that would slow it too much.
	counterCost = 2000

	// firstBatch is the number of laps from a system call to the first trap. It is a prime, so that probeLaps meets a
	// typical lap.
	firstBatch = 65521
	// maxTurns limits the preemptions of counted loops in one test.
	maxTurns = 64
	// turnAdvance is the virtual time by which a turn advances the clock, once turns do so.
	turnAdvance = timeSlice / 2
	// countingHorizon limits counting when a timer expires within nearTimer: counting starts only if that timer also
	// expires within countingHorizon of virtual time. It is less than the time by which maxTurns turns advance the
	// clock.
	countingHorizon = 250 * time.Millisecond

	// maxLapSlowdown is the ratio of CPU time to work at which counting is given up. It is meant to catch heavy laps,
	// so it grows on a slow host (hostspeed.go).
	maxLapSlowdown = 4
	// turnsLimit is the CPU time of a test's turns at which counting is given up. It grows in the same way.
	turnsLimit = 2 * time.Second
)

// laps is the scheduler's state for counting the iterations (laps) of flag loops. A streak is the laps that have run
// since the last system call. A turn is a run of laps that ends in a preemption.
type laps struct {
	// calls is the value of progress.calls during the current streak.
	calls int64
	// done is the number of laps of the streak, or of its current turn, up to the counter's last trap.
	done uint64
	// batch is the number of laps from that trap to the next one.
	batch uint32
	// cost is the estimated time of a lap, in picoseconds. It is 0 if the counter was removed.
	cost uint64
	// seen is the lap counter's value at the watchdog's last check.
	seen uint32
	// turns counts the turns in the current test.
	turns int
	// spent is the CPU time of the test's turns that advanced the clock.
	spent time.Duration
	// advances is set once further turns advance the virtual clock.
	advances bool
}

func picoseconds(n uint64) time.Duration { return time.Duration(n / 1000) }

// hitCounter handles a thread that hit an int3 instruction, and reports whether that was the trap of a lap counter.
func (s *spinDetector) hitCounter(t *thread) bool {
	cs, l := &t.proc.breakpoints.counters, &s.laps
	if len(cs.all) == 0 || syscall.PtraceGetRegs(t.id, &t.regs) != nil || !cs.contains(t.regs.Rip-1) {
		return false
	}

	// The thread goes back to the loop's jump to the counter, where Go can trace its stack.
	c := cs.all[(t.regs.Rip-1-cs.area)/counterSize]
	t.regs.Rip = c.at
	t.regsDirty = true
	s.progress.invisibleStop = true

	// A system call since the last trap has begun a new streak.
	if l.calls != s.progress.calls {
		l.calls = s.progress.calls
		l.done = 0
		l.batch = firstBatch
	}
	l.done += uint64(l.batch)
	l.batch = firstBatch
	l.cost = 0
	s.clock.setLaps(l.batch)

	near, limit := s.workLimit()
	c.traps++
	if limit == 0 {
		c.remove(t)
		return true
	}
	if c.traps&(c.traps-1) == 0 && !s.probeLaps(t, c) { // probes are costly, so only traps 1, 2, 4, 8, ... make one
		return true
	}

	work := picoseconds(l.done * c.cost)
	switch {
	case c.cost < counterCost:
		c.remove(t)
	case work < limit: // batches grow, so that the watchdog has its turn between traps
		l.batch = uint32(min(uint64(limit-work)*1000/c.cost+1, 8*l.done, math.MaxUint32))
		l.cost = c.cost
		s.clock.setLaps(l.batch)
	case t.regs.Rip == c.at:
		s.endTurn(t, near)
	default: // the probe has moved the thread, perhaps to where it cannot be preempted
		l.batch = 1
		s.clock.setLaps(l.batch)
	}
	return true
}

// workLimit returns the amount of work (estimated CPU time) after which a flag loop that makes no system call is
// preempted, or 0 if the loop is left to the watchdog. near reports whether a timer expires within nearTimer.
func (s *spinDetector) workLimit() (near bool, limit time.Duration) {
	l, now, next := &s.laps, s.clock.now(), uint64(never)
	for _, p := range s.procs.all {
		next = min(next, p.nextTimer())
	}
	if first := s.queue.earliest(); first != nil {
		next = min(next, first.deadline)
	}
	near = next < now+uint64(nearTimer)

	switch {
	case s.inexact || l.turns >= maxTurns:
		return near, 0
	case l.advances || (!near && l.turns > 0):
		return near, timeSlice
	case near && next > now+uint64(countingHorizon):
		return near, 0
	}
	return near, timerTimeout
}

// probeLaps single-steps a few laps of c's loop to estimate the time of one, and lowers c.cost to that estimate. If the
// loop changes no state, c.cost becomes 0, so that the counter is removed: the watchdog preempts such a loop
// deterministically, and much sooner. probeLaps returns false if another event interrupted the stepping.
func (s *spinDetector) probeLaps(t *thread, c *counter) bool {
	_ = syscall.PtraceSetRegs(t.id, &t.regs)
	code, _, repeats, ok := s.stepper.recordLoop(t)
	if repeats {
		var changes bool
		changes, ok = s.stepper.lapChangesMemory(t, len(code))
		if !changes {
			c.cost = 0
			return ok
		}
		code = append(code, c.at)
	}

	// A thread that is left inside the counting code would overwrite the lap count that is set next.
	if !ok || !s.stepper.stepN(t, 0) {
		return false
	}
	if cost := t.proc.lapCost(code); c.cost == 0 || (cost != 0 && cost < c.cost) {
		c.cost = cost
	}
	return true
}

// lapCost estimates the time of the cheapest lap (loop iteration) in code, in picoseconds. code lists the addresses of
// single-stepped instructions, from the start of a lap. The result is 0 if code is too short for an estimate. A lap
// costs the total of its atomic instructions or the total of its other instructions, whichever is greater, because a
// processor overlaps the two kinds.
func (p *process) lapCost(code []uint64) uint64 {
	var laps []uint64
	var plain, atomic uint64
	for i, at := range code {
		if i > 0 && at == code[0] {
			laps = append(laps, max(plain, atomic))
			plain = 0
			atomic = 0
		}

		switch {
		case p.breakpoints.counters.contains(at): // the counting code is no part of the work
		case p.instructionAt(at).atomic():
			atomic += atomicCost
		default:
			plain += instructionCost
		}
	}

	// Without a whole lap, a recording of full length is a lower bound.
	switch {
	case len(laps) > 0:
		return slices.Min(laps)
	case len(code) > loopSteps:
		return max(plain, atomic)
	}
	return 0
}

// endTurn preempts a goroutine whose flag loop has run for the amount of work that workLimit allows, which is one turn.
// near says whether a timer expires soon. Once near has been true, each later turn advances the virtual clock by
// turnAdvance. Earlier turns do not: with no timer near, the loop is expected to end by itself, or when a runnable
// goroutine sets the flag.
func (s *spinDetector) endTurn(t *thread, near bool) {
	l := &s.laps
	if l.advances {
		s.clock.advance(uint64(turnAdvance - time.Millisecond)) // preempt adds the rest
		if s.thread == t && s.firstStopCPU != 0 {
			l.spent += t.cpuTime() - s.firstStopCPU
		}
	}

	l.done = 0
	l.turns++
	l.advances = l.advances || near
	if (l.advances && l.turns >= maxTurns) || exceeds(l.spent, turnsLimit) {
		s.warnings.add(warnComputed)
		s.inexact = true
	}

	s.reset()
	s.preemptions = 0
	s.progress.invisibleStop = false
	s.preempt(t)
}

// discountLaps returns computed, a thread's CPU time, minus the estimated overhead of counting loop iterations (laps).
// awaitTrap reports whether the laps are running fast enough for the watchdog to wait for the counter's trap instead of
// preempting the thread itself.
func (s *spinDetector) discountLaps(computed time.Duration) (own time.Duration, awaitTrap bool) {
	l := &s.laps
	if l.calls != s.progress.calls || l.cost == 0 || s.inexact {
		return computed, false
	}
	done := l.done + uint64(l.batch-s.clock.laps())
	return computed - picoseconds(done*counterCost), !exceeds(computed, maxLapSlowdown*picoseconds(done*l.cost))
}
