//go:build linux && amd64

package exact

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// This file examines what blocked threads are waiting for in the kernel. If that is something outside the run, the
// virtual clock must not jump ahead, and the run must not be reported as deadlocked.

const warnKernelTimer = "it waited with a timer or timeout of the kernel, which counts real time"

// timedCalls maps the system calls that are not emulated, but may wait with a timeout, to the index of their timeout
// argument.
var timedCalls = map[uint64]int{
	syscall.SYS_SEMTIMEDOP: 3, syscall.SYS_MQ_TIMEDSEND: 4, syscall.SYS_MQ_TIMEDRECEIVE: 4, syscall.SYS_IO_GETEVENTS: 4,
	syscall.SYS_RECVMMSG: 4, syscall.SYS_FUTEX: 3, sysIOPgetevents: 4, sysIOUringEnter: 4,
}

// socketCalls maps the system calls that may wait on the socket in their first argument to the socket option that sets
// their timeout.
var socketCalls = map[uint64]int{
	syscall.SYS_READ: syscall.SO_RCVTIMEO, syscall.SYS_READV: syscall.SO_RCVTIMEO,
	syscall.SYS_RECVFROM: syscall.SO_RCVTIMEO, syscall.SYS_RECVMSG: syscall.SO_RCVTIMEO,
	syscall.SYS_ACCEPT: syscall.SO_RCVTIMEO, syscall.SYS_ACCEPT4: syscall.SO_RCVTIMEO,
	syscall.SYS_WRITE: syscall.SO_SNDTIMEO, syscall.SYS_WRITEV: syscall.SO_SNDTIMEO,
	syscall.SYS_SENDTO: syscall.SO_SNDTIMEO, syscall.SYS_SENDMSG: syscall.SO_SNDTIMEO,
	syscall.SYS_CONNECT: syscall.SO_SNDTIMEO,
}

// classify sets t.realTime for a thread that has just blocked in a system call, and raises a warning if it is true.
// That is the case if the wait depends on real time: on standard input, on a lock held outside the run, or on a kernel
// timeout.
func (sc *scheduler) classify(t *thread) {
	argument, timed := timedCalls[t.call()]
	option, onSocket := socketCalls[t.call()]
	t.realTime = true
	switch {
	case t.call() == syscall.SYS_READ && t.of.descriptor(t.argument(0)) == sc.input, sc.waitsForOutsideLock(t):
		sc.warnings.add(warnWaiting)
	case timed && t.argument(argument) != 0, onSocket && hasTimeout(t.of.id, int(t.argument(0)), option):
		sc.warnings.add(warnKernelTimer)
	default:
		t.realTime = false
	}
}

// waitsForOutsideLock reports whether a thread waits to lock a file that a process outside the run has locked.
func (sc *scheduler) waitsForOutsideLock(t *thread) bool {
	var file syscall.Stat_t
	if t.call() != syscall.SYS_FLOCK && t.call() != syscall.SYS_FCNTL ||
		syscall.Stat(fmt.Sprintf("/proc/%d/fd/%d", t.of.id, t.argument(0)), &file) != nil {
		return false
	}
	locks, _ := os.ReadFile("/proc/locks")
	for line := range strings.Lines(string(locks)) { // "1: FLOCK ADVISORY WRITE pid major:minor:inode 0 EOF"
		if f := strings.Fields(line); len(f) > 5 && f[1] != "->" && strings.HasSuffix(f[5], fmt.Sprint(":", file.Ino)) {
			if id, _ := strconv.Atoi(f[4]); id > 0 && sc.process(id) == nil {
				return true
			}
		}
	}
	return false
}

// process returns the run's process with an ID, or nil.
func (sc *scheduler) process(id int) *process {
	if i := slices.IndexFunc(sc.processes, func(p *process) bool { return p.id == id }); i >= 0 {
		return sc.processes[i]
	}
	return nil
}

// followsRealTime reports whether the clock must not jump, because something may arrive by the real clock.
func (sc *scheduler) followsRealTime() bool {
	return sc.idle.outside || slices.ContainsFunc(sc.blockedInCall, func(t *thread) bool { return t.realTime })
}

// mayBeWoken reports whether an event outside the run could end some thread's wait, in which case the run is not
// deadlocked. Signals and incoming connections count as such events, except while a test is running, since tests are
// assumed not to wait for them.
func (sc *scheduler) mayBeWoken() bool {
	if sc.followsRealTime() {
		return true
	}
	if sc.tests.current == "" && (sc.listens && !sc.network.private || sc.awaitsSignals()) {
		return true
	}
	for _, t := range slices.Concat(sc.blockedInCall, sc.waiting) {
		fds, known := t.awaited()
		if !known || slices.ContainsFunc(fds, func(fd uint64) bool { return sc.leadsOutside(t.of.descriptor(fd)) }) {
			return true
		}
	}
	return false
}

