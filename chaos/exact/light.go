//go:build linux && amd64

package exact

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"syscall"
	"time"
)

// A traced program stops at each signal, which is too slow if it tracks memory by page faults. So a light run is traced
// only until it starts. After that, seccomp notifications report its system calls, and each thread waits in its call
// until it is scheduled. A new thread is discovered at its first call. A thread that makes no call cannot be preempted.

// lightRunner resumes the threads of an untraced run, and receives their system calls, through seccomp notifications.
type lightRunner struct {
	clock     *clock
	procs     *processTable
	warnings  *warnings
	queue     *runQueue
	poller    *poller
	lifecycle *lifecycle
	emulator  *emulator

	// listener is valid only if mode.untraced is set.
	listener notifyFD
	// early is a notification of the running thread's next call that arrived while the scheduler was waiting for a new
	// thread's first call, or nil.
	early *notification
}

// threadStartCalls lists the system calls that a new thread makes before it has any visible effect. A light run
// intercepts them to discover the thread.
var threadStartCalls = []uint32{sysRseq, syscall.SYS_SET_ROBUST_LIST, syscall.SYS_GETTID}

// cloneCalls are the calls that create threads and processes.
var cloneCalls = []uint32{syscall.SYS_CLONE, sysClone3, syscall.SYS_FORK, syscall.SYS_VFORK}

// lightLoop is the scheduler's main loop for a light run. Like the method loop, it runs the threads until the program
// exits.
func (sc *scheduler) lightLoop() {
	defer func() { _ = syscall.Close(int(sc.light.listener)) }()
	_ = syscall.PtraceDetach(sc.procs.root.id) // if it was killed, the first notification shows that
	for !sc.procs.finished {
		t := sc.queue.current
		if t == nil {
			sc.scheduleNext()
			continue
		}

		if !t.polling {
			sc.progress.resumes++
		}
		sc.setAlarm(t)
		sc.light.runUntilCall(t)
		if sc.procs.finished || sc.queue.current != t {
			continue
		}

		sc.progress.calls++
		sc.clock.advance(callCost)
		sc.clock.resetAtCall()
		sc.journal.call(t)
		sc.light.handle(t)

		sc.queue.wakeOverdue()
		if t == sc.queue.current && sc.clock.now() >= t.scheduledAt+uint64(timeSlice) && t.preemptible() {
			sc.sysmon.preempt(t)
		}
	}
}

// runUntilCall resumes the running thread t by answering its pending system call, and waits for its next one.
func (l *lightRunner) runUntilCall(t *thread) {
	execute := !t.regsDirty // the call was not emulated, so the kernel executes it
	clones := t.notificationID != 0 && execute && slices.Contains(cloneCalls, uint32(t.call()))
	// The flags are read before the call runs: clone3 has them in memory, which the thread may reuse afterwards.
	var flags, clearTID uint64
	if clones {
		flags, clearTID = cloneFlags(t)
	}

	if t.notificationID != 0 {
		l.listener.answer(t.notificationID, int64(t.regs.Rax), execute)
	}
	t.regsDirty = false
	t.notificationID = 0

	if t.exiting {
		l.awaitExit(t)
		return
	}
	if clones {
		l.awaitNewThread(t, flags, clearTID)
	}

	// All other known threads are waiting in their calls, so a notification is from t or from a child process.
	for !l.procs.finished {
		n := l.early
		l.early = nil
		if n == nil {
			n = l.receive(-1)
		}
		if n != nil && int(n.thread) == t.id {
			t.loadNotification(n)
			return
		}
		if n != nil {
			l.handleUnknownThread(n)
		}
	}
}

// receive returns the next system call of any thread, or nil on timeout or if the program has exited. A negative
// timeout waits forever.
func (l *lightRunner) receive(timeout time.Duration) *notification {
	n, ok, exited := l.listener.next(timeout)
	l.procs.finished = l.procs.finished || exited
	if !ok {
		return nil
	}
	return &n
}

// handleUnknownThread handles a system call from a thread that the scheduler does not know, which must belong to a
// child process. It lets the call proceed and warns that the run may not repeat.
func (l *lightRunner) handleUnknownThread(n *notification) {
	l.warnings.add("it started another program")
	l.listener.answer(n.id, 0, true)
}

// loadNotification fills in the thread's registers from a notification, as if it were traced.
func (t *thread) loadNotification(n *notification) {
	a := n.arguments
	t.regs = syscall.PtraceRegs{Orig_rax: uint64(n.call), Rip: n.pc,
		Rdi: a[0], Rsi: a[1], Rdx: a[2], R10: a[3], R8: a[4], R9: a[5]}
	t.notificationID = n.id
}

