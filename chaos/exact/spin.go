//go:build linux && amd64

package exact

import (
	"cmp"
	"slices"
	"sync/atomic"
	"syscall"
	"time"
)

// A goroutine may compute for a long time, or spin while it waits for another. So the watchdog stops a thread that
// makes no system call, and the scheduler single-steps it for a while. A spin loop returns to the same state, and is
// preempted at the same instruction in every run. Any other thread is preempted after a timeout. That depends on the
// host's speed, so it raises a warning. So does a loop whose registers repeat while it counts in memory, which has
// a shorter timeout. Loops that work until a flag is set are preempted by their number of laps instead: see laps.go.

const (
	// spinTimeout is the CPU time after which a thread that makes no system call is preempted.
	spinTimeout = 5 * time.Second
	// timerTimeout replaces spinTimeout while a timer of the program is due within nearTimer.
	timerTimeout = time.Second
	// countTimeout is the timeout of a loop that counts in memory. It may end by itself, as one that drains a channel.
	countTimeout = 250 * time.Millisecond
	// nearTimer is the virtual time within which a timer counts as near.
	nearTimer = 10 * time.Second
	// loopSteps is the length of the longest spin loop that is detected, in instructions.
	loopSteps = 400
)

const warnComputed = "a goroutine computed for long while others may have waited for it"

// spinDetector preempts goroutines that spin or compute without making a system call.
type spinDetector struct {
	mode     *mode
	clock    *clock
	procs    *processTable
	progress *progress
	journal  *journal
	warnings *warnings
	queue    *runQueue
	sysmon   *sysmonDriver
	stepper  *stepper

	// thread is the thread that the watchdog last stopped in a computation.
	thread *thread
	// firstStopCPU is that thread's CPU time at the watchdog's first stop in the computation, or 0.
	firstStopCPU time.Duration
	// inexact is set once a thread has timed out. The run is then no longer exact, and later timeouts are short.
	inexact bool
	// loop is the fingerprint of the last spin loop found.
	loop uint64
	// preemptions counts the preemptions of that loop.
	preemptions int
	// reader is a thread that reads the clock but makes no other system call, or nil.
	reader *thread
	// readerStartCPU is the reader's CPU time when it became the reader.
	readerStartCPU time.Duration
	// readerLastCPU is the reader's CPU time at the last check.
	readerLastCPU time.Duration
	// checks counts the checks for a spin loop since one was last found. Checks are costly, so the watchdog makes them
	// less often as this grows.
	checks atomic.Int32
	// laps is the state of the counting of flag loops (laps.go).
	laps laps
}

// reset ends the timing of a computation, after a thread has made a system call.
func (s *spinDetector) reset() {
	s.firstStopCPU = 0
	s.reader = nil
}

// handleClockReads handles a thread that was stopped for reading the clock repeatedly without making a system call. If
// such a thread computes between reads, virtual time advances very slowly. So once it has used spinTimeout of CPU time,
// handleClockReads advances the clock by the CPU time used, and raises a warning. It does nothing in a sealed run.
func (s *spinDetector) handleClockReads(t *thread) {
	if s.mode.sealed {
		return
	}

	spent := t.cpuTime()
	switch {
	case s.reader != t:
		s.reader = t
		s.readerStartCPU = spent
	case spent-s.readerStartCPU >= spinTimeout:
		s.warnings.add(warnComputed)
		s.clock.advance(uint64(spent - s.readerLastCPU))
	}
	s.firstStopCPU = 0
	s.readerLastCPU = spent
}

