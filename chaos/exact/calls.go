//go:build linux && amd64

package exact

import (
	"encoding/binary"
	"syscall"
)

// decide handles the running thread's next system call: it emulates the call, lets it through, or switches threads.
func (sc *scheduler) decide(t *thread) {
	switch t.call() {
	case syscall.SYS_FUTEX:
		sc.futex(t)
	case syscall.SYS_SCHED_YIELD:
		sc.yields(t)
	case syscall.SYS_NANOSLEEP:
		span, _ := sc.span(t, t.argument(0))
		sc.sleep(t, deadline(sc.clock.now()+span))
	case syscall.SYS_CLOCK_NANOSLEEP:
		const absolute = 1
		until, _ := sc.span(t, t.argument(2))
		if t.argument(1)&absolute == 0 {
			until += sc.clock.now()
		}
		sc.sleep(t, deadline(until))
	case syscall.SYS_EPOLL_WAIT, syscall.SYS_EPOLL_PWAIT, sysEpollPwait2, syscall.SYS_POLL, syscall.SYS_PPOLL,
		syscall.SYS_SELECT, syscall.SYS_PSELECT6, syscall.SYS_RT_SIGTIMEDWAIT:
		sc.poll(t)
	case sysFutexWaitv, sysFutexWake, sysFutexWait, sysFutexRequeue:
		t.fail(syscall.ENOSYS) // programs fall back to futex
	case syscall.SYS_KILL, syscall.SYS_TKILL, syscall.SYS_RT_SIGQUEUEINFO, syscall.SYS_RT_TGSIGQUEUEINFO,
		sysPidfdSendSignal:
		if sc.sealed {
			t.signalsItself()
		}
		t.toEnd, t.after = true, sc.signalled
	case syscall.SYS_TGKILL:
		sc.noteSetxid(t)
	case syscall.SYS_EXIT:
		t.exits = true
	case syscall.SYS_FLOCK:
		sc.lockFile(t)
	case syscall.SYS_WAIT4, syscall.SYS_WAITID, syscall.SYS_PAUSE, syscall.SYS_RT_SIGSUSPEND:
		t.toEnd, t.blocks = true, true
	case sysGetrandom:
		sc.random(t)
	case syscall.SYS_BIND, syscall.SYS_CONNECT:
		sc.names(t, t.argument(1), t.argument(2))
	case syscall.SYS_SENDTO:
		sc.names(t, t.argument(4), t.argument(5))
	case syscall.SYS_ACCEPT, syscall.SYS_ACCEPT4, syscall.SYS_GETSOCKNAME, syscall.SYS_GETPEERNAME:
		sc.rewritePort(t, t.argument(1))
	case syscall.SYS_RECVFROM:
		sc.rewritePort(t, t.argument(4))
	case syscall.SYS_SCHED_GETAFFINITY:
		sc.processors(t)
	case syscall.SYS_READLINKAT:
		t.hidePath()
	case syscall.SYS_MMAP:
		sc.place(t)
	case syscall.SYS_CLOCK_GETTIME, syscall.SYS_GETTIMEOFDAY, syscall.SYS_TIME:
		sc.time(t)
	case syscall.SYS_SETPRIORITY:
		t.answer(0) // ignored: all other threads wait for this one, so a low priority would stall them
	}
}

// yields emulates sched_yield. The call comes from the program itself, or from the virtual clock's code once the alarm
// time has passed (see tick). It switches to another thread if one is runnable, unless t is Go's sysmon.
func (sc *scheduler) yields(t *thread) {
	t.answer(0)
	sc.overdue()
	if len(sc.ready) > 0 && t != t.of.monitor.thread {
		sc.yield()
	}
}

// sleep deschedules the thread until a virtual deadline. The sleeps of Go's sysmon are handled by doze instead.
func (sc *scheduler) sleep(t *thread, until uint64) {
	if t == t.of.monitor.thread {
		sc.doze(t)
		return
	}
	sc.wait(until)
	sc.replace(t)
}

// random emulates getrandom.
func (sc *scheduler) random(t *thread) {
	const most = 1 << 16
	data := make([]byte, min(t.argument(1), most))
	sc.clock.fillRandom(data)
	if !writeMemory(t.of.id, t.argument(0), data) {
		t.fail(syscall.EFAULT)
		return
	}
	t.answer(int64(len(data)))
}

// processors emulates sched_getaffinity. It reports one CPU, or up to eight if the seed chooses so.
func (sc *scheduler) processors(t *thread) {
	const size = 8
	if t.argument(1) < size {
		t.fail(syscall.EINVAL)
		return
	}
	mask := byte(1<<max(sc.orders.processors, 1) - 1)
	if !writeMemory(t.of.id, t.argument(2), []byte{size - 1: 0, 0: mask}) {
		t.fail(syscall.EFAULT)
		return
	}
	t.answer(size)
}

// time emulates the clock system calls, for a program that bypasses the vDSO.
func (sc *scheduler) time(t *thread) {
	sc.clock.pass(readTakes)
	seconds, rest := sc.clock.now()/1e9, sc.clock.now()%1e9
	at, result := t.argument(1), int64(0)
	var data []byte
	switch t.call() {
	case syscall.SYS_TIME:
		at, result = t.argument(0), int64(seconds)
		data = binary.LittleEndian.AppendUint64(nil, seconds)
	case syscall.SYS_GETTIMEOFDAY:
		at, rest = t.argument(0), rest/1000
		fallthrough
	default:
		data = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(nil, seconds), rest)
	}
	if at != 0 && !writeMemory(t.of.id, at, data) {
		t.fail(syscall.EFAULT)
		return
	}
	t.answer(result)
}

// word reads a little-endian integer of size bytes, at most 8, from the program's memory, and reports whether it could.
func (sc *scheduler) word(t *thread, at uint64, size int) (uint64, bool) {
	var word [8]byte
	ok := readMemory(t.of.id, at, word[:size])
	return binary.LittleEndian.Uint64(word[:]), ok
}

// never is a virtual time later than any deadline: the year 2262, where an int64 of nanoseconds since 1970 overflows.
const never = 1<<63 - 1

// deadline converts a virtual time to a value for thread.until, in which 0 means no deadline. The constant never is
// thus mapped to 0, and time 0 to 1.
func deadline(at uint64) uint64 {
	if at >= never {
		return 0
	}
	return max(at, 1)
}

// span reads the struct timespec at an address in the program, and returns it in nanoseconds, capped at the constant
// never.
func (sc *scheduler) span(t *thread, at uint64) (ns uint64, ok bool) {
	var data [16]byte
	ok = readMemory(t.of.id, at, data[:])
	seconds := min(binary.LittleEndian.Uint64(data[:]), never/1_000_000_000+1)
	return min(seconds*1e9+binary.LittleEndian.Uint64(data[8:]), never), ok
}

// timespec encodes a number of nanoseconds as a struct timespec.
func timespec(ns uint64) []byte {
	return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(nil, ns/1e9), ns%1e9)
}
