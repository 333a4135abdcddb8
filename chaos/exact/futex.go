//go:build linux && amd64

package exact

import "syscall"

// The operations of futex that programs use.
const (
	futexWait           = 0
	futexWake           = 1
	futexRequeue        = 3
	futexCompareRequeue = 4
	futexWaitBits       = 9
	futexWakeBits       = 10

	// futexOperation masks the flags out of the call's second argument.
	futexOperation = 0x7f
)

// futexes emulates the futex system call, so that the kernel never decides which thread wakes.
type futexes struct {
	clock *clock
	queue *runQueue
}

// handle emulates the wait, wake and requeue operations of the futex system call. The kernel runs all others.
func (fx *futexes) handle(t *thread) {
	at, count := t.argument(0), int64(int32(t.argument(2)))
	switch operation := t.argument(1) & futexOperation; operation {
	case futexWait, futexWaitBits:
		fx.wait(t, at, operation)
	case futexWake, futexWakeBits:
		t.answer(fx.wake(t.proc, at, count))
	case futexCompareRequeue, futexRequeue:
		word, _ := readWord(t, at, 4)
		if operation == futexCompareRequeue && uint32(word) != uint32(t.argument(5)) {
			t.fail(syscall.EAGAIN)
			return
		}
		n := fx.wake(t.proc, at, count)
		t.answer(n + fx.requeue(t.proc, at, t.argument(4), int64(int32(t.argument(3)))))
	default:
		t.stopAtReturn, t.mayBlock = true, true
	}
}

// wait deschedules the thread if the futex word at the address at still has the value that the thread expects.
func (fx *futexes) wait(t *thread, at, operation uint64) {
	word, ok := readWord(t, at, 4)
	if !ok {
		t.fail(syscall.EFAULT)
		return
	}
	if uint32(word) != uint32(t.argument(2)) {
		t.fail(syscall.EAGAIN)
		return
	}

	// The timeout of futexWait is relative, and that of futexWaitBits is absolute.
	var until uint64
	if t.argument(3) != 0 {
		until, _ = readTimespec(t, t.argument(3))
		if operation == futexWait {
			until += fx.clock.now()
		}
		until = toDeadline(until)
	}

	t.futex = at
	if t == t.proc.sysmon.thread && until != 0 {
		until = 0 // sysmon is woken on demand, and never advances the clock
		t.proc.sysmon.parked = true
	}
	fx.queue.wait(until)
}

// wake wakes up to count threads that wait at an address. It returns the number woken. Only threads of p are
// considered, even if another process shares the memory. The bit mask of futexWakeBits is ignored.
func (fx *futexes) wake(p *process, at uint64, count int64) int64 {
	n := int64(0)
	for i := 0; i < len(fx.queue.waiting) && n < count; {
		w := fx.queue.waiting[i]
		if w.futex != at || w.proc != p {
			i++
			continue
		}
		n++
		w.answer(0)
		fx.queue.wake(w)
	}
	return n
}

// requeue requeues up to count waiters to another address.
func (fx *futexes) requeue(p *process, from, to uint64, count int64) int64 {
	n := int64(0)
	for _, w := range fx.queue.waiting {
		if w.futex == from && w.proc == p && n < count {
			w.futex = to
			n++
		}
	}
	return n
}
