//go:build linux && amd64

package exact

import (
	"slices"
	"syscall"
)

// stepper runs a stopped thread one instruction at a time.
type stepper struct {
	progress  *progress
	lifecycle *lifecycle
	patcher   *patcher

	// dispatch is scheduler.handleStop. It handles a stop that interrupts a step, such as a signal or a system call.
	dispatch func(t *thread, status int)
}

// step single-steps the thread. It reports whether no other event occurred.
func (st *stepper) step(t *thread) bool {
	_ = syscall.PtraceSingleStep(t.id)
	_, status, err := waitForStop(oneThread, t.id, 0)
	if err != nil {
		st.lifecycle.threadExited(t)
		return false
	}

	// A late stop by the watchdog must not decide anything, so the step is repeated.
	if status == int(syscall.SIGSTOP) && t.stopRequested.Swap(false) {
		return st.step(t)
	}
	// The instruction was in protected code, and has yet to run.
	if st.patcher.handleFault(t, status) {
		return st.stepOver(t)
	}
	if status != int(syscall.SIGTRAP) {
		st.dispatch(t, status)
		return false
	}

	// A step and a breakpoint both end in SIGTRAP. Only the address tells that the instruction was a switch point's
	// breakpoint.
	_ = syscall.PtraceGetRegs(t.id, &t.regs)
	if t.proc.trapsSwitch && slices.Contains(t.proc.switches.at[:], t.regs.Rip-1) {
		st.dispatch(t, status)
		return false
	}
	return true
}

// mayStep reports whether the thread's next instruction is neither a breakpoint nor a system call. A call may block,
// and the watchdog does not monitor single steps.
func (t *thread) mayStep() bool {
	const call = 0x050f // the instruction syscall
	code := t.proc.word(t.regs.Rip)
	return byte(code) != int3 && uint16(code) != call
}

// stepOver single-steps the instruction at which the thread has stopped, so that it does not stop there again. It
// returns false if another event interrupts the step.
func (st *stepper) stepOver(t *thread) bool {
	_ = syscall.PtraceSetRegs(t.id, &t.regs)
	t.regsDirty = false
	return st.step(t)
}

// stepOverLine single-steps the instruction under a line breakpoint, and removes the breakpoint if it has no hits
// left. It reports whether the step ended without another event.
func (st *stepper) stepOverLine(t *thread, s *breakpoint) bool {
	_ = poke(t.id, s.at, []byte{s.code})
	ok := st.stepOver(t)
	s.left--
	s.removed = s.left == 0
	if !s.removed {
		_ = poke(t.id, s.at, []byte{int3})
	} else if !s.head { // mocking libraries patch a jump into a function's head
		t.proc.breakpoints.removed = append(t.proc.breakpoints.removed, s)
	}
	return ok
}

// stepN single-steps the thread for at most steps instructions. It exceeds that limit if needed to leave the injected
// code of a loop counter (counters.go), where Go could not trace the thread's stack. It returns false if another event
// interrupted a step.
func (st *stepper) stepN(t *thread, steps int) bool {
	for ; (steps > 0 || t.proc.breakpoints.counters.contains(t.regs.Rip)) && t.mayStep(); steps-- {
		if !st.step(t) {
			return false
		}
	}
	return true
}

// stepOutOfSystemStack single-steps a thread to the end of runtime.systemstack, where it is back on its goroutine's
// stack. It returns false if another event interrupts that.
func (st *stepper) stepOutOfSystemStack(t *thread) bool {
	const most = 20 // maximum number of single steps
	ok := st.stepOver(t)
	for range most {
		var code [1]byte
		if !ok || !readMemory(t.proc.id, t.regs.Rip, code[:]) {
			return false
		}
		ok = st.step(t)
		if code[0] == opReturn {
			return ok
		}
	}
	return ok
}
