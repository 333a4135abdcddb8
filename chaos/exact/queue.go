//go:build linux && amd64

package exact

import (
	"slices"
	"syscall"
)

// runQueue records which thread runs, which threads are runnable, and which ones wait. It ends a wait when the virtual
// clock reaches the wait's deadline.
type runQueue struct {
	clock  *clock
	procs  *processTable
	delays *delays

	holder        *thread
	ready         []*thread // runnable threads, in the order in which they became so
	waiting       []*thread // threads in emulated waits, in the order in which they began
	blockedInCall []*thread // blocked in the kernel until another thread or an external event wakes them
}

// push adds t to the end of the runnable threads.
func (q *runQueue) push(t *thread) { q.ready = append(q.ready, t) }

// pushFront makes t the first of the runnable threads.
func (q *runQueue) pushFront(t *thread) { q.ready = slices.Insert(q.ready, 0, t) }

// yield moves the running thread to the end of the run queue.
func (q *runQueue) yield() {
	q.push(q.holder)
	q.holder = nil
}

// wait deschedules the running thread until another thread wakes it, or the virtual clock reaches until.
func (q *runQueue) wait(until uint64) {
	t := q.holder
	t.until = until
	q.waiting = append(q.waiting, t)
	q.holder = nil
}

// woken moves a thread whose wait is over to the ready queue.
func (q *runQueue) woken(t *thread) {
	q.waiting = without(q.waiting, t)
	t.until, t.futex, t.polls = 0, 0, false
	q.push(t)
	if m := &t.of.monitor; m.thread == t {
		m.dozes = false // otherwise it could be queued twice
	}
}

func without(from []*thread, t *thread) []*thread {
	return slices.DeleteFunc(from, func(x *thread) bool { return x == t })
}

// overdue wakes the threads whose deadlines passed while others were running.
func (q *runQueue) overdue() {
	for {
		t := q.first()
		if t == nil || t.until > q.clock.now() {
			return
		}
		q.expired(t)
	}
}

// first returns the waiting thread with the earliest deadline, or nil.
func (q *runQueue) first() *thread {
	var first *thread
	for _, t := range q.waiting {
		if t.until != 0 && (first == nil || t.until < first.until) {
			first = t
		}
	}
	return first
}

// expired wakes a thread whose deadline has passed.
func (q *runQueue) expired(t *thread) {
	switch {
	case t.held || t.resting: // it has no call to answer
		q.bookDelays()
		t.held, t.resting, t.rank = false, false, 0
	case t.futex != 0:
		t.fail(syscall.ETIMEDOUT)
	case t.polls:
		t.pollTimedOut()
	default:
		t.answer(0)
	}
	q.woken(t)
}