// awaitsSignals reports whether the root process may be waiting for a signal. For a Go program, it checks whether a
// thread has os/signal.signal_recv on its stack. For any other program it returns true.
func (sc *scheduler) awaitsSignals() bool {
	const deepest = 8
	p := sc.root
	table := p.functions()
	if table == nil {
		return true
	}
	for _, t := range p.threads {
		for frame, depth := t.regs.Rbp, 0; frame != 0 && depth < deepest; frame, depth = p.pointer(frame), depth+1 {
			if table.nameAt(p.pointer(frame+8)) == "os/signal.signal_recv" {
				return true
			}
		}
	}
	return false
}

// leadsOutside reports whether a file, named as in /proc/PID/fd, can become ready by an event outside the run.
func (sc *scheduler) leadsOutside(file string) bool {
	own := strings.HasPrefix(file, "pipe:") || strings.HasPrefix(file, "socket:") || file == "" ||
		file == "anon_inode:[eventfd]" || strings.Contains(file, "pidfd")
	return !own || slices.Contains(sc.inherited, file)
}

// awaited returns the file descriptors that a waiting thread is waiting for, if any. known is false if its system call
// is not understood, so that it may be waiting for something outside the run.
func (t *thread) awaited() (fds []uint64, known bool) {
	if _, ok := socketCalls[t.call()]; ok && !t.held {
		return []uint64{t.argument(0)}, true
	}
	switch t.call() {
	case syscall.SYS_EPOLL_WAIT, syscall.SYS_EPOLL_PWAIT, sysEpollPwait2:
		info, err := os.ReadFile(fmt.Sprintf("/proc/%d/fdinfo/%d", t.of.id, t.argument(0)))
		for line := range strings.Lines(string(info)) {
			var fd uint64
			if n, _ := fmt.Sscanf(line, "tfd: %d", &fd); n == 1 {
				fds = append(fds, fd)
			}
		}
		return fds, err == nil
	case syscall.SYS_FUTEX, syscall.SYS_WAIT4, syscall.SYS_WAITID, syscall.SYS_NANOSLEEP, syscall.SYS_CLOCK_NANOSLEEP,
		syscall.SYS_PAUSE, syscall.SYS_RT_SIGSUSPEND, syscall.SYS_RT_SIGTIMEDWAIT, syscall.SYS_FLOCK, syscall.SYS_FCNTL:
		return nil, true
	}
	return nil, false
}

// descriptors returns the files that a process has open.
func (p *process) descriptors() (files []string) {
	for _, fd := range p.openDescriptors() {
		files = append(files, p.descriptor(fd))
	}
	return files
}

func (p *process) openDescriptors() (fds []uint64) {
	entries, _ := os.ReadDir(fmt.Sprintf("/proc/%d/fd", p.id))
	for _, e := range entries {
		fd, _ := strconv.ParseUint(e.Name(), 10, 32)
		fds = append(fds, fd)
	}
	return fds
}

// setsKernelTimer handles a call that sets a timer of the kernel, and raises a warning. From then on, waits take real
// time, so that the clock does not jump over the timer. Timers of CPU time need no such care.
func (sc *scheduler) setsKernelTimer(t *thread) {
	const realTimer, absolute = 0, 1 // ITIMER_REAL; TIMER_ABSTIME and TFD_TIMER_ABSTIME
	sc.warnings.add("it set a timer of the system, as a CPU profile does")
	switch call := t.call(); {
	case call == syscall.SYS_SETITIMER && t.argument(0) != realTimer, call == syscall.SYS_ALARM && t.argument(0) == 0:
		return
	case call == syscall.SYS_TIMER_SETTIME && t.callsForRuntime():
		return // Go's profiler
	case call != syscall.SYS_SETITIMER && call != syscall.SYS_ALARM && t.argument(1)&absolute != 0:
		sc.makeRelative(t)
	}
	sc.idle.outside = true
}

// makeRelative rewrites a call of timer_settime or timerfd_settime that has an absolute deadline to use a relative one.
// The program computed the deadline in virtual time, but the kernel would interpret it as real time.
func (sc *scheduler) makeRelative(t *thread) {
	interval, _ := sc.span(t, t.argument(2))
	until, ok := sc.span(t, t.argument(2)+16)
	if !ok || until == 0 {
		return
	}
	left := max(until, sc.clock.now()+1) - sc.clock.now()
	_ = writeMemory(t.of.id, scratchArea, slices.Concat(timespec(interval), timespec(left)))
	before := t.regs
	t.regs.Rsi, t.regs.Rdx, t.changed = 0, scratchArea, true
	t.toEnd, t.after = true, func() { t.regs.Rsi, t.regs.Rdx, t.changed = before.Rsi, before.Rdx, true }
}
