//go:build linux && amd64

package exact

import (
	"encoding/binary"
	"syscall"
)

// emulator handles intercepted system calls. It answers the simple ones itself, and passes the others to the part that
// emulates them.
type emulator struct {
	mode      *mode
	clock     *clock
	orders    *orders
	queue     *runQueue
	sysmon    *sysmonDriver
	futexes   *futexes
	network   *network
	poller    *poller
	signals   *signals
	lifecycle *lifecycle
}

// handle takes the current thread's next system call. It emulates the call, lets it through, or switches threads.
func (em *emulator) handle(t *thread) {
	switch t.call() {
	case syscall.SYS_FUTEX:
		em.futexes.handle(t)
	case syscall.SYS_SCHED_YIELD:
		em.schedYield(t)
	case syscall.SYS_NANOSLEEP:
		span, _ := readTimespec(t, t.argument(0))
		em.sleep(t, toDeadline(em.clock.now()+span))
	case syscall.SYS_CLOCK_NANOSLEEP:
		const absolute = 1
		until, _ := readTimespec(t, t.argument(2))
		if t.argument(1)&absolute == 0 {
			until += em.clock.now()
		}
		em.sleep(t, toDeadline(until))
	case syscall.SYS_EPOLL_WAIT, syscall.SYS_EPOLL_PWAIT, sysEpollPwait2, syscall.SYS_POLL, syscall.SYS_PPOLL,
		syscall.SYS_SELECT, syscall.SYS_PSELECT6, syscall.SYS_RT_SIGTIMEDWAIT:
		em.poller.handle(t)
	case sysFutexWaitv, sysFutexWake, sysFutexWait, sysFutexRequeue:
		t.fail(syscall.ENOSYS) // programs fall back to futex
	case syscall.SYS_KILL, syscall.SYS_TKILL, syscall.SYS_RT_SIGQUEUEINFO, syscall.SYS_RT_TGSIGQUEUEINFO,
		sysPidfdSendSignal:
		if em.mode.sealed {
			t.redirectSelfKill()
		}
		t.stopAtReturn, t.onReturn = true, em.lifecycle.applySignals
	case syscall.SYS_TGKILL:
		em.signals.noteSetxid(t)
	case syscall.SYS_EXIT:
		t.exiting = true
	case syscall.SYS_FLOCK:
		em.flock(t)
	case syscall.SYS_WAIT4, syscall.SYS_WAITID, syscall.SYS_PAUSE, syscall.SYS_RT_SIGSUSPEND:
		t.stopAtReturn, t.mayBlock = true, true
	case sysGetrandom:
		em.getrandom(t)
	case syscall.SYS_BIND, syscall.SYS_CONNECT:
		em.network.handleAddress(t, t.argument(1), t.argument(2))
	case syscall.SYS_SENDTO:
		em.network.handleAddress(t, t.argument(4), t.argument(5))
	case syscall.SYS_ACCEPT, syscall.SYS_ACCEPT4, syscall.SYS_GETSOCKNAME, syscall.SYS_GETPEERNAME:
		em.network.rewritePort(t, t.argument(1))
	case syscall.SYS_RECVFROM:
		em.network.rewritePort(t, t.argument(4))
	case syscall.SYS_SCHED_GETAFFINITY:
		em.schedGetaffinity(t)
	case syscall.SYS_READLINKAT:
		t.hideExecutablePath()
	case syscall.SYS_MMAP:
		placeMapping(t)
	case syscall.SYS_CLOCK_GETTIME, syscall.SYS_GETTIMEOFDAY, syscall.SYS_TIME:
		em.readClock(t)
	case syscall.SYS_SETPRIORITY:
		t.answer(0) // ignored: all other threads wait for this one, so a low priority would stall them
	}
}

// schedYield emulates sched_yield. The call comes from the program itself, or from the virtual clock's code once the
// alarm time has passed (see alarmMarker). It switches to another thread if one is runnable, unless t is Go's sysmon.
func (em *emulator) schedYield(t *thread) {
	t.answer(0)
	em.queue.wakeOverdue()
	if len(em.queue.ready) > 0 && t != t.proc.sysmon.thread {
		em.queue.yield()
	}
}

