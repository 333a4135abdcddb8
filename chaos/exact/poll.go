//go:build linux && amd64

package exact

import "syscall"

// poll handles a thread that waits for descriptors, or for a signal in sigtimedwait.
func (sc *scheduler) poll(t *thread) {
	sc.lookForBurst(t.of)
	sc.clock.pass(pollTakes)
	t.until = sc.pollEnds(t)
	if t.until == sc.clock.now() && t.inspects() { // Go polls like this after it has stopped the world, usually for garbage collection
		sc.clock.pass(collectTakes)
		if !sc.sealed { // a process may map far more than its heap, and one clock serves all processes
			sc.clock.pass(t.of.grown() * collectGrows)
		}
		return
	}
	if t.until > sc.clock.now() || t.until == 0 {
		t.saveSets()
		sc.probe(t)
	}
}

// pollEnds returns the virtual deadline of the thread's poll, or 0 if it has none.
func (sc *scheduler) pollEnds(t *thread) uint64 {
	now := sc.clock.now()
	milliseconds := func(n uint64) uint64 {
		if int32(n) < 0 {
			return 0
		}
		return now + uint64(int32(n))*1e6
	}
	pointer := func(at uint64) uint64 {
		if at == 0 {
			return 0
		}
		span, _ := sc.span(t, at)
		return deadline(now + span)
	}
	switch t.call() {
	case syscall.SYS_POLL:
		return milliseconds(t.argument(2))
	case syscall.SYS_PPOLL, syscall.SYS_RT_SIGTIMEDWAIT:
		return pointer(t.argument(2))
	case syscall.SYS_PSELECT6:
		return pointer(t.argument(4))
	case syscall.SYS_SELECT: // its timeout has microseconds
		at := t.argument(4)
		if at == 0 || t.of.pointer(at) >= never/1_000_000_000 {
			return 0
		}
		return deadline(now + t.of.pointer(at)*1e9 + t.of.pointer(at+8)*1e3)
	case sysEpollPwait2:
		return pointer(t.argument(3))
	default:
		return milliseconds(t.argument(3))
	}
}

// probe makes the thread poll without blocking. If no descriptor is ready, another thread runs.
func (sc *scheduler) probe(t *thread) {
	if sc.pollsDirectly(t) {
		sc.pollDirectly(t)
		return
	}
	before, first := t.regs, !t.polls
	switch t.call() {
	case syscall.SYS_POLL:
		t.regs.Rdx = 0
	case syscall.SYS_PPOLL, syscall.SYS_RT_SIGTIMEDWAIT:
		t.regs.Rdx = zeroSpan
	case syscall.SYS_SELECT, syscall.SYS_PSELECT6:
		t.regs.R8 = zeroSpan
	case sysEpollPwait2:
		t.regs.R10 = zeroSpan
	default:
		t.regs.R10 = 0
	}
	t.changed, t.toEnd, t.polls = true, true, true
	t.after = func() {
		n, interrupted := int64(t.regs.Rax), t.inCall()
		t.regs = before
		if interrupted { // the kernel's code for a restart must not reach the program
			n = -int64(syscall.EINTR)
		}
		if n != 0 && (t.call() != syscall.SYS_RT_SIGTIMEDWAIT || n != -int64(syscall.EAGAIN)) {
			sc.reportRemainder(t)
			t.until, t.polls = 0, false
			t.answer(n)
			return
		}
		t.writeSets(t.sets)
		t.seen = sc.moves
		sc.wait(t.until)
		if first {
			sc.replace(t)
		}
	}
}

// ask takes a thread that is waiting for file descriptors off the wait list, and makes it poll them again.
func (sc *scheduler) ask(t *thread) {
	sc.waiting = without(sc.waiting, t)
	if sc.light != nil {
		sc.holder = t
		sc.lookNow(t)
		return
	}
	if sc.pollsDirectly(t) {
		t.since, sc.stepped = sc.clock.now(), false
		sc.pollDirectly(t)
		return
	}
	t.repeat(t.regs, func() { sc.probe(t) })
	sc.holder = t
}

// saveSets keeps the three descriptor sets of select, which each probe overwrites.
func (t *thread) saveSets() {
	const most = 1 << 20 // limit on the number of descriptors in a set
	t.sets = nil
	if t.call() == syscall.SYS_SELECT || t.call() == syscall.SYS_PSELECT6 {
		size := int(min(uint32(t.argument(0)), most)+63) / 64 * 8
		t.sets = make([]byte, 3*size)
		for i := range 3 {
			_ = readMemory(t.of.id, t.argument(1+i), t.sets[i*size:][:size]) // a set may be null
		}
	}
}

func (t *thread) writeSets(sets []byte) {
	for i, size := 0, len(sets)/3; i < 3 && size > 0; i++ {
		_ = writeMemory(t.of.id, t.argument(1+i), sets[i*size:][:size]) // a set may be null
	}
}

// pollTimedOut answers a poll whose deadline has passed.
func (t *thread) pollTimedOut() {
	switch t.call() {
	case syscall.SYS_RT_SIGTIMEDWAIT:
		t.fail(syscall.EAGAIN)
		return
	case syscall.SYS_SELECT:
		_ = writeMemory(t.of.id, t.argument(4), timespec(0))
	}
	t.writeSets(make([]byte, len(t.sets)))
	t.answer(0)
}

// reprobes reports whether t is merely repeating a poll that found nothing, once tests have begun. Such a repetition
// must take no virtual time and make no random choice, because whether Go's runtime has a thread that polls depends on
// earlier tests.
func (sc *scheduler) reprobes(t *thread) bool { return t.polls && sc.tests.begun > 0 }
