//go:build linux && amd64

package exact

import (
	"math/rand/v2"
	"slices"
	"time"
)

// orders lets the seed choose among the schedules that a busy machine could produce. Without it, seeds change little,
// because Go's run queues keep their order.
type orders struct {
	rand *rand.Rand // nil for the default schedule
	// rare is n if one in n system calls preempts its goroutine. 0 means that none does.
	rare int
	// busy is n if one in n preemptions lets time pass for all threads, as on a loaded machine.
	busy int
	made int // number of choices that changed the order
	most int // limit on choices; 0 for no limit, negative for no choices
	// near bounds the random delay until a clock read becomes a preemption point. The delay is readTakes/2 << n, for a
	// random n below near.
	near     int
	next     bool   // preempt the next goroutine that a thread enters
	quit     bool   // Options.Quit: at the last choice, dump the delayed goroutine first
	dumpNext bool   // Options.Next: first dump the goroutine that runs in place of the delayed one
	seek     bool   // waiting for a thread to enter the goroutine to dump
	lost     uint64 // address of the delayed goroutine's g while seeking another, or 0

	seed   uint64 // of the run, or of the current test
	paused bool   // changes of the schedule are suspended
	// processors is the number of CPUs that the program sees. With several, other goroutines can run while a thread is
	// delayed.
	processors       int
	looks            int // number of calls of sooner that could choose an early alarm
	breakpointPolicy breakpointPolicy
	ranks            map[uint64]uint64 // random priority by address of the goroutine's g (ranks.go)
	delays           delays
}

// newOrders chooses where a seed preempts: at system calls, at breakpoints, or at both. Either kind can hide bugs that
// the other finds.
func newOrders(asked Options) orders {
	random := rand.New(rand.NewPCG(asked.Seed, mix(asked.Seed)))
	o := orders{rand: random, rare: 2 << random.IntN(4), busy: 2 << random.IntN(4), near: 1 + random.IntN(12),
		processors: 1 + min(random.IntN(4), 1), seed: asked.Seed, most: asked.Choices, quit: asked.Quit, dumpNext: asked.Next,
		delays: newDelays(asked.Seed)}
	if asked.Seed%4 == 1 { // rotate, so that a short search covers all kinds
		return o
	}
	o.breakpointPolicy = newBreakpointPolicy(random)
	if asked.Seed%2 == 0 {
		o.rare, o.processors = 0, 2<<random.IntN(3)
	}
	if asked.Seed%8 == 4 {
		o.breakpointPolicy, o.processors = rankedPolicy, 8
	}
	return o
}

// restart makes the further choices depend on a new seed, and not on the earlier ones.
func (o *orders) restart(seed uint64) {
	if o.rand != nil {
		o.rand = rand.New(rand.NewPCG(seed, mix(seed)))
	}
	o.seed, o.paused, o.looks, o.next, o.delays.spent, o.ranks = seed, false, 0, false, 0, nil
}

// over reports whether the seed can no longer change the schedule: Options.Orders is off, choices are paused, or their
// limit is reached.
func (o *orders) over() bool { return o.rand == nil || o.paused || o.most != 0 && o.made >= o.most }

// choose counts one departure from the default schedule. loses is the thread that is delayed, and goes is the thread
// that runs instead, or nil if that is not known yet. At the last permitted choice, it arranges the stack dump that
// Options.Quit or Options.Next asks for.
func (o *orders) choose(loses, goes *thread) {
	o.made++
	switch {
	case o.made != o.most:
	case o.quit && loses.of.enters() != nil && loses.schedules(): // then its next goroutine is the one delayed
		o.seek, o.lost = true, 0
		loses.of.guard()
	case o.quit:
		loses.dump()
	case o.dumpNext && goes != nil && goes.of.enters() != nil && goes.schedules():
		o.seek, o.lost = true, 0
		goes.of.guard()
	case o.dumpNext && goes != nil:
		goes.dump()
	case o.dumpNext && loses.of.enters() != nil:
		o.seek, o.lost = true, loses.goroutine()
		loses.of.guard()
	}
}

