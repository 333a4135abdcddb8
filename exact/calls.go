//go:build linux && amd64

package exact

import (
	"encoding/binary"
	"syscall"
)

// decide is for a call that the holder is about to make: it is answered, or made, or the baton goes on.
func (b *baton) decide(t *thread) {
	switch t.call() {
	case syscall.SYS_FUTEX:
		b.futex(t)
	case syscall.SYS_SCHED_YIELD:
		b.yields(t)
	case syscall.SYS_NANOSLEEP:
		span, _ := b.span(t, t.argument(0))
		b.sleep(t, b.clock.now()+span)
	case syscall.SYS_CLOCK_NANOSLEEP:
		const absolute = 1
		until, _ := b.span(t, t.argument(2))
		if t.argument(1)&absolute == 0 {
			until += b.clock.now()
		}
		b.sleep(t, until)
	case syscall.SYS_EPOLL_WAIT, syscall.SYS_EPOLL_PWAIT, sysEpollPwait2, syscall.SYS_POLL, syscall.SYS_PPOLL:
		b.poll(t)
	case syscall.SYS_TGKILL:
		b.summon(t)
	case syscall.SYS_EXIT:
		t.exits = true
	case syscall.SYS_WAIT4, syscall.SYS_WAITID, syscall.SYS_FLOCK:
		t.toEnd, t.blocks = true, true
	case sysGetrandom:
		b.random(t)
	case syscall.SYS_BIND, syscall.SYS_CONNECT:
		b.names(t, t.argument(1), t.argument(2))
	case syscall.SYS_SENDTO:
		b.names(t, t.argument(4), t.argument(5))
	case syscall.SYS_ACCEPT, syscall.SYS_ACCEPT4, syscall.SYS_GETSOCKNAME, syscall.SYS_GETPEERNAME:
		b.tells(t, t.argument(1))
	case syscall.SYS_RECVFROM:
		b.tells(t, t.argument(4))
	case syscall.SYS_SCHED_GETAFFINITY:
		b.processors(t)
	case syscall.SYS_READLINKAT:
		t.hidePath()
	case syscall.SYS_MMAP:
		b.place(t)
	case syscall.SYS_CLOCK_GETTIME, syscall.SYS_GETTIMEOFDAY, syscall.SYS_TIME:
		b.time(t)
	case syscall.SYS_SETPRIORITY:
		t.answer(0) // all others wait for it: on a busy machine a nice thread would hold them up
	}
}

// yields is for a thread that lets others go on, or that has read the clock when it had reached the alarm.
func (b *baton) yields(t *thread) {
	t.answer(0)
	b.overdue()
	if len(b.ready) > 0 && t != t.of.monitor.thread {
		b.yield()
	}
}

// sleep takes the baton until the clock says so.
func (b *baton) sleep(t *thread, until uint64) {
	if t == t.of.monitor.thread {
		b.doze(t)
		return
	}
	b.wait(until)
	b.replace(t)
}

// random answers getrandom.
func (b *baton) random(t *thread) {
	const most = 1 << 16
	data := make([]byte, min(t.argument(1), most))
	b.clock.chance(data)
	if !writeMemory(t.of.id, t.argument(0), data) {
		t.fail(syscall.EFAULT)
		return
	}
	t.answer(int64(len(data)))
}

// processors answers how many there are: one, or up to eight if the seed says so.
func (b *baton) processors(t *thread) {
	const size = 8
	if t.argument(1) < size {
		t.fail(syscall.EINVAL)
		return
	}
	mask := byte(1<<max(b.orders.processors, 1) - 1)
	if !writeMemory(t.of.id, t.argument(2), []byte{size - 1: 0, 0: mask}) {
		t.fail(syscall.EFAULT)
		return
	}
	t.answer(size)
}

// time answers a program that asks the system for the time, and not the vDSO.
func (b *baton) time(t *thread) {
	b.clock.pass(readTakes)
	seconds, rest := b.clock.now()/1e9, b.clock.now()%1e9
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

// word reads a word of a program's memory.
func (b *baton) word(t *thread, at uint64, size int) (uint64, bool) {
	var word [8]byte
	ok := readMemory(t.of.id, at, word[:size])
	return binary.LittleEndian.Uint64(word[:]), ok
}

// span reads a struct timespec.
func (b *baton) span(t *thread, at uint64) (ns uint64, ok bool) {
	var data [16]byte
	ok = readMemory(t.of.id, at, data[:])
	return binary.LittleEndian.Uint64(data[:])*1e9 + binary.LittleEndian.Uint64(data[8:]), ok
}
