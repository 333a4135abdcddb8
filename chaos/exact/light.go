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

// light resumes the threads of an untraced run, and receives their system calls, through seccomp notifications.
type light struct {
	clock     *clock
	procs     *processTable
	warnings  *warnings
	queue     *runQueue
	poller    *poller
	lifecycle *lifecycle
	emulator  *emulator

	notices notices
	// early is a notification of the running thread's next call that arrived while the scheduler was waiting for a new
	// thread's first call, or nil.
	early *notice
}

// births lists the system calls that a new thread makes before it has any visible effect. A light run intercepts them
// to discover the thread.
var births = []uint32{sysRseq, syscall.SYS_SET_ROBUST_LIST, syscall.SYS_GETTID}

// makers are the calls that create threads and processes.
var makers = []uint32{syscall.SYS_CLONE, sysClone3, syscall.SYS_FORK, syscall.SYS_VFORK}

// passLightly is the scheduler's main loop for a light run. Like the method pass, it runs the threads until the program
// exits.
func (sc *scheduler) passLightly() {
	defer func() { _ = syscall.Close(int(sc.light.notices)) }()
	_ = syscall.PtraceDetach(sc.procs.root.id) // if it was killed, the first notification shows that
	for !sc.procs.over {
		t := sc.queue.holder
		if t == nil {
			sc.next()
			continue
		}
		if !t.polls {
			sc.progress.moves++
		}
		sc.setAlarm(t)
		sc.light.goOn(t)
		if sc.procs.over || sc.queue.holder != t {
			continue
		}
		sc.progress.calls++
		sc.clock.pass(callTakes)
		sc.clock.called()
		sc.journal.call(t)
		sc.light.decideLightly(t)
		sc.queue.overdue()
		if t == sc.queue.holder && sc.clock.now() >= t.since+uint64(slice) && t.idles() {
			sc.sysmon.interrupt(t)
		}
	}
}

// goOn resumes the running thread t by answering its pending system call, and waits for its next one.
func (l *light) goOn(t *thread) {
	made := !t.changed // the kernel executes the call
	bears := t.notice != 0 && made && slices.Contains(makers, uint32(t.call()))
	var flags, cleared uint64
	if bears {
		flags, cleared = cloneFlags(t)
	}
	if t.notice != 0 {
		l.notices.answer(t.notice, int64(t.regs.Rax), made)
	}
	t.changed, t.notice = false, 0
	if t.exits {
		l.leaves(t)
		return
	}
	if bears {
		l.birth(t, flags, cleared)
	}
	for !l.procs.over {
		n := l.early
		l.early = nil
		if n == nil {
			n = l.hears(-1)
		}
		if n != nil && int(n.thread) == t.id {
			t.hear(n)
			return
		}
		if n != nil {
			l.stranger(n)
		}
	}
}

// hears returns the next system call of any thread, or nil on timeout or if the program has exited.
func (l *light) hears(within time.Duration) *notice {
	n, ok, over := l.notices.next(within)
	l.procs.over = l.procs.over || over
	if !ok {
		return nil
	}
	return &n
}

// stranger handles a system call from a thread that the scheduler does not know, which must belong to a child process.
// It lets the call proceed and warns that the run may not repeat.
func (l *light) stranger(n *notice) {
	l.warnings.add("it started another program")
	l.notices.answer(n.id, 0, true)
}

// hear fills in the thread's registers from a notification, as if it were traced.
func (t *thread) hear(n *notice) {
	a := n.arguments
	t.regs = syscall.PtraceRegs{Orig_rax: uint64(n.call), Rip: n.from, Rdi: a[0], Rsi: a[1], Rdx: a[2], R10: a[3], R8: a[4], R9: a[5]}
	t.notice = n.id
}

