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
	instructionCost, atomicCost = 115, 2300 // assumed time of an ordinary and of an atomic instruction, in ps
	// counterCost is an upper bound on the picoseconds that counting adds to a lap. A loop with cheaper laps is not
	// counted, as that would slow it too much.
	counterCost = 2000

	firstBatch  = 65521 // laps from a system call to the first trap; a prime, so that the probe meets a typical lap
	maxTurns    = 64    // most preemptions of counted loops in one test
	turnAdvance = timeSlice / 2
	// countingHorizon limits counting when a timer expires within nearTimer: counting starts only if that timer also expires
	// within countsFor of virtual time. countsFor is less than the time by which mostTurns turns advance the clock.
	countingHorizon = 250 * time.Millisecond

	// Counting is given up if it takes longer than slowest * work, or if the turns of a test take turnsLimit of CPU
	// time. Both are meant to catch heavy laps, so they grow on a slow host (hostspeed.go).
	maxLapSlowdown = 4
	turnsLimit     = 2 * time.Second
)

// laps is the scheduler's state for counting the iterations (laps) of flag loops. A streak is the laps that have run
// since the last system call. A turn is a run of laps that ends in a preemption.
type laps struct {
	calls    int64         // the value of scheduler.calls during the current streak
	done     uint64        // laps of the streak up to the counter's last trap
	batch    uint32        // laps from that trap to the next one
	cost     uint64        // estimated picoseconds per lap; 0 if the counter was removed
	seen     uint32        // the lap counter's value at the watchdog's last check
	turns    int           // turns in the current test
	spent    time.Duration // CPU time of the turns that advanced the clock
	advances bool          // further turns advance the virtual clock
}

func picoseconds(n uint64) time.Duration { return time.Duration(n / 1000) }

// hitCounter handles a thread that hit an int3 instruction, and reports whether that was the trap of a lap counter.
func (s *spinDetector) hitCounter(t *thread) bool {
	cs, l := &t.proc.breakpoints.counters, &s.laps
	if len(cs.all) == 0 || syscall.PtraceGetRegs(t.id, &t.regs) != nil || !cs.contains(t.regs.Rip-1) {
		return false
	}
	c := cs.all[(t.regs.Rip-1-cs.area)/counterSize]
	t.regs.Rip, t.regsDirty, s.progress.invisibleStop = c.at, true, true
	if l.calls != s.progress.calls {
		l.calls, l.done, l.batch = s.progress.calls, 0, firstBatch
	}
	l.done, l.batch, l.cost = l.done+uint64(l.batch), firstBatch, 0
	s.clock.setLaps(l.batch)
	near, due := s.workLimit()
	if c.traps++; due == 0 {
		c.remove(t)
		return true
	}
	if c.traps&(c.traps-1) == 0 && !s.probeLaps(t, c) { // probes are costly, so they back off
		return true
	}
	work := picoseconds(l.done * c.cost)
	switch {
	case c.cost < counterCost:
		c.remove(t)
	case work < due: // batches grow, so that the watchdog has its turn between traps
		l.batch, l.cost = uint32(min(uint64(due-work)*1000/c.cost+1, 8*l.done, math.MaxUint32)), c.cost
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
func (s *spinDetector) workLimit() (near bool, due time.Duration) {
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
	case l.advances || !near && l.turns > 0:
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
		if changes, ok = s.stepper.lapChangesMemory(t, len(code)); !changes {
			c.cost = 0
			return ok
		}
		code = append(code, c.at)
	}
	// A thread that is left inside the counting code would overwrite the lap count that is set next.
	if !ok || !s.stepper.stepN(t, 0) {
		return false
	}
	if cost := t.proc.lapCost(code); c.cost == 0 || cost != 0 && cost < c.cost {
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
			laps, plain, atomic = append(laps, max(plain, atomic)), 0, 0
		}
		switch {
		case p.breakpoints.counters.contains(at):
		case p.instructionAt(at).atomic():
			atomic += atomicCost
		default:
			plain += instructionCost
		}
	}
	switch {
	case len(laps) > 0:
		return slices.Min(laps)
	case len(code) > loopSteps:
		return max(plain, atomic)
	}
	return 0
}

// endTurn preempts a goroutine whose flag loop has run for the amount of work that workDue allows, which is one turn.
// near says whether a timer expires soon. Once near has been true, each later turn advances the virtual clock by
// turnTakes. Earlier turns do not: with no timer near, the loop is expected to end by itself, or when a runnable
// goroutine sets the flag.
func (s *spinDetector) endTurn(t *thread, near bool) {
	l := &s.laps
	if l.advances {
		s.clock.advance(uint64(turnAdvance - time.Millisecond)) // turnOver adds the rest
		if s.thread == t && s.firstStopCPU != 0 {
			l.spent += t.cpuTime() - s.firstStopCPU
		}
	}
	l.done, l.turns, l.advances = 0, l.turns+1, l.advances || near
	if l.advances && l.turns >= maxTurns || exceeds(l.spent, turnsLimit) {
		s.warnings.add(warnComputed)
		s.inexact = true
	}
	s.reset()
	s.preemptions, s.progress.invisibleStop = 0, false
	s.preempt(t)
}

// discountLaps returns computed, a thread's CPU time, minus the estimated overhead of counting loop iterations (laps).
// awaited reports whether the laps are running fast enough for the watchdog to wait for the counter's trap instead of
// preempting the thread itself.
func (s *spinDetector) discountLaps(computed time.Duration) (own time.Duration, awaited bool) {
	l := &s.laps
	if l.calls != s.progress.calls || l.cost == 0 || s.inexact {
		return computed, false
	}
	done := l.done + uint64(l.batch-s.clock.laps())
	return computed - picoseconds(done*counterCost), !exceeds(computed, maxLapSlowdown*picoseconds(done*l.cost))
}
