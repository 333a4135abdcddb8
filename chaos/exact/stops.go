//go:build linux && amd64

package exact

import "syscall"

// The ptrace options, and the events that they cause.
const (
	markCallStops, followForks, followVforks, followThreads = 0x01, 0x02, 0x04, 0x08
	traceExec, traceVforkDone, traceSeccomp, killOnExit     = 0x10, 0x20, 0x80, 0x100000
	ptraceOptions                                           = markCallStops | followForks | followVforks | followThreads | traceExec |
		traceVforkDone | traceSeccomp | killOnExit

	eventFork, eventVfork, eventClone, eventExec, vforkDone, eventSeccomp = 1, 2, 3, 4, 5, 7
	callStop                                                              = int(syscall.SIGTRAP) | 0x80
)

// handleStop handles a ptrace stop of the one thread that is allowed to run (scheduler.holder).
func (sc *scheduler) handleStop(t *thread, status int) {
	event, signal := status>>8, status&0xff
	sc.progress.invisibleStop = false
	switch {
	case event == eventSeccomp:
		_ = syscall.PtraceGetRegs(t.id, &t.regs)
		sc.progress.invisibleStop = sc.mode.sealed && t.answerResidency() || sc.observation.claims(t) || sc.auditor.audit(t)
		if sc.progress.invisibleStop {
			return
		}
		sc.progress.calls++
		if !sc.tests.repeatsPoll(t) {
			sc.clock.advance(callCost)
		}
		sc.clock.resetAtCall()
		switch {
		case t == t.proc.sysmon.thread: // the monitor is never preempted
		case t.call() == syscall.SYS_SCHED_YIELD && t.argument(0) == alarmMarker:
			sc.spins.handleClockReads(t)
		default:
			sc.spins.reset()
		}
		again := t.onRepeat
		t.onRepeat = nil
		if again != nil && t.regs.Rsp == t.repeatSP { // otherwise a signal handler has come in between
			again()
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
		after := t.onReturn
		t.stopAtReturn, t.onReturn = false, nil
		if after != nil {
			after()
		}
	case event == eventFork, event == eventVfork, event == eventClone:
		sc.lifecycle.addChild(t, event)
	case event == eventExec:
		t.stopAtReturn, t.onReturn = true, func() { sc.loader.handleExec(t) }
	case event != 0:
	case signal == int(syscall.SIGTRAP) && (sc.stepper.hitHook(t) || sc.explorer.hitSwitchPoint(t) || sc.spins.hitCounter(t) || sc.explorer.hitLineBreakpoint(t)):
	case signal == int(syscall.SIGSTOP) && t.stopRequested.Swap(false):
		sc.handleWatchdogStop(t)
	default:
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

// handleWatchdogStop handles a thread that the watchdog stopped. It is in a long computation, or blocked in a system call that
// is not intercepted.
func (sc *scheduler) handleWatchdogStop(t *thread) {
	_ = syscall.PtraceGetRegs(t.id, &t.regs)
	if !t.interruptedInCall() {
		switch sc.progress.invisibleStop = true; {
		case !sc.mode.sealed:
			sc.spins.handleComputing(t)
		case readSignals(sc.procs.root.id, sc.procs.root.id).shared.has(syscall.SIGKILL):
			sc.lifecycle.processExited(sc.procs.root)
		}
		return
	}
	sc.journal.event(t, "interrupted", int(t.regs.Rip))
	blocks := func() { t.stopAtReturn, t.mayBlock = true, true }
	if sc.mode.intercepts(t.call()) || sc.mode.auditsCall(t) {
		t.repeat(t.regs, func() { sc.emulator.handle(t); blocks() })
		return
	}
	t.repeat(t.regs, nil)
	t.stopAtReturn, t.onReturn = true, blocks // it also stops when the call begins
}

// interruptedInCall reports whether a signal interrupted the thread in a system call.
func (t *thread) interruptedInCall() bool {
	const first, last = 512, 516 // ERESTARTSYS and the like: the call will be restarted
	e := -int64(t.regs.Rax)
	return int64(t.regs.Orig_rax) >= 0 && (e >= first && e <= last || e == int64(syscall.EINTR))
}