// handleComputing handles a thread that the watchdog has stopped outside any system call. It preempts the thread if it
// is in a spin loop or has computed for too long, and otherwise lets it continue.
func (s *spinDetector) handleComputing(t *thread) {
	s.checks.Add(1)
	spent := t.cpuTime()
	if s.firstStopCPU == 0 || s.thread != t {
		s.thread = t
		s.firstStopCPU = max(spent, 1)
	}

	loop, spins, ok := s.findSpinLoop(t, spent-s.firstStopCPU)
	switch {
	case !ok: // it has made a call or ended
	case spins:
		if loop != s.loop {
			s.loop = loop
			s.preemptions = 0
		}
		s.firstStopCPU = 0
		s.checks.Store(0)
		s.preempt(t)
	case s.timedOut(spent - s.firstStopCPU):
		s.warnings.add(warnComputed)
		if s.inexact { // the clock follows CPU time from now on
			s.clock.advance(uint64(spent - s.firstStopCPU))
		}
		s.firstStopCPU = spent
		s.inexact = true
		s.preemptions = 0
		s.checks.Store(0)
		s.preempt(t)
	}
}

// timedOut reports whether a thread has computed for so long that it must be preempted.
func (s *spinDetector) timedOut(computed time.Duration) bool {
	computed, awaitTrap := s.discountLaps(computed)
	switch {
	case s.inexact:
		return computed >= timeSlice
	case awaitTrap:
		return false
	case computed >= timerTimeout && !s.mode.calm && slices.ContainsFunc(s.procs.all, s.hasNearTimer):
		return true
	}
	return computed >= spinTimeout
}

// hasNearTimer reports whether p is a Go program with a timer that is due within nearTimer. That may be a timeout that
// is meant to kill a busy child process.
func (s *spinDetector) hasNearTimer(p *process) bool {
	return p.nextTimer() < s.clock.now()+uint64(nearTimer)
}

// nextTimer returns the time of a Go program's earliest timer, or never. The program may have no symbols, so nextTimer
// decodes runtime.timeSleepUntil to find the slice allp and the offsets of a P's timer fields. These fields are the
// only ones that the function loads from large offsets.
func (p *process) nextTimer() uint64 {
	const far, mostProcessors = 1 << 10, 1 << 10
	table, next := p.functions(), uint64(never)
	if table == nil {
		return next
	}
	f, found := table.named("runtime.timeSleepUntil")
	if !found {
		return next
	}

	// The lowest global address that the function loads is that of allp. The slice's length follows its pointer.
	var allp uint64
	for in := range f.instructions() {
		switch {
		case in.opcode != opLoad:
		case in.relative && (allp == 0 || in.target() < allp):
			allp = in.target()
		case !in.relative && in.offset > far:
			for i := range min(p.word(allp+8), mostProcessors) {
				next = min(next, cmp.Or(p.word(p.word(p.word(allp)+8*i)+uint64(in.offset)), never))
			}
		}
	}
	return next
}

// preempt preempts a goroutine that makes no system call, and advances the virtual clock. The advance starts at 1 ms
// and doubles with each preemption of the same loop, up to about a second, so that a test that spins forever reaches
// its deadline.
func (s *spinDetector) preempt(t *thread) {
	const longest = 10 // doublings
	s.clock.advance(uint64(time.Millisecond) << min(s.preemptions, longest))
	s.preemptions++
	s.journal.event(t, "turn over", s.preemptions)
	s.sysmon.preempt(t)
}

// findSpinLoop single-steps the thread for up to loopSteps instructions to detect a spin loop. found is set if its
// registers and stack return to their values before the first step. The thread is then left at an instruction of the
// loop that is the same in every run, and loop identifies the loop. ok is false if stepping was cut short by
// another event, such as a system call or a kill. computed is the CPU time for which the thread has made no system
// call.
func (s *spinDetector) findSpinLoop(t *thread, computed time.Duration) (loop uint64, found, ok bool) {
	laps := s.clock.laps()
	moved := laps != s.laps.seen && laps != firstBatch
	s.laps.seen = laps
	if moved && !s.inexact { // probably a counted loop; if not, the next check finds it
		return 0, false, true
	}

	// A loop that changes the lap counter is left to that counter.
	code, states, found, ok := s.stepper.recordLoop(t)
	if !found || (s.clock.laps() != laps && !s.inexact) {
		return 0, false, ok
	}

	// Registers and stack repeat. If other memory changes, the loop may still end by itself, so it gets countTimeout
	// first.
	at := loopStart(code, states)
	changes, ok := s.stepper.lapChangesMemory(t, len(states))
	if changes {
		if !exceeds(computed, countTimeout) && states[at] != s.loop && !s.inexact {
			return 0, false, ok
		}
		s.warnings.add(warnComputed)
	}

	ok = ok && s.stepper.stepN(t, at)
	return states[at], ok, ok
}

