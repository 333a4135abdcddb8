//go:build linux && amd64

package exact

import (
	"errors"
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

// light is the scheduler's state for a light run.
type light struct {
	notices notices
	early   *notice // of the holder, while another thread is born
}

// births are calls that a new thread makes before it does anything that others see.
var births = []uint32{sysRseq, syscall.SYS_SET_ROBUST_LIST, syscall.SYS_GETTID}

// makers are the calls that make threads and processes.
var makers = []uint32{syscall.SYS_CLONE, sysClone3, syscall.SYS_FORK, syscall.SYS_VFORK}

// passLightly is pass for a light run.
func (sc *scheduler) passLightly() {
	defer func() { _ = syscall.Close(int(sc.light.notices)) }()
	_ = syscall.PtraceDetach(sc.root.id) // if it has been killed, the first notice tells
	for !sc.over {
		t := sc.holder
		if t == nil {
			sc.next()
			continue
		}
		if !t.polls {
			sc.moves++
		}
		sc.setAlarm(t)
		sc.goOn(t)
		if sc.over || sc.holder != t {
			continue
		}
		sc.calls++
		sc.clock.pass(callTakes)
		sc.clock.called()
		sc.journal.call(sc, t)
		sc.decideLightly(t)
		sc.overdue()
		if t == sc.holder && sc.clock.now() >= t.since+uint64(slice) && t.idles() {
			sc.interrupt(t)
		}
	}
}

// goOn answers the holder's call and waits for its next one.
func (sc *scheduler) goOn(t *thread) {
	l := sc.light
	made := !t.changed // by the system
	bears := t.notice != 0 && made && slices.Contains(makers, uint32(t.call()))
	var flags, cleared uint64
	if bears {
		flags, cleared = sc.cloneFlags(t)
	}
	if t.notice != 0 {
		l.notices.answer(t.notice, int64(t.regs.Rax), made)
	}
	t.changed, t.notice = false, 0
	if t.exits {
		sc.leaves(t)
		return
	}
	if bears {
		sc.birth(t, flags, cleared)
	}
	for !sc.over {
		n := l.early
		l.early = nil
		if n == nil {
			n = sc.hears(-1)
		}
		if n != nil && int(n.thread) == t.id {
			t.hear(n)
			return
		}
		if n != nil {
			sc.stranger(n)
		}
	}
}

// hears is the next call of any thread; nil if there is none within the time, or the program has ended.
func (sc *scheduler) hears(within time.Duration) *notice {
	n, ok, over := sc.light.notices.next(within)
	sc.over = sc.over || over
	if !ok {
		return nil
	}
	return &n
}

// stranger lets another process go on, which the program has started.
func (sc *scheduler) stranger(n *notice) {
	sc.warnings.add("it started another program")
	sc.light.notices.answer(n.id, 0, true)
}

// hear takes a call as if the thread was traced.
func (t *thread) hear(n *notice) {
	a := n.arguments
	t.regs = syscall.PtraceRegs{Orig_rax: uint64(n.call), Rip: n.from, Rdi: a[0], Rsi: a[1], Rdx: a[2], R10: a[3], R8: a[4], R9: a[5]}
	t.notice = n.id
}

// birth waits for the first call of the thread that t has just made. It may come after t's own next one, and late on a
// busy machine.
func (sc *scheduler) birth(t *thread, flags, cleared uint64) {
	n := sc.hears(-1)
	if n != nil && int(n.thread) == t.id {
		sc.light.early = n
		if !t.of.hasOthers() {
			return // the call has failed
		}
		n = sc.hears(-1)
	}
	if n == nil {
		return
	}
	const sameProcess, clears = 0x10000, 0x200000 // CLONE_THREAD, CLONE_CHILD_CLEARTID
	if flags&sameProcess == 0 {
		sc.stranger(n)
		return
	}
	sc.threads++
	born := &thread{id: int(n.thread), of: t.of, number: sc.threads}
	if flags&clears != 0 {
		born.cleared = cleared
	}
	born.hear(n)
	t.of.add(born)
	t.of.monitor.find(born)
	sc.ready = append(sc.ready, born)
}

// hasOthers reports whether the process has a thread that we do not know.
func (p *process) hasOthers() bool {
	tasks, _ := os.ReadDir(fmt.Sprintf("/proc/%d/task", p.id)) // of a killed process there is none
	return slices.ContainsFunc(tasks, func(task os.DirEntry) bool {
		return !slices.ContainsFunc(p.threads, func(t *thread) bool { return strconv.Itoa(t.id) == task.Name() })
	})
}

// leaves waits for the end of a thread that exits.
func (sc *scheduler) leaves(t *thread) {
	for nap := time.Microsecond; ; nap = min(2*nap, time.Millisecond) {
		if s := t.state(); s == 0 || s == 'Z' || s == 'X' {
			break
		}
		time.Sleep(nap)
	}
	sc.ended(t)
}

// decideLightly is decide for calls that can be answered or made, and not changed.
func (sc *scheduler) decideLightly(t *thread) {
	switch call := t.call(); call {
	case syscall.SYS_EPOLL_WAIT, syscall.SYS_EPOLL_PWAIT, sysEpollPwait2:
		sc.clock.pass(pollTakes)
		t.until = sc.pollEnds(t)
		sc.lookNow(t)
	case syscall.SYS_FUTEX, syscall.SYS_SCHED_YIELD, syscall.SYS_NANOSLEEP, syscall.SYS_CLOCK_NANOSLEEP, syscall.SYS_EXIT, sysGetrandom,
		syscall.SYS_SCHED_GETAFFINITY, syscall.SYS_CLOCK_GETTIME, syscall.SYS_GETTIMEOFDAY, syscall.SYS_TIME, syscall.SYS_SETPRIORITY,
		syscall.SYS_READLINKAT:
		sc.decide(t)
		t.toEnd, t.blocks = false, false
	case syscall.SYS_BIND, syscall.SYS_CONNECT, syscall.SYS_ACCEPT, syscall.SYS_ACCEPT4, syscall.SYS_SENDTO, syscall.SYS_RECVFROM:
		sc.warnings.add("it used the network")
	}
}

// hidePath answers a program that asks where it lies with a path that is the same everywhere. Libraries ask when they
// start, as protobuf does, and the length of the answer moves all that is allocated later. The path holds only in this
// process, so only light runs get it.
func (t *thread) hidePath() {
	const self = "/proc/self/exe"
	if t.of.text(t.argument(1)) == self && t.argument(3) >= uint64(len(self)) && writeMemory(t.of.id, t.argument(2), []byte(self)) {
		t.answer(int64(len(self)))
	}
}

// lookNow ends a wait for descriptors if there is something, or its time is over.
func (sc *scheduler) lookNow(t *thread) {
	n, err := pollNow(t.of.id, int(t.argument(0)), t.argument(1), int(t.argument(2)))
	if e := syscall.Errno(0); errors.As(err, &e) && e != syscall.EINTR {
		n = -int64(e)
	}
	if n != 0 || t.until != 0 && t.until <= sc.clock.now() {
		t.until, t.polls = 0, false
		t.answer(n)
		return
	}
	t.polls, t.seen = true, sc.moves
	sc.wait(t.until)
}

// listenLightly asks the kernel to report system calls without ptrace. It returns nil if that is not supported.
func (m *image) listenLightly() (*light, error) {
	const setFilter, newListener, onlyKilled = 1, 1 << 3, 1 << 5 // signals do not end the waiting
	input, err := takeDescriptor(m.in.id, 0)                     // tried first, since a filter cannot be taken back
	if err != nil {
		return nil, nil
	}
	_ = syscall.Close(input)
	at, err := m.writeFilter(lightFilter())
	if err != nil {
		return nil, err
	}
	listener, err := m.in.call(sysSeccomp, setFilter, newListener|onlyKilled, at)
	if err != nil {
		return nil, nil // an older system: then it is traced
	}
	fd, err := takeDescriptor(m.in.id, int(listener))
	if err != nil {
		return nil, err
	}
	_, err = m.in.call(syscall.SYS_CLOSE, listener)
	return &light{notices: notices(fd)}, err
}
