//go:build linux && amd64

package exact

import "syscall"

// poll handles a thread that waits for descriptors.
func (sc *scheduler) poll(t *thread) {
	sc.lookForBurst(t.of)
	sc.clock.pass(pollTakes)
	t.until = sc.pollEnds(t)
	if t.until == sc.clock.now() && t.inspects() { // Go polls like this after it has stopped the world, usually for garbage collection
		sc.clock.pass(collectTakes + t.of.grown()*collectGrows)
		return
	}
	if t.until > sc.clock.now() || t.until == 0 {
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
		return now + span
	}
	switch t.call() {
	case syscall.SYS_POLL:
		return milliseconds(t.argument(2))
	case syscall.SYS_PPOLL:
		return pointer(t.argument(2))
	case sysEpollPwait2:
		return pointer(t.argument(3))
	default:
		return milliseconds(t.argument(3))
	}
}

// probe makes the thread poll without blocking. If no descriptor is ready, another thread runs.
func (sc *scheduler) probe(t *thread) {
	before, first := t.regs, !t.polls
	switch t.call() {
	case syscall.SYS_POLL:
		t.regs.Rdx = 0
	case syscall.SYS_PPOLL:
		t.regs.Rdx = zeroSpan
	case sysEpollPwait2:
		t.regs.R10 = zeroSpan
	default:
		t.regs.R10 = 0
	}
	t.changed, t.toEnd, t.polls = true, true, true
	t.after = func() {
		n := int64(t.regs.Rax)
		t.regs = before
		if n != 0 {
			t.until, t.polls = 0, false
			t.answer(n)
			return
		}
		t.seen = sc.moves
		sc.wait(t.until)
		if first {
			sc.replace(t)
		}
	}
}

// ask makes a thread that waits for descriptors poll again.
func (sc *scheduler) ask(t *thread) {
	sc.waiting = without(sc.waiting, t)
	if sc.light != nil {
		sc.holder = t
		sc.lookNow(t)
		return
	}
	t.repeat(t.regs, func() { sc.probe(t) })
	sc.holder = t
}
