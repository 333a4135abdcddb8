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
	rare int        // 1 in rare calls preempts its goroutine; 0 for none
	busy int        // 1 in busy preemptions advances the clock for all threads, as on a loaded machine
	made int        // choices that changed the order
	most int        // limit on choices; 0 for no limit, negative for no choices
	near int        // range of the delay until a clock read becomes a preemption point, in doublings
	next bool       // preempt the next goroutine that a thread enters
	quit bool       // at the last choice, dump the goroutines, the preempted one first
	tell bool       // dump its successor first instead
	seek bool       // still looking for the goroutine to dump
	lost uint64     // address of the preempted goroutine

	seed             uint64 // of the run, or of the current test
	paused           bool   // no choices are made for now
	processors       int    // CPUs that the program sees; with several, others run while a thread is held
	looks            int    // number of stops at clock reads chosen so far
	breakpointPolicy breakpointPolicy
	ranks            map[uint64]uint64 // by goroutine
	delays           delays
}

// newOrders chooses where a seed preempts: at system calls, at breakpoints, or at both. Either kind can hide bugs that
// the other finds.
func newOrders(asked Options) orders {
	random := rand.New(rand.NewPCG(asked.Seed, mix(asked.Seed)))
	o := orders{rand: random, rare: 2 << random.IntN(4), busy: 2 << random.IntN(4), near: 1 + random.IntN(12),
		processors: 1 + min(random.IntN(4), 1), seed: asked.Seed, most: asked.Choices, quit: asked.Quit, tell: asked.Next,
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

// over reports whether no choice may be made.
func (o *orders) over() bool { return o.rand == nil || o.paused || o.most != 0 && o.made >= o.most }

// choose counts a scheduling choice. At the last choice it may request a stack dump, from the preempted goroutine or
// from its successor. A nil thread means that the successor is not known yet.
func (o *orders) choose(loses, goes *thread) {
	o.made++
	switch {
	case o.made != o.most:
	case o.quit && loses.of.enters() != nil && loses.schedules(): // then its next goroutine is the one delayed
		o.seek, o.lost = true, 0
		loses.of.guard()
	case o.quit:
		loses.dump()
	case o.tell && goes != nil && goes.of.enters() != nil && goes.schedules():
		o.seek, o.lost = true, 0
		goes.of.guard()
	case o.tell && goes != nil:
		goes.dump()
	case o.tell && loses.of.enters() != nil:
		o.seek, o.lost = true, loses.goroutine()
		loses.of.guard()
	}
}

// denseLooks is the number of stops at clock reads that may follow each other closely. After that only half do: a loop
// that reads the clock until a deadline would otherwise stop every few virtual microseconds.
const denseLooks = 1 << 12

// sooner returns a random alarm time no later than at, which makes a clock read an extra preemption point.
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

// shake randomly preempts the goroutine of a thread that is about to make a system call, or its next goroutine if it
// has none now. It reports whether the call must wait.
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

// A thread is held for between 16 microseconds and 33 milliseconds, if the seed's budget allows it (delays.go).
const shortestHold, longestHold = 16 * time.Microsecond, 12 // doublings

// hold deschedules a thread for a random time, as the kernel might.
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

// disturb preempts the holder's goroutine at its next function call, so that other goroutines run first.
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

// draw returns the index of the thread that runs next.
func (o *orders) draw(ready []*thread) int {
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