// birth waits for the first system call of the thread that t has just created, and registers the new thread. That call
// may arrive after t's own next call, and may be delayed on a busy machine.
func (l *light) birth(t *thread, flags, cleared uint64) {
	n := l.hears(-1)
	if n != nil && int(n.thread) == t.id {
		l.early = n
		if !t.of.hasOthers() {
			return // the call has failed
		}
		n = l.hears(-1)
	}
	if n == nil {
		return
	}
	const sameProcess, clears = 0x10000, 0x200000 // CLONE_THREAD, CLONE_CHILD_CLEARTID
	if flags&sameProcess == 0 {
		l.stranger(n)
		return
	}
	l.procs.threads++
	born := &thread{id: int(n.thread), of: t.of, number: l.procs.threads}
	if flags&clears != 0 {
		born.cleared = cleared
	}
	born.hear(n)
	t.of.add(born)
	t.of.monitor.find(born)
	l.queue.push(born)
}

// hasOthers reports whether the process has a thread that the scheduler does not know yet.
func (p *process) hasOthers() bool {
	tasks, _ := os.ReadDir(fmt.Sprintf("/proc/%d/task", p.id)) // empty for a killed process
	return slices.ContainsFunc(tasks, func(task os.DirEntry) bool {
		return !slices.ContainsFunc(p.threads, func(t *thread) bool { return strconv.Itoa(t.id) == task.Name() })
	})
}

// leaves waits until an exiting thread is gone.
func (l *light) leaves(t *thread) {
	for nap := time.Microsecond; ; nap = min(2*nap, time.Millisecond) {
		if s := t.state(); s == 0 || s == 'Z' || s == 'X' {
			break
		}
		time.Sleep(nap)
	}
	l.lifecycle.ended(t)
}

// decideLightly handles a thread's system call in a light run, as decide does in a traced one. Without ptrace, a call
// can be emulated or executed, but its arguments and result cannot be modified.
func (l *light) decideLightly(t *thread) {
	switch call := t.call(); call {
	case syscall.SYS_EPOLL_WAIT, syscall.SYS_EPOLL_PWAIT, sysEpollPwait2:
		l.clock.pass(pollTakes)
		t.until = l.poller.pollEnds(t)
		l.poller.lookNow(t)
	case syscall.SYS_FUTEX, syscall.SYS_SCHED_YIELD, syscall.SYS_NANOSLEEP, syscall.SYS_CLOCK_NANOSLEEP, syscall.SYS_EXIT, sysGetrandom,
		syscall.SYS_SCHED_GETAFFINITY, syscall.SYS_CLOCK_GETTIME, syscall.SYS_GETTIMEOFDAY, syscall.SYS_TIME, syscall.SYS_SETPRIORITY,
		syscall.SYS_READLINKAT:
		l.emulator.decide(t)
		t.toEnd, t.blocks = false, false
	case syscall.SYS_BIND, syscall.SYS_CONNECT, syscall.SYS_ACCEPT, syscall.SYS_ACCEPT4, syscall.SYS_SENDTO, syscall.SYS_RECVFROM:
		l.warnings.add("it used the network")
	}
}

// hidePath answers readlink of /proc/self/exe with a path that is the same on every machine. Libraries such as protobuf
// read it at startup, and its length shifts all later allocations. The path is valid only in this process, so only
// light and sealed runs get it.
func (t *thread) hidePath() {
	const self = "/proc/self/exe"
	if t.of.text(t.argument(1)) == self && t.argument(3) >= uint64(len(self)) && writeMemory(t.of.id, t.argument(2), []byte(self)) {
		t.answer(int64(len(self)))
	}
}

// listenLightly asks the kernel to report system calls without ptrace. ok is false if that is not supported.
func (m *image) listenLightly() (n notices, ok bool, err error) {
	const setFilter, newListener, onlyKilled = 1, 1 << 3, 1 << 5 // signals do not interrupt the wait
	input, err := takeDescriptor(m.in.id, 0)                     // tried first, since a filter cannot be removed
	if err != nil {
		return 0, false, nil
	}
	_ = syscall.Close(input)
	at, err := m.writeFilter(lightFilter())
	if err != nil {
		return 0, false, err
	}
	listener, err := m.in.call(sysSeccomp, setFilter, newListener|onlyKilled, at)
	if err != nil {
		return 0, false, nil // an older kernel: fall back to tracing
	}
	fd, err := takeDescriptor(m.in.id, int(listener))
	if err != nil {
		return 0, false, err
	}
	_, err = m.in.call(syscall.SYS_CLOSE, listener)
	return notices(fd), true, err
}
