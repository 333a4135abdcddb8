//go:build linux && amd64

package exact

import (
	"errors"
	"syscall"
)

// poller emulates the system calls that wait for file descriptors. It polls without blocking, and lets the thread wait
// in the run queue, so that timeouts follow the virtual clock.
type poller struct {
	mode     *mode
	clock    *clock
	progress *progress
	queue    *runQueue
	sysmon   *sysmonDriver
	network  *network
}

// handle emulates a call that waits for descriptors, or for a signal in sigtimedwait.
func (pl *poller) handle(t *thread) {
	pl.network.checkBurst(t.proc)
	pl.clock.advance(pollCost)
	t.deadline = pl.pollDeadline(t)

	// Go polls with a zero timeout on the system stack after it has stopped the world, usually for a garbage
	// collection. This is where a collection takes its virtual time.
	if t.deadline == pl.clock.now() && t.inSystemStack() {
		pl.clock.advance(gcCost)
		if !pl.mode.sealed { // a process may map far more than its heap, and one clock serves all processes
			pl.clock.advance(t.proc.memoryGrowth() * gcCostPerMiB)
		}
		return
	}

	// A poll with a zero timeout cannot block, so it goes to the kernel unchanged.
	if t.deadline > pl.clock.now() || t.deadline == 0 {
		t.saveSets()
		pl.probe(t)
	}
}

// pollDeadline returns the virtual deadline of the thread's poll, or 0 if it has none.
func (pl *poller) pollDeadline(t *thread) uint64 {
	now := pl.clock.now()
	milliseconds := func(n uint64) uint64 {
		if int32(n) < 0 {
			return 0
		}
		return now + uint64(int32(n))*1e6
	}
	timespecAt := func(at uint64) uint64 {
		if at == 0 {
			return 0
		}
		span, _ := readTimespec(t, at)
		return toDeadline(now + span)
	}

	switch t.call() {
	case syscall.SYS_POLL:
		return milliseconds(t.argument(2))
	case syscall.SYS_PPOLL, syscall.SYS_RT_SIGTIMEDWAIT:
		return timespecAt(t.argument(2))
	case syscall.SYS_PSELECT6:
		return timespecAt(t.argument(4))
	case syscall.SYS_SELECT: // its timeout has microseconds
		at := t.argument(4)
		if at == 0 || t.proc.word(at) >= never/1_000_000_000 {
			return 0
		}
		return toDeadline(now + t.proc.word(at)*1e9 + t.proc.word(at+8)*1e3)
	case sysEpollPwait2:
		return timespecAt(t.argument(3))
	default:
		return milliseconds(t.argument(3))
	}
}

// probe makes the thread poll without blocking. If no descriptor is ready, another thread runs.
func (pl *poller) probe(t *thread) {
	if pl.pollsDirectly(t) {
		pl.pollDirectly(t)
		return
	}

	// Replace the call's timeout by zero.
	before, first := t.regs, !t.polling
	switch t.call() {
	case syscall.SYS_POLL:
		t.regs.Rdx = 0
	case syscall.SYS_PPOLL, syscall.SYS_RT_SIGTIMEDWAIT:
		t.regs.Rdx = zeroTimespec
	case syscall.SYS_SELECT, syscall.SYS_PSELECT6:
		t.regs.R8 = zeroTimespec
	case sysEpollPwait2:
		t.regs.R10 = zeroTimespec
	default:
		t.regs.R10 = 0
	}

	t.regsDirty = true
	t.stopAtReturn = true
	t.polling = true
	t.onReturn = func() {
		n, interrupted := int64(t.regs.Rax), t.interruptedInCall()
		t.regs = before
		if interrupted { // the kernel's code for a restart must not reach the program
			n = -int64(syscall.EINTR)
		}
		// For sigtimedwait, EAGAIN means that nothing is ready.
		if n != 0 && (t.call() != syscall.SYS_RT_SIGTIMEDWAIT || n != -int64(syscall.EAGAIN)) {
			reportRemainder(t, pl.clock.now())
			t.deadline = 0
			t.polling = false
			t.answer(n)
			return
		}

		// Nothing is ready. The thread waits until scheduler.handleIdle makes it poll again, or until its deadline.
		t.writeSets(t.selectSets)
		t.polledAt = pl.progress.resumes
		pl.queue.wait(t.deadline)
		if first {
			pl.sysmon.handOffIfGoroutine(t)
		}
	}
}

