//go:build linux && amd64

package exact

import (
	"slices"
	"syscall"
)

// lifecycle keeps the process table and the run queue up to date when threads and processes start and exit. An exit can
// end other threads' blocking calls and kill other processes, so lifecycle handles those events too.
type lifecycle struct {
	mode     *mode
	clock    *clock
	procs    *processTable
	progress *progress
	warnings *warnings
	queue    *runQueue
	futexes  *futexes
	signals  *signals
}

// addChild registers the thread or process that t has just created. The new thread is stopped before its first
// instruction, and runs only when it is scheduled.
func (lc *lifecycle) addChild(t *thread, event int) {
	id, err := syscall.PtraceGetEventMsg(t.id)
	if err != nil {
		return
	}
	if _, _, err := waitForStop(oneThread, int(id), 0); err != nil {
		return // killed
	}

	_ = syscall.PtraceGetRegs(t.id, &t.regs)
	flags, clearTID := cloneFlags(t)
	lc.procs.threads++
	child := &thread{id: int(id), proc: t.proc, number: lc.procs.threads}
	const sameProcess, clearsTID = 0x10000, 0x200000 // CLONE_THREAD, CLONE_CHILD_CLEARTID
	if flags&clearsTID != 0 {
		child.clearTID = clearTID
	}

	if event == eventClone && flags&sameProcess != 0 {
		t.proc.add(child)
		t.proc.sysmon.identify(child)
		lc.queue.push(child)
		return
	}

	// A new process starts with a copy of its parent's memory, and so with the same patches in its code.
	child.proc = &process{id: child.id, threads: []*thread{child}, mapped: t.proc.mapped, switches: t.proc.switches}
	child.proc.breakpoints = breakpoints{at: t.proc.breakpoints.at, counters: t.proc.breakpoints.counters,
		protected: slices.Clone(t.proc.breakpoints.protected)}
	lc.procs.all = append(lc.procs.all, child.proc)
	if lc.mode.full && !lc.mode.sealed {
		lc.warnings.add(warnIDs)
	}

	if event != eventVfork {
		lc.queue.push(child)
		return
	}

	// The kernel suspends the parent of a vfork until the child calls exec or exits, so the child runs next.
	child.proc.vforkParent = t
	t.resume()
	lc.queue.current = nil
	lc.queue.pushFront(child)
}

// cloneFlags returns the flags of a thread's clone or clone3 call, and the child_tid address, which the kernel clears
// when the new thread exits. Both are 0 for any other call.
func cloneFlags(t *thread) (flags, clearTID uint64) {
	if t.call() == sysClone3 {
		flags, _ = readWord(t, t.argument(0), 8)
		clearTID, _ = readWord(t, t.argument(0)+16, 8)
		return flags, clearTID
	}
	if t.call() == syscall.SYS_CLONE {
		return t.argument(0), t.argument(3)
	}
	return 0, 0
}

// releaseVforkParent makes the vfork parent of p runnable, once p has called exec or exited.
func (lc *lifecycle) releaseVforkParent(p *process) {
	t := p.vforkParent
	if t == nil {
		return
	}
	p.vforkParent = nil
	if _, _, err := waitForStop(oneThread, t.id, 0); err == nil {
		lc.queue.push(t)
	}
}

// threadExited handles the exit of a thread or of its whole process.
func (lc *lifecycle) threadExited(t *thread) {
	p := t.proc
	if t.exiting && len(p.threads) > 1 {
		p.remove(t)
		lc.dequeue(t)
		if t.id != p.id {
			reap(t.id)
		}

		// The kernel wakes the waiters at this address, as for pthread_join, but knows nothing of emulated waits.
		if t.clearTID != 0 {
			lc.futexes.wake(p, t.clearTID, 1<<30)
		}
		return
	}
	lc.processExited(p)
}

// processExited handles a process that has exited or was killed. When it returns, the kernel has closed the process's
// files and woken its parent.
func (lc *lifecycle) processExited(p *process) {
	for _, t := range p.threads {
		lc.dequeue(t)
	}
	lc.procs.all = slices.DeleteFunc(lc.procs.all, func(x *process) bool { return x == p })
	if p == lc.procs.root {
		p.reapThreads()
		lc.procs.finished = true // left for Run.Wait to reap
		return
	}

	p.reap()
	lc.releaseVforkParent(p)
	lc.progress.resumes++ // descriptors may have become ready
	lc.collectReturned()
	lc.applySignals() // SIGCHLD, and the signals for the death of a parent
}

// applySignals acts on the pending signals of all processes: it handles killed, stopped and continued processes, and
// wakes threads that can take a signal.
func (lc *lifecycle) applySignals() {
	for _, p := range slices.Clone(lc.procs.all) {
		// Handling one exit may remove further processes.
		if lc.procs.finished || lc.procs.byID(p.id) == nil {
			continue
		}

		s := readSignals(p.id, p.id)
		if s.shared.has(syscall.SIGKILL) {
			lc.processExited(p)
			continue
		}
		lc.signals.setPaused(p, s.shared.has(syscall.SIGSTOP))
		if !p.paused && s.own|s.shared != 0 {
			lc.signals.deliver(p)
		}
	}
}

// dequeue removes a thread that has exited from all lists of threads to run or wake.
func (lc *lifecycle) dequeue(t *thread) {
	if t.held {
		lc.queue.accountDelays()
	}
	lc.queue.ready = without(lc.queue.ready, t)
	lc.queue.waiting = without(lc.queue.waiting, t)
	lc.queue.blockedInCall = without(lc.queue.blockedInCall, t)
	lc.signals.setxidPending = without(lc.signals.setxidPending, t)
	if lc.queue.current == t {
		lc.queue.current = nil
	}
}

func (p *process) reapThreads() {
	for _, t := range p.threads {
		if t.id != p.id {
			reap(t.id)
		}
	}
}

// reap waits for all threads of an exiting process, and releases its function table. The main thread comes last,
// because the kernel reports its exit only after the others.
func (p *process) reap() {
	p.reapThreads()
	reap(p.id)
	p.dropFunctions()
}

// reap waits for an exiting thread or process, so that its parent in the program is notified.
func reap(id int) {
	const all = 0x40000000 // __WALL
	for {
		var s syscall.WaitStatus
		n, err := syscall.Wait4(id, &s, all, nil)
		if err == syscall.EINTR || (err == nil && n == id && s.Stopped()) {
			continue
		}
		return
	}
}
