//go:build linux && amd64

package exact

import "syscall"

// The ptrace options, and the events that they cause.
const (
	callsMarked, followForks, followVforks, followThreads = 0x01, 0x02, 0x04, 0x08
	traceExec, traceVforkDone, traceSysGood, killAtEnd    = 0x10, 0x20, 0x80, 0x100000
	traced                                                = callsMarked | followForks | followVforks | followThreads | traceExec |
		traceVforkDone | traceSysGood | killAtEnd

	forked, vforked, cloned, begun, vforkDone, asks = 1, 2, 3, 4, 5, 7
	callEnds                                        = int(syscall.SIGTRAP) | 0x80
)

// stopped handles a ptrace stop of the one thread that is allowed to run (scheduler.holder).
func (sc *scheduler) stopped(t *thread, status int) {
	event, signal := status>>8, status&0xff
	sc.progress.stepped = false
	switch {
	case event == asks:
		_ = syscall.PtraceGetRegs(t.id, &t.regs)
		sc.progress.stepped = sc.mode.sealed && t.answerResidency() || sc.observation.claims(t) || sc.observed.observeCall(t)
		if sc.progress.stepped {
			return
		}
		sc.progress.calls++
		if !sc.tests.reprobes(t) {
			sc.clock.pass(callTakes)
		}
		sc.clock.called()
		switch {
		case t == t.of.monitor.thread: // the monitor is never preempted
		case t.call() == syscall.SYS_SCHED_YIELD && t.argument(0) == tick:
			sc.spins.reads(t)
		default:
			sc.spins.forget()
		}
		again := t.again
		t.again = nil
		if again != nil && t.regs.Rsp == t.repeatsAt { // otherwise a signal handler has come in between
			again()
		} else {
			t.polls = false
			sc.journal.call(t)
			sc.explorer.rearm(t)
			if !sc.explorer.shake(t) {
				sc.emulator.decide(t)
			}
		}
	case signal == callEnds:
		_ = syscall.PtraceGetRegs(t.id, &t.regs)
		sc.journal.event(t, "result", int(t.regs.Rax))
		after := t.after
		t.toEnd, t.after = false, nil
		if after != nil {
			after()
		}
	case event == forked, event == vforked, event == cloned:
		sc.lifecycle.bear(t, event)
	case event == begun:
		t.toEnd, t.after = true, func() { sc.loader.begin(t) }
	case event != 0:
	case signal == int(syscall.SIGTRAP) && (sc.stepper.hitHook(t) || sc.explorer.entered(t) || sc.spins.hitCounter(t) || sc.explorer.hitLineBreakpoint(t)):
	case signal == int(syscall.SIGSTOP) && t.kicked.Swap(false):
		sc.interrupted(t)
	default:
		sc.journal.event(t, "signal", signal)
		t.signal = signal
		if signal == sigSetxid {
			sc.signals.setxidPending = without(sc.signals.setxidPending, t)
		}
		sc.clock.pass(signalTakes)
		if t.of == sc.procs.root && signal < len(sc.signals.delivered) {
			sc.signals.delivered[signal].Add(1)
		}
	}
}

// interrupted handles a thread that the watchdog stopped. It is in a long computation, or blocked in a system call that
// is not intercepted.
func (sc *scheduler) interrupted(t *thread) {
	_ = syscall.PtraceGetRegs(t.id, &t.regs)
	if !t.inCall() {
		switch sc.progress.stepped = true; {
		case !sc.mode.sealed:
			sc.spins.computes(t)
		case readSignals(sc.procs.root.id, sc.procs.root.id).shared.has(syscall.SIGKILL):
			sc.lifecycle.exited(sc.procs.root)
		}
		return
	}
	sc.journal.event(t, "interrupted", int(t.regs.Rip))
	blocks := func() { t.toEnd, t.blocks = true, true }
	if sc.mode.intercepts(t.call()) || sc.mode.observesCall(t) {
		t.repeat(t.regs, func() { sc.emulator.decide(t); blocks() })
		return
	}
	t.repeat(t.regs, nil)
	t.toEnd, t.after = true, blocks // it also stops when the call begins
}

// inCall reports whether a signal interrupted the thread in a system call.
func (t *thread) inCall() bool {
	const first, last = 512, 516 // ERESTARTSYS and the like: the call will be restarted
	e := -int64(t.regs.Rax)
	return int64(t.regs.Orig_rax) >= 0 && (e >= first && e <= last || e == int64(syscall.EINTR))
}
