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

// externalWaits detects that the program waits for something outside the run, such as its input or a kernel timer. The
// virtual clock must then not jump ahead, and the run must not be reported as deadlocked.
type externalWaits struct {
	mode     *mode
	clock    *clock
	procs    *processTable
	warnings *warnings
	queue    *runQueue

	// realTimeIdle is set once the program depends on something outside the run, such as another process or a kernel
	// timer. From then on, idle time always passes in real time.
	realTimeIdle bool
	// input is the file behind the program's standard input, named as in /proc/PID/fd.
	input string
	// inherited lists the files that the program had open at its start, named in the same way.
	inherited []string
}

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

// classifyBlocked sets t.realTime for a thread that has just blocked in a system call, and raises a warning if it is
// true. That is the case if the wait depends on real time: on standard input, on a lock held outside the run, or on a
// kernel timeout.
func (ew *externalWaits) classifyBlocked(t *thread) {
	argument, timed := timedCalls[t.call()]
	option, onSocket := socketCalls[t.call()]
	t.realTime = true
	switch {
	case t.call() == syscall.SYS_READ && t.proc.descriptor(t.argument(0)) == ew.input, ew.waitsForOutsideLock(t):
		ew.warnings.add(warnWaiting)
	case timed && t.argument(argument) != 0, onSocket && hasTimeout(t.proc.id, int(t.argument(0)), option):
		ew.warnings.add(warnKernelTimer)
	default:
		t.realTime = false
	}
}

// waitsForOutsideLock reports whether a thread waits to lock a file that a process outside the run has locked.
func (ew *externalWaits) waitsForOutsideLock(t *thread) bool {
	var file syscall.Stat_t
	if (t.call() != syscall.SYS_FLOCK && t.call() != syscall.SYS_FCNTL) ||
		syscall.Stat(fmt.Sprintf("/proc/%d/fd/%d", t.proc.id, t.argument(0)), &file) != nil {
		return false
	}

	// A line with "->" is a waiter, and not the lock's owner.
	locks, _ := os.ReadFile("/proc/locks")
	for line := range strings.Lines(string(locks)) { // "1: FLOCK ADVISORY WRITE pid major:minor:inode 0 EOF"
		if f := strings.Fields(line); len(f) > 5 && f[1] != "->" && strings.HasSuffix(f[5], fmt.Sprint(":", file.Ino)) {
			if id, _ := strconv.Atoi(f[4]); id > 0 && ew.procs.byID(id) == nil {
				return true
			}
		}
	}
	return false
}

// followsRealTime reports whether the clock must not jump, because something may arrive by the real clock.
func (ew *externalWaits) followsRealTime() bool {
	return ew.realTimeIdle || slices.ContainsFunc(ew.queue.blockedInCall, func(t *thread) bool { return t.realTime })
}

// leadsOutside reports whether a file, named as in /proc/PID/fd, can become ready by an event outside the run.
func (ew *externalWaits) leadsOutside(file string) bool {
	own := strings.HasPrefix(file, "pipe:") || strings.HasPrefix(file, "socket:") || file == "" ||
		file == "anon_inode:[eventfd]" || strings.Contains(file, "pidfd")
	return !own || slices.Contains(ew.inherited, file)
}

// awaitedDescriptors returns the file descriptors that a waiting thread is waiting for, if any. known is false if its
// system call is not understood, so that it may be waiting for something outside the run.
func (t *thread) awaitedDescriptors() (fds []uint64, known bool) {
	if _, ok := socketCalls[t.call()]; ok && !t.held {
		return []uint64{t.argument(0)}, true
	}

	switch t.call() {
	case syscall.SYS_EPOLL_WAIT, syscall.SYS_EPOLL_PWAIT, sysEpollPwait2:
		info, err := os.ReadFile(fmt.Sprintf("/proc/%d/fdinfo/%d", t.proc.id, t.argument(0)))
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

// handleKernelTimer handles a call that sets a timer of the kernel, and raises a warning. From then on, waits take real
// time, so that the clock does not jump over the timer. Timers of CPU time need no such care.
func (ew *externalWaits) handleKernelTimer(t *thread) {
	const realTimer, absolute = 0, 1 // ITIMER_REAL; TIMER_ABSTIME and TFD_TIMER_ABSTIME
	ew.warnings.add("it set a timer of the system, as a CPU profile does")

	switch call := t.call(); {
	case call == syscall.SYS_SETITIMER && t.argument(0) != realTimer, call == syscall.SYS_ALARM && t.argument(0) == 0:
		return
	case call == syscall.SYS_TIMER_SETTIME && t.callsForRuntime():
		return // Go's profiler
	case call != syscall.SYS_SETITIMER && call != syscall.SYS_ALARM && t.argument(1)&absolute != 0:
		ew.makeRelative(t)
	}
	ew.realTimeIdle = true
}

// makeRelative rewrites a call of timer_settime or timerfd_settime that has an absolute deadline to use a relative one.
// The program computed the deadline in virtual time, but the kernel would interpret it as real time.
func (ew *externalWaits) makeRelative(t *thread) {
	interval, _ := readTimespec(t, t.argument(2))
	until, ok := readTimespec(t, t.argument(2)+16)
	if !ok || until == 0 {
		return
	}

	// At least a nanosecond must be left: zero would disarm the timer.
	left := max(until, ew.clock.now()+1) - ew.clock.now()
	_ = writeMemory(t.proc.id, scratchArea, slices.Concat(timespec(interval), timespec(left)))
	before := t.regs
	t.regs.Rsi, t.regs.Rdx, t.regsDirty = 0, scratchArea, true
	t.stopAtReturn, t.onReturn = true, func() { t.regs.Rsi, t.regs.Rdx, t.regsDirty = before.Rsi, before.Rdx, true }
}

// warnIfSealed raises a warning if a thread of a sealed run is blocked in the kernel, because the
// kernel may wake the thread at any moment, outside the scheduler's control. Waiting for a child process is exempt.
func (ew *externalWaits) warnIfSealed(t *thread) {
	if ew.mode.sealed && !t.awaitsChild() {
		ew.warnings.add(warnBlocked + " (system call " + strconv.FormatUint(t.call(), 10) + ")")
	}
}
