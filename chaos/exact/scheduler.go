//go:build linux && amd64

package exact

import (
	"slices"
	"sync/atomic"
	"syscall"
	"time"
)

// scheduler runs one thread of the program at a time, called the holder. When the holder blocks, by default the thread
// that has been runnable longest runs next. So the order depends only on the seed and the threads' own actions.
type scheduler struct {
	clock         *clock
	seed          uint64
	root          *process
	processes     []*process
	holder        *thread
	ready         []*thread // runnable threads, in the order in which they became so
	waiting       []*thread // threads in emulated waits, in the order in which they began
	blockedInCall []*thread // blocked in the kernel until another thread or an external event wakes them
	setxidPending []*thread // have yet to receive sigSetxid
	moves         uint64    // number of times that a thread was resumed
	idle          idle
	ports         portNumbers
	// places is set if address randomisation could not be disabled, so that the scheduler chooses the addresses of
	// mappings (places.go).
	places   bool
	starts   uint64 // number of programs started
	over     bool
	threads  int // number of threads created
	journal  journal
	calls    int64
	warnings warnings
	// stepped is set if the running thread's last stop was invisible to the program, such as a stop by the watchdog,
	// and so must not affect the schedule or the clock.
	stepped bool
	running atomic.Pointer[thread] // for the watchdog: scheduler.holder, or nil while the next one is chosen
	// turns is incremented whenever a thread is resumed, so that the watchdog can tell whether there was a stop since
	// it last looked.
	turns     atomic.Uint64
	spins     spinner
	orders    orders
	delivered [65]atomic.Uint32 // signals delivered to the root process, by number

	light      *light // nil: the program is traced
	wantsLight bool

	sealed bool
	tcp    *tcpWatch // nil unless the run is sealed

	fakePID  bool
	observes bool            // observe the calls in observedCalls
	inARow   int             // observed calls since the last intercepted one
	paths    map[string]bool // the names of the program's Unix sockets
	input    string          // the file behind the program's standard input

	inherited []string // the files that the program inherited at its start
	listens   bool     // the program has bound a socket
	files     fileClock
	network   network
	hang      hangs
	leaks     leakCheck
	tests     tests

	observation observation
}

func newScheduler(c *clock, o Options) *scheduler {
	seed := o.Seed
	c.seedRandom(seed)
	b := &scheduler{clock: c, seed: seed, ports: newPortNumbers(seed), journal: journal{o.Journal}, wantsLight: o.Light && !o.Orders}
	b.fakePID, b.observation.observer = o.FakePID, o.Observer
	b.observes, b.paths = !b.wantsLight, map[string]bool{}
	b.tests.wanted, b.leaks.wanted, b.hang.detects, b.network.wanted = o.Tests, o.Leaks, o.Deadlocks, o.PrivateNetwork
	if o.Limit > 0 {
		b.hang.limit = time.Now().Add(o.Limit)
	}
	b.spins.calm, b.sealed = o.Calm || o.Sealed, o.Sealed
	c.pace = usualPace
	if b.wantsLight {
		c.pace = lightPace
	}
	c.called()
	if o.Orders {
		b.orders = newOrders(o)
	}
	return b
}

// pass is the scheduler's main loop. It runs the threads until the program exits.
func (sc *scheduler) pass() {
	for sc.enforceLimit(); !sc.over; sc.enforceLimit() {
		sc.setxidPending = slices.DeleteFunc(sc.setxidPending, sc.rouse)
		if sc.holder == nil {
			sc.next()
			continue
		}
		t := sc.holder
		status, ended, blocked := sc.run(t)
		switch {
		case ended:
			sc.ended(t)
		case blocked:
			sc.leave(t)
		default:
			sc.stopped(t, status)
		}
		if sc.mayReturn() && !sc.over {
			sc.settle()
		}
		if sc.over {
			break
		}
		if status == int(syscall.SIGSTOP) && sc.stepped && t == sc.holder {
			continue // the watchdog acts in real time, so its stop must end neither a wait nor a slice
		}
		sc.overdue()
		if t == sc.holder && sc.clock.now() >= t.since+uint64(slice) && t.idles() {
			sc.timeOver(t)
		}
		if t == sc.holder && t.idles() && sc.mayBeStuck() { // Go's scheduler may run a fast ticker for ever
			sc.yield()
		}
	}
	for _, p := range sc.processes {
		_ = syscall.Kill(p.id, syscall.SIGKILL)
		p.reap()
	}
}

