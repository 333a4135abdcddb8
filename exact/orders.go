//go:build linux && amd64

package exact

import (
	"math/rand/v2"
	"slices"
	"time"
)

// orders has the seed choose among the orders that a busy machine could bring about. Seeds alone change little: Go's
// queues keep theirs.
type orders struct {
	dice *rand.Rand // nil: the order is always the plain one
	rare int        // one call in so many interrupts its goroutine; 0: none does
	busy int        // after one interruption in so many all see the time that it takes: the machine was busy with something else
	made int        // choices that changed the order
	most int        // so many are made; 0: there is no limit; below: none is
	near int        // how soon a look at the clock is one more place to interrupt, in doublings of time
	next bool       // the next goroutine that a thread runs loses the processor
	quit bool       // at the last one the program is to print its goroutines: first the one that loses the processor
	tell bool       // or the one that goes on in its place
	seek bool       // that one is looked for
	lost uint64     // where the goroutine is that has lost the processor

	processors       int // that the program sees: with several, others go on while a thread stands still
	looks            int // how often the next stop at the clock was drawn
	breakpointPolicy breakpointPolicy
	delays           delays
}

// newOrders chooses where a seed preempts: at system calls, at breakpoints, or at both. Either kind can hide bugs that
// the other finds.
func newOrders(asked Options) orders {
	dice := rand.New(rand.NewPCG(asked.Seed, mix(asked.Seed)))
	o := orders{dice: dice, rare: 2 << dice.IntN(4), busy: 2 << dice.IntN(4), near: 1 + dice.IntN(12), processors: 1 + min(dice.IntN(4), 1),
		most: asked.Choices, quit: asked.Quit, tell: asked.Next, delays: newDelays(asked.Seed)}
	if asked.Seed%4 == 1 { // in turn, so that a short search has all kinds
		return o
	}
	o.breakpointPolicy = newSnaring(dice)
	if asked.Seed%2 == 0 {
		o.rare, o.processors = 0, 2<<dice.IntN(3)
	}
	return o
}

// over reports whether all choices have been made.
func (o *orders) over() bool { return o.dice == nil || o.most != 0 && o.made >= o.most }

// choose counts a scheduling choice. At the last choice it may request a stack dump, from the preempted goroutine or
// from its successor. A nil thread means that the successor is not known yet.
func (o *orders) choose(loses, goes *thread) {
	o.made++
	switch {
	case o.made != o.most:
	case o.quit && loses.of.enters() != nil && loses.schedules(): // then it is the next goroutine that has to wait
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

// denseLooks is how many stops at the clock may follow each other closely. After that only half do: a loop that reads
// the clock until a deadline would stop every few microseconds of it.
const denseLooks = 1 << 12

// sooner is when the holder is to stop at a look at the clock: that is one more place to interrupt it.
func (o *orders) sooner(now, at uint64) uint64 {
	const soonest = readTakes / 2
	if o.over() || o.rare == 0 {
		return at
	}
	if o.looks++; o.looks > denseLooks && o.dice.IntN(2) == 0 {
		return at
	}
	return min(at, now+soonest<<o.dice.IntN(o.near))
}

// shake randomly preempts the goroutine of a thread that is about to make a system call, or its next goroutine if it
// has none now. It reports whether the call must wait.
func (sc *scheduler) shake(t *thread) bool {
	o := &sc.orders
	if o.over() || o.rare == 0 || o.dice.IntN(o.rare) != 0 || t == t.of.monitor.thread {
		return false
	}
	if o.processors > 1 && o.dice.IntN(4) != 0 {
		t.first = func() { sc.decide(t) }
		sc.hold(t, longestHold)
		return true
	}
	if o.dice.IntN(2) == 0 && t.of.enters() != nil && t.schedules() {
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

// hold has the system take the processor from a thread.
func (sc *scheduler) hold(t *thread, doublings int) {
	sc.orders.choose(t, nil)
	if sc.orders.quit && sc.orders.over() { // it prints at once
		sc.ready, sc.holder = slices.Insert(sc.ready, 0, t), nil
		return
	}
	sc.bookDelays()
	span := shortestHold << sc.orders.dice.IntN(doublings)
	t.held, t.briefly = true, !sc.orders.delays.affords(span)
	if t.briefly {
		span = min(span, sc.orders.delays.brief())
	}
	sc.wait(sc.clock.now() + uint64(span))
}

// disturb takes the processor from the holder's goroutine. It loses it when it next calls a function, and others come
// first.
func (sc *scheduler) disturb(t *thread) {
	sc.orders.choose(t, nil)
	sc.ready = slices.Insert(sc.ready, 0, t)
	sc.holder = nil
	sc.bookDelays()
	o := &sc.orders
	turns := 2 + o.dice.IntN(2) // one turn sees who runs, the next one that it still does
	span := time.Duration(turns) * slice
	seen := o.dice.IntN(o.busy) == 0 && t.of.monitor.thread != nil && o.delays.affords(span)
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
	i := o.dice.IntN(len(ready))
	if i != 0 {
		o.choose(ready[0], ready[i])
		if o.quit && o.over() { // it prints at once: the program may end before its turn
			return 0
		}
	}
	return i
}