// awaitNewThread waits for the first system call of the thread that t has just created, and registers the new thread.
// That call may arrive after t's own next call, and may be delayed on a busy machine.
func (l *lightRunner) awaitNewThread(t *thread, flags, clearTID uint64) {
	n := l.receive(-1)
	if n != nil && int(n.thread) == t.id {
		l.early = n
		if !t.proc.hasUnknownThread() {
			return // the call has failed
		}
		n = l.receive(-1)
	}
	if n == nil {
		return
	}

	const sameProcess, clearsTID = 0x10000, 0x200000 // CLONE_THREAD, CLONE_CHILD_CLEARTID
	if flags&sameProcess == 0 {
		l.handleUnknownThread(n)
		return
	}

	l.procs.threads++
	child := &thread{id: int(n.thread), proc: t.proc, number: l.procs.threads}
	if flags&clearsTID != 0 {
		child.clearTID = clearTID
	}
	child.loadNotification(n)
	t.proc.add(child)
	t.proc.sysmon.identify(child)
	l.queue.push(child)
}

// hasUnknownThread reports whether the process has a thread that the scheduler does not know yet.
func (p *process) hasUnknownThread() bool {
	tasks, _ := os.ReadDir(fmt.Sprintf("/proc/%d/task", p.id)) // empty for a killed process
	return slices.ContainsFunc(tasks, func(task os.DirEntry) bool {
		return !slices.ContainsFunc(p.threads, func(t *thread) bool { return strconv.Itoa(t.id) == task.Name() })
	})
}

// awaitExit waits until an exiting thread is gone.
func (l *lightRunner) awaitExit(t *thread) {
	for nap := time.Microsecond; ; nap = min(2*nap, time.Millisecond) {
		if s := t.state(); s == 0 || s == 'Z' || s == 'X' {
			break
		}
		time.Sleep(nap)
	}
	l.lifecycle.threadExited(t)
}

// handle takes a thread's system call in a light run, as emulator.handle does in a traced one. Without ptrace, a call
// can be emulated or executed, but its arguments and result cannot be modified.
func (l *lightRunner) handle(t *thread) {
	switch call := t.call(); call {
	case syscall.SYS_EPOLL_WAIT, syscall.SYS_EPOLL_PWAIT, sysEpollPwait2:
		l.clock.advance(pollCost)
		t.deadline = l.poller.pollDeadline(t)
		l.poller.pollInTracer(t)
	case syscall.SYS_FUTEX, syscall.SYS_SCHED_YIELD, syscall.SYS_NANOSLEEP, syscall.SYS_CLOCK_NANOSLEEP,
		syscall.SYS_EXIT, sysGetrandom, syscall.SYS_SCHED_GETAFFINITY, syscall.SYS_CLOCK_GETTIME,
		syscall.SYS_GETTIMEOFDAY, syscall.SYS_TIME, syscall.SYS_SETPRIORITY, syscall.SYS_READLINKAT:
		l.emulator.handle(t)
		t.stopAtReturn, t.mayBlock = false, false
	case syscall.SYS_BIND, syscall.SYS_CONNECT, syscall.SYS_ACCEPT, syscall.SYS_ACCEPT4,
		syscall.SYS_SENDTO, syscall.SYS_RECVFROM:
		l.warnings.add("it used the network")
	}
}

// hideExecutablePath answers readlink of /proc/self/exe with a path that is the same on every machine. Libraries such
// as protobuf read it at startup, and its length shifts all later allocations. The path is valid only in this process,
// so only light and sealed runs get it.
func (t *thread) hideExecutablePath() {
	const self = "/proc/self/exe"
	if t.proc.cString(t.argument(1)) == self && t.argument(3) >= uint64(len(self)) &&
		writeMemory(t.proc.id, t.argument(2), []byte(self)) {
		t.answer(int64(len(self)))
	}
}

// installListener asks the kernel to report system calls without ptrace. ok is false if that is not supported.
func (m *image) installListener() (n notifyFD, ok bool, err error) {
	const setFilter, newListener, waitKillable = 1, 1 << 3, 1 << 5 // signals do not interrupt the wait

	// The tracer has to copy the listener's descriptor. It tries that on another descriptor first, since a filter
	// cannot be removed.
	input, err := takeDescriptor(m.in.id, 0)
	if err != nil {
		return 0, false, nil
	}
	_ = syscall.Close(input)

	at, err := m.writeFilter(lightFilter())
	if err != nil {
		return 0, false, err
	}
	listener, err := m.in.call(sysSeccomp, setFilter, newListener|waitKillable, at)
	if err != nil {
		return 0, false, nil // an older kernel: fall back to tracing
	}

	fd, err := takeDescriptor(m.in.id, int(listener))
	if err != nil {
		return 0, false, err
	}
	_, err = m.in.call(syscall.SYS_CLOSE, listener)
	return notifyFD(fd), true, err
}
