//go:build linux && amd64

package exact

import "syscall"

// The ptrace options of every traced thread.
const (
	markCallStops  = 0x01     // PTRACE_O_TRACESYSGOOD
	followForks    = 0x02     // PTRACE_O_TRACEFORK
	followVforks   = 0x04     // PTRACE_O_TRACEVFORK
	followThreads  = 0x08     // PTRACE_O_TRACECLONE
	traceExec      = 0x10     // PTRACE_O_TRACEEXEC
	traceVforkDone = 0x20     // PTRACE_O_TRACEVFORKDONE
	traceSeccomp   = 0x80     // PTRACE_O_TRACESECCOMP
	killOnExit     = 0x100000 // PTRACE_O_EXITKILL

	ptraceOptions = markCallStops | followForks | followVforks | followThreads | traceExec | traceVforkDone |
		traceSeccomp | killOnExit
)

// The ptrace events (PTRACE_EVENT_*), which the second byte of a stop's status holds.
const (
	eventFork    = 1
	eventVfork   = 2
	eventClone   = 3
	eventExec    = 4
	eventSeccomp = 7 // the seccomp filter has stopped the thread before a system call
)

// callStop is the signal of the stop that thread.stopAtReturn asks for.
const callStop = int(syscall.SIGTRAP) | 0x80

// handleStop passes a ptrace stop of the current thread to the part that handles it. status is the stop's ptrace
// status.
func (sc *scheduler) handleStop(t *thread, status int) {
	event, signal := status>>8, status&0xff
	sc.progress.invisibleStop = false

	switch {
	case event == eventSeccomp:
		_ = syscall.PtraceGetRegs(t.id, &t.regs)

		// Some calls stop only to be answered, observed or audited. They take no virtual time.
		sc.progress.invisibleStop = (sc.mode.sealed && t.answerResidency()) || sc.observation.claims(t) ||
			sc.auditor.audit(t)
		if sc.progress.invisibleStop {
			return
		}

		sc.progress.calls++
		if !sc.tests.repeatsPoll(t) {
			sc.clock.advance(callCost)
		}
		sc.clock.resetAtCall()

		// A call of the program's own shows that the thread does not spin. The call that the clock's alarm makes
		// does not show that.
		switch {
		case t == t.proc.sysmon.thread: // sysmon is never preempted
		case t.call() == syscall.SYS_SCHED_YIELD && t.argument(0) == alarmMarker:
			sc.spins.handleClockReads(t)
		default:
			sc.spins.reset()
		}

		// A call that thread.repeat has restarted goes straight to its callback, past the journal and the explorer.
		onRepeat := t.onRepeat
		t.onRepeat = nil
		if onRepeat != nil && t.regs.Rsp == t.repeatSP { // otherwise a signal handler has come in between
			onRepeat()
		} else {
			t.polling = false
			sc.journal.call(t)
			sc.explorer.rearm(t)
			if !sc.explorer.perturbCall(t) {
				sc.emulator.handle(t)
			}
		}
	case signal == callStop:
		_ = syscall.PtraceGetRegs(t.id, &t.regs)
		sc.journal.event(t, "result", int(t.regs.Rax))
		onReturn := t.onReturn
		t.stopAtReturn, t.onReturn = false, nil
		if onReturn != nil {
			onReturn()
		}
	case event == eventFork, event == eventVfork, event == eventClone:
		sc.lifecycle.addChild(t, event)
	case event == eventExec:
		// The loader injects system calls, so exec has to return first.
		t.stopAtReturn, t.onReturn = true, func() { sc.loader.handleExec(t) }
	case event != 0: // other events, such as the end of a vfork, need no action
	case signal == int(syscall.SIGTRAP) && (sc.stepper.hitHook(t) || sc.explorer.hitSwitchPoint(t) ||
		sc.spins.hitCounter(t) || sc.explorer.hitLineBreakpoint(t)):
		// The trap was one of the tracer's breakpoints, and its owner has handled it.
	case signal == int(syscall.SIGSTOP) && t.stopRequested.Swap(false):
		sc.handleWatchdogStop(t)
	default:
		// The signal is meant for the program, which gets it when the thread resumes.
		sc.journal.event(t, "signal", signal)
		t.signal = signal
		if signal == sigSetxid {
			sc.signals.setxidPending = without(sc.signals.setxidPending, t)
		}
		sc.clock.advance(signalCost)
		if t.proc == sc.procs.root && signal < len(sc.signals.delivered) {
			sc.signals.delivered[signal].Add(1)
		}
	}
}

// handleWatchdogStop handles a thread that the watchdog stopped. It is in a long computation, or blocked in a system
// call that is not intercepted.
func (sc *scheduler) handleWatchdogStop(t *thread) {
	_ = syscall.PtraceGetRegs(t.id, &t.regs)
	if !t.interruptedInCall() {
		sc.progress.invisibleStop = true

		// A sealed run never preempts a computation, so it only checks whether the program was killed.
		switch {
		case !sc.mode.sealed:
			sc.spins.handleComputing(t)
		case readSignals(sc.procs.root.id, sc.procs.root.id).shared.has(syscall.SIGKILL):
			sc.lifecycle.processExited(sc.procs.root)
		}
		return
	}

	// The stop has interrupted a blocking call. The thread repeats the call, and this time runUntilStop expects it to
	// block, so that another thread can run.
	sc.journal.event(t, "interrupted", int(t.regs.Rip))
	expectBlocking := func() { t.stopAtReturn, t.mayBlock = true, true }
	if sc.mode.intercepts(t.call()) || sc.mode.auditsCall(t) {
		t.repeat(t.regs, func() { sc.emulator.handle(t); expectBlocking() })
		return
	}
	t.repeat(t.regs, nil)
	t.stopAtReturn, t.onReturn = true, expectBlocking // it also stops when the call begins
}

// interruptedInCall reports whether a signal interrupted the thread in a system call.
func (t *thread) interruptedInCall() bool {
	const first, last = 512, 516 // ERESTARTSYS and the like: the call will be restarted
	e := -int64(t.regs.Rax)
	return int64(t.regs.Orig_rax) >= 0 && ((e >= first && e <= last) || e == int64(syscall.EINTR))
}