// denseLooks limits early alarms: after this many calls, orders.sooner chooses one in only half of its calls. A loop
// that reads the clock until a deadline would otherwise stop every few virtual microseconds.
const denseLooks = 1 << 12

// sooner returns either at or a random earlier time. at is the alarm: the virtual time from which a clock read stops
// the running thread. An earlier alarm makes a clock read an extra preemption point.
func (o *orders) sooner(now, at uint64) uint64 {
	const soonest = readTakes / 2
	if o.over() || o.rare == 0 {
		return at
	}
	if o.looks++; o.looks > denseLooks && o.rand.IntN(2) == 0 {
		return at
	}
	return min(at, now+soonest<<o.rand.IntN(o.near))
}

// shake is called before a thread's system call. At random, it delays the thread or preempts its goroutine; if the
// thread is in Go's scheduler, it may preempt the next goroutine that it enters. It reports whether the call has been
// postponed until the thread is scheduled again.
func (sc *scheduler) shake(t *thread) bool {
	o := &sc.orders
	if o.over() || o.rare == 0 || o.rand.IntN(o.rare) != 0 || t == t.of.monitor.thread {
		return false
	}
	if o.processors > 1 && o.rand.IntN(4) != 0 {
		t.first = func() { sc.decide(t) }
		sc.hold(t, longestHold)
		return true
	}
	if o.rand.IntN(2) == 0 && t.of.enters() != nil && t.schedules() {
		o.next = true
		t.of.guard()
		return false
	}
	t.first = func() { sc.decide(t) }
	sc.disturb(t)
	return true
}

// An injected delay of a thread lasts shortestHold << n, for a random n below longestHold: from 16 µs to 33 ms. It is
// shorter if the seed's delay budget does not cover it (delays.go).
const shortestHold, longestHold = 16 * time.Microsecond, 12 // longestHold is an exponent of 2

// hold delays a thread for a random virtual time below shortestHold << doublings, as the kernel of a busy machine
// might. If the budget does not allow that, or the thread has a rank, it is delayed only while other threads can run.
func (sc *scheduler) hold(t *thread, doublings int) {
	sc.orders.choose(t, nil)
	if sc.orders.quit && sc.orders.over() { // dump at once
		sc.ready, sc.holder = slices.Insert(sc.ready, 0, t), nil
		return
	}
	sc.bookDelays()
	span := shortestHold << longestHold
	if t.rank == 0 {
		span = shortestHold << sc.orders.rand.IntN(doublings)
	}
	t.held, t.briefly = true, t.rank != 0 || !sc.orders.delays.affords(span)
	if t.briefly {
		span = min(span, sc.orders.delays.brief())
	}
	sc.wait(sc.clock.now() + uint64(span))
}

// disturb makes Go's sysmon preempt the goroutine of the running thread t at its next function call, so that other
// goroutines run first.
func (sc *scheduler) disturb(t *thread) {
	sc.orders.choose(t, nil)
	sc.ready = slices.Insert(sc.ready, 0, t)
	sc.holder = nil
	sc.bookDelays()
	o := &sc.orders
	turns := 2 + o.rand.IntN(2) // one turn sees the goroutine, the next that it is still running
	span := time.Duration(turns) * slice
	seen := o.rand.IntN(o.busy) == 0 && t.of.monitor.thread != nil && o.delays.affords(span)
	if seen {
		o.delays.take(span)
	}
	sc.watch(t.of, turns, slice, !seen)
}

// pick chooses the thread that runs next, and returns its index in ready. That is 0 by default, and random while the
// seed may change the schedule.
func (o *orders) pick(ready []*thread) int {
	if o.over() || len(ready) == 1 || ready[0].of.monitor.thread == ready[0] {
		return 0
	}
	i := o.rand.IntN(len(ready))
	if i != 0 {
		o.choose(ready[0], ready[i])
		if o.quit && o.over() { // dump at once: the program may exit before its turn
			return 0
		}
	}
	return i
}
