//go:build linux && amd64

package exact

import (
	"errors"
	"slices"
	"syscall"
)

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
	sc.stepped = false
	switch {
	case event == asks:
		_ = syscall.PtraceGetRegs(t.id, &t.regs)
		sc.stepped = sc.sealed && t.answerResidency() || sc.observation.claims(t) || sc.observeCall(t)
		if sc.stepped {
			return
		}
		sc.calls++
		if !sc.reprobes(t) {
			sc.clock.pass(callTakes)
		}
		sc.clock.called()
		switch {
		case t == t.of.monitor.thread: // the monitor is never preempted
		case t.call() == syscall.SYS_SCHED_YIELD && t.argument(0) == tick:
			sc.reads(t)
		default:
			sc.spins.forget()
		}
		again := t.again
		t.again = nil
		if again != nil && t.regs.Rsp == t.repeatsAt { // otherwise a signal handler has come in between
			again()
		} else {
			t.polls = false
			sc.journal.call(sc, t)
			sc.rearm(t)
			if !sc.shake(t) {
				sc.decide(t)
			}
		}
	case signal == callEnds:
		_ = syscall.PtraceGetRegs(t.id, &t.regs)
		sc.journal.event(sc, t, "result", int(t.regs.Rax))
		after := t.after
		t.toEnd, t.after = false, nil
		if after != nil {
			after()
		}
	case event == forked, event == vforked, event == cloned:
		sc.bear(t, event)
	case event == begun:
		t.toEnd, t.after = true, func() { sc.begin(t) }
	case event != 0:
	case signal == int(syscall.SIGTRAP) && (sc.hitHook(t) || sc.entered(t) || sc.hitCounter(t) || sc.hitLineBreakpoint(t)):
	case signal == int(syscall.SIGSTOP) && t.kicked.Swap(false):
		sc.interrupted(t)
	default:
		sc.journal.event(sc, t, "signal", signal)
		t.signal = signal
		if signal == sigSetxid {
			sc.setxidPending = without(sc.setxidPending, t)
		}
		sc.clock.pass(signalTakes)
		if t.of == sc.root && signal < len(sc.delivered) {
			sc.delivered[signal].Add(1)
		}
	}
}

// bear registers the thread or process that t has just created. The new thread is stopped before its first instruction,
// and runs only when it is scheduled.
func (sc *scheduler) bear(t *thread, event int) {
	id, err := syscall.PtraceGetEventMsg(t.id)
	if err != nil {
		return
	}
	if _, _, err := stopped(oneThread, int(id), 0); err != nil {
		return // killed
	}
	_ = syscall.PtraceGetRegs(t.id, &t.regs)
	flags, cleared := sc.cloneFlags(t)
	sc.threads++
	n := &thread{id: int(id), of: t.of, number: sc.threads}
	const sameProcess, clears = 0x10000, 0x200000 // CLONE_THREAD, CLONE_CHILD_CLEARTID
	if flags&clears != 0 {
		n.cleared = cleared
	}
	if event == cloned && flags&sameProcess != 0 {
		t.of.add(n)
		t.of.monitor.find(n)
		sc.ready = append(sc.ready, n)
		return
	}
	n.of = &process{id: n.id, threads: []*thread{n}, mapped: t.of.mapped, entrance: t.of.entrance}
	n.of.breakpoints = breakpoints{at: t.of.breakpoints.at, counters: t.of.breakpoints.counters,
		protected: slices.Clone(t.of.breakpoints.protected)}
	sc.processes = append(sc.processes, n.of)
	if sc.observes && !sc.sealed {
		sc.warnings.add(warnNumbers)
	}
	if event != vforked {
		sc.ready = append(sc.ready, n)
		return
	}
	n.of.parent = t
	t.resume() // the kernel suspends it until the child calls exec
	sc.holder = nil
	sc.ready = slices.Insert(sc.ready, 0, n)
}

// cloneFlags returns the flags of a thread's clone or clone3 call, and the child_tid address, which the kernel clears
// when the new thread exits. Both are 0 for any other call.
func (sc *scheduler) cloneFlags(t *thread) (flags, cleared uint64) {
	if t.call() == sysClone3 {
		flags, _ = sc.word(t, t.argument(0), 8)
		cleared, _ = sc.word(t, t.argument(0)+16, 8)
		return flags, cleared
	}
	if t.call() == syscall.SYS_CLONE {
		return t.argument(0), t.argument(3)
	}
	return 0, 0
}

// release makes the vfork parent of p runnable, once p has called exec or exited.
func (sc *scheduler) release(p *process) {
	t := p.parent
	if t == nil {
		return
	}
	p.parent = nil
	if _, _, err := stopped(oneThread, t.id, 0); err == nil {
		sc.ready = append(sc.ready, t)
	}
}