// next schedules a runnable thread: the first in the queue, unless the seed picks another. If there is none, it calls
// expire.
func (sc *scheduler) next() {
	sc.checkStuck()
	sc.wakeMonitor()
	sc.ready = slices.DeleteFunc(sc.ready, func(t *thread) bool {
		if t.of.paused {
			t.of.parked = append(t.of.parked, t)
		}
		return t.of.paused
	})
	if len(sc.ready) == 0 {
		sc.expire()
		return
	}
	i := sc.orders.pick(sc.ready)
	t := sc.ready[i]
	sc.ready = slices.Delete(sc.ready, i, i+1)
	sc.holder, t.since, sc.stepped = t, sc.clock.now(), false
	if first := t.first; first != nil {
		t.first = nil
		first()
	}
}

// yield moves the running thread to the end of the run queue.
func (sc *scheduler) yield() {
	sc.ready = append(sc.ready, sc.holder)
	sc.holder = nil
}

// wait deschedules the running thread until another thread wakes it, or the virtual clock reaches until.
func (sc *scheduler) wait(until uint64) {
	t := sc.holder
	t.until = until
	sc.waiting = append(sc.waiting, t)
	sc.holder = nil
}

// woken moves a thread whose wait is over to the ready queue.
func (sc *scheduler) woken(t *thread) {
	sc.waiting = without(sc.waiting, t)
	t.until, t.futex, t.polls = 0, 0, false
	sc.ready = append(sc.ready, t)
	if m := &t.of.monitor; m.thread == t {
		m.dozes = false // otherwise it could be queued twice
	}
}

func without(from []*thread, t *thread) []*thread {
	return slices.DeleteFunc(from, func(x *thread) bool { return x == t })
}

// overdue wakes the threads whose deadlines passed while others were running.
func (sc *scheduler) overdue() {
	for {
		t := sc.first()
		if t == nil || t.until > sc.clock.now() {
			return
		}
		sc.expired(t)
	}
}

// setAlarm sets the virtual time from which a clock read by t stops the thread, so that others can run. That is the end
// of t's time slice or, if other threads are runnable, 20 µs from now. It is never later than the earliest deadline of
// a waiting thread, and the seed may move it earlier.
func (sc *scheduler) setAlarm(t *thread) {
	const short = 20_000 // nanoseconds until the alarm if other threads are runnable
	at := t.since + uint64(slice)
	if len(sc.ready) > 0 {
		at = sc.clock.now() + short
	}
	if first := sc.first(); first != nil {
		at = min(at, first.until)
	}
	if t != t.of.monitor.thread { // it is never preempted, and how many calls it makes depends on earlier tests
		at = sc.orders.sooner(sc.clock.now(), at)
	}
	sc.clock.alarm(at)
}

// first returns the waiting thread with the earliest deadline, or nil.
func (sc *scheduler) first() *thread {
	var first *thread
	for _, t := range sc.waiting {
		if t.until != 0 && (first == nil || t.until < first.until) {
			first = t
		}
	}
	return first
}

// expired wakes a thread whose deadline has passed.
func (sc *scheduler) expired(t *thread) {
	switch {
	case t.held || t.resting: // it has no call to answer
		sc.bookDelays()
		t.held, t.resting, t.rank = false, false, 0
	case t.futex != 0:
		t.fail(syscall.ETIMEDOUT)
	case t.polls:
		t.pollTimedOut()
	default:
		t.answer(0)
	}
	sc.woken(t)
}

// expire is called when no thread is runnable. If nothing else wakes one, it advances the clock to the next deadline.
func (sc *scheduler) expire() {
	if sc.mayReturn() && sc.settle() {
		return
	}
	for _, t := range sc.waiting {
		if t.polls && t.seen != sc.moves && !t.of.paused {
			sc.ask(t)
			return
		}
	}
	if sc.endBriefHold() {
		return
	}
	t := sc.first()
	if t == nil && sc.checkDeadlock() {
		return
	}
	if t == nil || sc.followsRealTime() && !t.resting {
		sc.rest(t)
		return
	}
	if sc.recheckBlocked(t.until) {
		return
	}
	sc.clock.reach(t.until)
	sc.expired(t)
}