// sleep deschedules the thread until a virtual deadline. The sleeps of Go's sysmon are handled by
// sysmonDriver.handleSleep instead.
func (em *emulator) sleep(t *thread, until uint64) {
	if t == t.proc.sysmon.thread {
		em.sysmon.handleSleep(t)
		return
	}
	em.queue.wait(until)
	em.sysmon.handOffIfGoroutine(t)
}

// getrandom emulates getrandom.
func (em *emulator) getrandom(t *thread) {
	const most = 1 << 16
	data := make([]byte, min(t.argument(1), most))
	em.clock.fillRandom(data)
	if !writeMemory(t.proc.id, t.argument(0), data) {
		t.fail(syscall.EFAULT)
		return
	}
	t.answer(int64(len(data)))
}

// schedGetaffinity emulates sched_getaffinity. It reports one CPU, or up to eight if the seed chooses so.
func (em *emulator) schedGetaffinity(t *thread) {
	const size = 8
	if t.argument(1) < size {
		t.fail(syscall.EINVAL)
		return
	}
	mask := byte(1<<max(em.orders.processors, 1) - 1)
	if !writeMemory(t.proc.id, t.argument(2), []byte{size - 1: 0, 0: mask}) {
		t.fail(syscall.EFAULT)
		return
	}
	t.answer(size)
}

// readClock emulates the clock system calls, for a program that bypasses the vDSO.
func (em *emulator) readClock(t *thread) {
	em.clock.advance(readCost)
	seconds, rest := em.clock.now()/1e9, em.clock.now()%1e9

	// time returns seconds. gettimeofday writes a struct timeval, and clock_gettime a struct timespec.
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

	if at != 0 && !writeMemory(t.proc.id, at, data) {
		t.fail(syscall.EFAULT)
		return
	}
	t.answer(result)
}

// readWord reads a little-endian integer of size bytes, at most 8, from the program's memory, and reports whether it
// could.
func readWord(t *thread, at uint64, size int) (uint64, bool) {
	var word [8]byte
	ok := readMemory(t.proc.id, at, word[:size])
	return binary.LittleEndian.Uint64(word[:]), ok
}

// never is a virtual time later than any deadline: the year 2262, where an int64 of nanoseconds since 1970 overflows.
const never = 1<<63 - 1

// toDeadline converts a virtual time to a value for thread.deadline, in which 0 means no deadline. The constant never
// is thus mapped to 0, and time 0 to 1.
func toDeadline(at uint64) uint64 {
	if at >= never {
		return 0
	}
	return max(at, 1)
}

// readTimespec reads the struct timespec at an address in the program, and returns it in nanoseconds, capped at the
// constant never.
func readTimespec(t *thread, at uint64) (ns uint64, ok bool) {
	var data [16]byte
	ok = readMemory(t.proc.id, at, data[:])
	seconds := min(binary.LittleEndian.Uint64(data[:]), never/1_000_000_000+1)
	return min(seconds*1e9+binary.LittleEndian.Uint64(data[8:]), never), ok
}

// timespec encodes a number of nanoseconds as a struct timespec.
func timespec(ns uint64) []byte {
	return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(nil, ns/1e9), ns%1e9)
}

// flock handles flock. In a sealed run, a call that would block is made with LOCK_NB, and repeated until it succeeds.
func (em *emulator) flock(t *thread) {
	if em.mode.sealed && t.argument(1)&syscall.LOCK_NB == 0 {
		em.tryLock(t, true)
		return
	}
	t.stopAtReturn, t.mayBlock = true, true
}

// tryLock makes the thread's flock call without blocking. If the lock is taken, the thread sleeps in virtual time and
// tries again. first is set for the first attempt.
func (em *emulator) tryLock(t *thread, first bool) {
	const pause = 1e6 // nanoseconds between tries
	before := t.regs
	t.regs.Rsi = before.Rsi | syscall.LOCK_NB
	t.regsDirty = true
	t.stopAtReturn = true
	t.onReturn = func() {
		result := int64(t.regs.Rax)
		t.regs = before
		t.answer(result)
		if result != -int64(syscall.EWOULDBLOCK) {
			return
		}

		t.onSchedule = func() { t.repeat(before, func() { em.tryLock(t, false) }) }
		em.queue.wait(em.clock.now() + pause)
		if first { // as in a poll, the P is handed over only once
			em.sysmon.handOffIfGoroutine(t)
		}
	}
}