// ended handles the exit of a thread or of its whole process.
func (sc *scheduler) ended(t *thread) {
	p := t.of
	if t.exits && len(p.threads) > 1 {
		p.remove(t)
		sc.forget(t)
		if t.id != p.id {
			reap(t.id)
		}
		if t.cleared != 0 {
			sc.wake(p, t.cleared, 1<<30, ^uint32(0))
		}
		return
	}
	sc.exited(p)
}

// exited handles a process that has exited or was killed. When it returns, the kernel has closed the process's files
// and woken its parent.
func (sc *scheduler) exited(p *process) {
	for _, t := range p.threads {
		sc.forget(t)
	}
	sc.processes = slices.DeleteFunc(sc.processes, func(x *process) bool { return x == p })
	if p == sc.root {
		p.reapThreads()
		sc.over = true // left for Run.Wait to reap
		return
	}
	p.reap()
	sc.release(p)
	sc.moves++ // descriptors may have become ready
	sc.settle()
	sc.signalled() // SIGCHLD, and the signals for the death of a parent
}

func (p *process) reapThreads() {
	for _, t := range p.threads {
		if t.id != p.id {
			reap(t.id)
		}
	}
}

func (p *process) reap() {
	p.reapThreads()
	reap(p.id)
	p.dropFunctions()
}

func (sc *scheduler) forget(t *thread) {
	if t.held {
		sc.bookDelays()
	}
	sc.ready, sc.waiting, sc.blockedInCall = without(sc.ready, t), without(sc.waiting, t), without(sc.blockedInCall, t)
	sc.setxidPending = without(sc.setxidPending, t)
	if sc.holder == t {
		sc.holder = nil
	}
}

// reap waits for an exiting thread or process, so that its parent in the program is notified.
func reap(id int) {
	const all = 0x40000000 // __WALL
	for {
		var s syscall.WaitStatus
		n, err := syscall.Wait4(id, &s, all, nil)
		if err == syscall.EINTR || err == nil && n == id && s.Stopped() {
			continue
		}
		return
	}
}

// begin handles a process that has just called exec.
func (sc *scheduler) begin(t *thread) {
	if err := sc.prepare(t.of); err != nil {
		sc.warnings.add("a child process has its own clock and randomness: " + err.Error())
	}
	_ = syscall.PtraceGetRegs(t.id, &t.regs)
	sc.release(t.of)
}

// prepare removes the sources of nondeterminism from a program before it starts.
func (sc *scheduler) prepare(p *process) error {
	sc.starts++
	p.dropFunctions()
	p.isGo, p.monitor, p.hooks = isGo(p.id), monitor{}, nil
	p.mapped, p.entrance, p.sought, p.guarded, p.memory = 0, nil, false, false, 0
	m, err := newImage(p.id)
	if err != nil {
		return err
	}
	p.start = m.start
	if !readMemory(p.id, m.random, make([]byte, 1)) {
		return errors.Join(errors.New("the system does not permit to read another process' memory (process_vm_readv)"), m.in.done())
	}
	err = m.seed(sc.seed + sc.starts<<32)
	if err == nil {
		err = m.attach(sc.clock)
	}
	if err == nil && sc.starts == 1 {
		err = sc.prepareFirst(m)
	}
	if err == nil && p == sc.root {
		err = sc.prepareRoot(m)
	}
	if err == nil && sc.sealed && p != sc.root {
		err = m.unblockPipes(p)
	}
	sc.prepareBreakpoints(m, p)
	return errors.Join(err, m.in.done())
}

// prepareFirst sets up the network namespace and the seccomp filter in the first process. All later processes inherit
// them.
func (sc *scheduler) prepareFirst(m *image) (err error) {
	if sc.network.private = sc.network.wanted && namespaces() != 0; sc.network.private {
		err = m.isolate(namespaces(), sc.sealed)
	}
	if err == nil && sc.sealed {
		err = sc.seal(m)
	}
	if err == nil {
		err = sc.observation.install(m)
	}
	if err == nil && sc.wantsLight {
		err = m.hideFaultCounts()
	}
	if err == nil && sc.wantsLight && !sc.places {
		sc.light, err = m.listenLightly()
	}
	if err == nil && sc.light == nil {
		err = m.listen(filter(sc.places, sc.observes, sc.orders.rand != nil))
	}
	return err
}

// prepareRoot sets up the options that concern only the root process.
func (sc *scheduler) prepareRoot(m *image) error {
	h, p := &sc.hang, sc.root
	h.inspector = nil
	if (h.detects || sc.leaks.wanted || !h.limit.IsZero()) && m.reserveStacks() == nil {
		h.inspector = newInspector(p)
	}
	if sc.tests.wanted {
		sc.prepareTests(p)
	}
	if sc.leaks.wanted {
		return sc.prepareLeakCheck(p)
	}
	return nil
}
