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

	// current is the one thread that may run, or nil while the next one is chosen.
	current *thread
	// ready lists the runnable threads, in the order in which they run by default.
	ready []*thread
	// waiting lists the threads in emulated waits, such as a futex or a sleep, in the order in which they began.
	waiting []*thread
	// blockedInCall lists the threads that are blocked in the kernel, until another thread or an external event wakes
	// them.
	blockedInCall []*thread
}

// push adds t to the end of the runnable threads.
func (q *runQueue) push(t *thread) { q.ready = append(q.ready, t) }

// pushFront makes t the first of the runnable threads.
func (q *runQueue) pushFront(t *thread) { q.ready = slices.Insert(q.ready, 0, t) }

// yield moves the running thread to the end of the run queue.
func (q *runQueue) yield() {
	q.push(q.current)
	q.current = nil
}

// wait deschedules the current thread until another thread wakes it, or the virtual clock reaches deadline. A deadline
// of 0 means none.
func (q *runQueue) wait(deadline uint64) {
	t := q.current
	t.deadline = deadline
	q.waiting = append(q.waiting, t)
	q.current = nil
}

// wake moves a thread whose wait is over to the ready queue.
func (q *runQueue) wake(t *thread) {
	q.waiting = without(q.waiting, t)
	t.deadline = 0
	t.futex = 0
	t.polling = false
	q.push(t)
	if m := &t.proc.sysmon; m.thread == t {
		m.parked = false // otherwise it could be queued twice
	}
}

func without(from []*thread, t *thread) []*thread {
	return slices.DeleteFunc(from, func(x *thread) bool { return x == t })
}

// wakeOverdue wakes the threads whose deadlines passed while others were running.
func (q *runQueue) wakeOverdue() {
	for {
		t := q.earliest()
		if t == nil || t.deadline > q.clock.now() {
			return
		}
		q.timeOut(t)
	}
}

// earliest returns the waiting thread with the earliest deadline, or nil.
func (q *runQueue) earliest() *thread {
	var first *thread
	for _, t := range q.waiting {
		if t.deadline != 0 && (first == nil || t.deadline < first.deadline) {
			first = t
		}
	}
	return first
}

// timeOut wakes a thread whose deadline has passed, and gives its system call the result of a timeout.
func (q *runQueue) timeOut(t *thread) {
	switch {
	case t.held || t.awaitsTest: // it has no call to answer
		q.accountDelays()
		t.held = false
		t.awaitsTest = false
		t.rank = 0
	case t.futex != 0:
		t.fail(syscall.ETIMEDOUT)
	case t.polling:
		t.pollTimedOut()
	default:
		t.answer(0)
	}
	q.wake(t)
}