// pollAgain takes a thread that is waiting for file descriptors off the wait list, and makes it poll them again.
func (pl *poller) pollAgain(t *thread) {
	pl.queue.waiting = without(pl.queue.waiting, t)

	if pl.mode.untraced {
		pl.queue.current = t
		pl.pollInTracer(t)
		return
	}
	if pl.pollsDirectly(t) {
		t.scheduledAt = pl.clock.now()
		pl.progress.invisibleStop = false
		pl.pollDirectly(t)
		return
	}

	t.repeat(t.regs, func() { pl.probe(t) })
	pl.queue.current = t
}

// saveSets keeps the three descriptor sets of select, which each probe overwrites.
func (t *thread) saveSets() {
	const most = 1 << 20 // limit on the number of descriptors in a set
	t.selectSets = nil
	if t.call() == syscall.SYS_SELECT || t.call() == syscall.SYS_PSELECT6 {
		size := int(min(uint32(t.argument(0)), most)+63) / 64 * 8
		t.selectSets = make([]byte, 3*size)
		for i := range 3 {
			_ = readMemory(t.proc.id, t.argument(1+i), t.selectSets[i*size:][:size]) // a set may be null
		}
	}
}

// writeSets overwrites the three descriptor sets of the thread's select call.
func (t *thread) writeSets(sets []byte) {
	for i, size := 0, len(sets)/3; i < 3 && size > 0; i++ {
		_ = writeMemory(t.proc.id, t.argument(1+i), sets[i*size:][:size]) // a set may be null
	}
}

// pollTimedOut answers a poll whose deadline has passed.
func (t *thread) pollTimedOut() {
	switch t.call() {
	case syscall.SYS_RT_SIGTIMEDWAIT:
		t.fail(syscall.EAGAIN)
		return
	case syscall.SYS_SELECT:
		_ = writeMemory(t.proc.id, t.argument(4), timespec(0))
	}
	t.writeSets(make([]byte, len(t.selectSets)))
	t.answer(0)
}

// pollsDirectly reports whether the tracer can poll on the thread's behalf, which saves two ptrace stops per poll. It
// can for epoll calls in a sealed run.
func (pl *poller) pollsDirectly(t *thread) bool {
	return pl.mode.sealed && (t.call() == syscall.SYS_EPOLL_WAIT || t.call() == syscall.SYS_EPOLL_PWAIT)
}

// pollDirectly replaces probe for a thread for which pollsDirectly is true: the tracer itself checks whether
// the thread's descriptors are ready.
func (pl *poller) pollDirectly(t *thread) {
	first := !t.polling
	pl.queue.current = t
	pl.network.awaitDelivery(t.proc)
	pl.pollInTracer(t)
	if pl.queue.current != t && first {
		pl.sysmon.handOffIfGoroutine(t)
	}
}

// pollInTracer handles a thread's epoll wait by polling a copy of its epoll descriptor without blocking. It answers the
// call if a descriptor is ready, the poll fails or the timeout has expired, and otherwise deschedules the thread.
func (pl *poller) pollInTracer(t *thread) {
	n, err := pollNow(t.proc.id, int(t.argument(0)), t.argument(1), int(t.argument(2)))
	if e := syscall.Errno(0); errors.As(err, &e) && e != syscall.EINTR {
		n = -int64(e)
	}

	if n != 0 || (t.deadline != 0 && t.deadline <= pl.clock.now()) {
		t.deadline = 0
		t.polling = false
		t.answer(n)
		return
	}
	t.polling = true
	t.polledAt = pl.progress.resumes
	pl.queue.wait(t.deadline)
}