// recordLoop single-steps the thread until it repeats its current state, or for loopSteps. It returns the address and
// the fingerprint of each step. repeats is set in the first case. ok is false if another event occurred.
func (st *stepper) recordLoop(t *thread) (code, states []uint64, repeats, ok bool) {
	states, code, stack := []uint64{fingerprint(&t.regs)}, []uint64{t.regs.Rip}, t.stackTop()
	for len(states) <= loopSteps && t.mayStep() {
		if !st.step(t) {
			return nil, nil, false, false
		}
		now := fingerprint(&t.regs)
		if now == states[0] && t.stackTop() == stack {
			return code, states, true, true
		}
		states, code = append(states, now), append(code, t.regs.Rip)
	}
	return code, states, false, true
}

// lapChangesMemory steps once through a loop, and reports whether that changes memory. ok is false if another event
// occurred.
func (st *stepper) lapChangesMemory(t *thread, steps int) (changes, ok bool) {
	before := map[uint64]uint64{} // by aligned address, so that no two overlap
	for ; steps > 0 && t.mayStep(); steps-- {
		for _, at := range t.operandWords() {
			if _, seen := before[at]; !seen {
				before[at] = t.proc.word(at)
			}
		}
		if !st.step(t) {
			return false, false
		}
	}

	for at, word := range before {
		changes = changes || t.proc.word(at) != word
	}
	return changes, true
}

// operandWords returns the addresses of the two aligned words at the memory operand of the thread's next instruction.
func (t *thread) operandWords() []uint64 {
	in := t.proc.instructionAt(t.regs.Rip)
	if !in.memory {
		return nil
	}
	at := in.address(&t.regs) &^ 7
	return []uint64{at, at + 8}
}

func (p *process) instructionAt(at uint64) instruction {
	var d decoder
	_ = readMemory(p.id, at, d.code[:]) // a partial read at the end of a mapping is fine
	in := d.decode()
	in.at = at
	in.next = at + uint64(d.read)
	return in
}

// stackTop returns the top 1 KiB of the thread's stack, for detecting spin loops. Comparing registers alone is not
// enough: they may be equal in two calls of a function from different places, or while its caller counts on the stack.
func (t *thread) stackTop() (top [1024]byte) {
	_ = readMemory(t.proc.id, t.regs.Rsp, top[:]) // a partial read at the end of a mapping is fine
	return top
}

// loopStart returns the index of a canonical step in one iteration of a loop, given each step's code address and
// register fingerprint. The choice does not depend on where in the loop the recording began. Code addresses are
// compared first, since a register may hold a stale value that differs between runs, such as a thread ID.
func loopStart(code, states []uint64) int {
	twice, n, start := slices.Concat(code, code), len(code), 0
	for i := range code {
		if cmp.Or(slices.Compare(twice[i:i+n], twice[start:start+n]), cmp.Compare(states[i], states[start])) < 0 {
			start = i
		}
	}
	return start
}

// fingerprint returns a hash of a thread's registers.
func fingerprint(r *syscall.PtraceRegs) uint64 {
	sum := uint64(0)
	for _, word := range []uint64{r.Rip, r.Rsp, r.Rbp, r.Rax, r.Rbx, r.Rcx, r.Rdx, r.Rsi, r.Rdi,
		r.R8, r.R9, r.R10, r.R11, r.R12, r.R13, r.R14, r.R15, r.Eflags} {
		sum = mix(sum ^ word + 0x9e3779b97f4a7c15)
	}
	return sum
}
