//go:build linux && amd64

package exact

import "math/rand/v2"

// orders lets the seed choose among the schedules that a busy machine could produce. Without it, seeds change little,
// because Go's run queues keep their order.
type orders struct {
	rand *rand.Rand // nil for the default schedule
	// callOdds is n if one in n system calls preempts its goroutine. 0 means that none does.
	callOdds int
	// visibleOdds is n if one in n preemptions lets time pass for all threads, as on a loaded machine.
	visibleOdds int
	made        int // number of choices that changed the order
	limit       int // limit on choices; 0 for no limit, negative for no choices
	// alarmDoublings bounds the random delay until a clock read becomes a preemption point. The delay is readTakes/2 << n, for a
	// random n below near.
	alarmDoublings int
	preemptNext    bool   // preempt the next goroutine that a thread enters
	dumpDelayed    bool   // Options.Quit: at the last choice, dump the delayed goroutine first
	dumpNext       bool   // Options.Next: first dump the goroutine that runs in place of the delayed one
	seeking        bool   // waiting for a thread to enter the goroutine to dump
	delayedG       uint64 // address of the delayed goroutine's g while seeking another, or 0

	seed   uint64 // of the run, or of the current test
	paused bool   // changes of the schedule are suspended
	// processors is the number of CPUs that the program sees. With several, other goroutines can run while a thread is
	// delayed.
	processors       int
	alarmChoices     int // number of calls of sooner that could choose an early alarm
	breakpointPolicy breakpointPolicy
	ranks            map[uint64]uint64 // random priority by address of the goroutine's g (ranks.go)
	delays           delays
}

// newOrders chooses where a seed preempts: at system calls, at breakpoints, or at both. Either kind can hide bugs that
// the other finds.
func newOrders(asked Options) orders {
	random := rand.New(rand.NewPCG(asked.Seed, mix(asked.Seed)))
	o := orders{rand: random, callOdds: 2 << random.IntN(4), visibleOdds: 2 << random.IntN(4), alarmDoublings: 1 + random.IntN(12),
		processors: 1 + min(random.IntN(4), 1), seed: asked.Seed, limit: asked.Choices, dumpDelayed: asked.Quit, dumpNext: asked.Next,
		delays: newDelays(asked.Seed)}
	if asked.Seed%4 == 1 { // rotate, so that a short search covers all kinds
		return o
	}
	o.breakpointPolicy = newBreakpointPolicy(random)
	if asked.Seed%2 == 0 {
		o.callOdds, o.processors = 0, 2<<random.IntN(3)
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
	o.seed, o.paused, o.alarmChoices, o.preemptNext, o.delays.spent, o.ranks = seed, false, 0, false, 0, nil
}

// disabled reports whether the seed can no longer change the schedule: Options.Orders is off, choices are paused, or their
// limit is reached.
func (o *orders) disabled() bool {
	return o.rand == nil || o.paused || o.limit != 0 && o.made >= o.limit
}

// countChoice counts one departure from the default schedule. loses is the thread that is delayed, and goes is the thread
// that runs instead, or nil if that is not known yet. At the last permitted choice, it arranges the stack dump that
// Options.Quit or Options.Next asks for.
func (o *orders) countChoice(loses, goes *thread) {
	o.made++
	switch {
	case o.made != o.limit:
	case o.dumpDelayed && loses.proc.switchPoints() != nil && loses.onG0(): // then its next goroutine is the one delayed
		o.seeking, o.delayedG = true, 0
		loses.proc.trapNextSwitch()
	case o.dumpDelayed:
		loses.dumpStacks()
	case o.dumpNext && goes != nil && goes.proc.switchPoints() != nil && goes.onG0():
		o.seeking, o.delayedG = true, 0
		goes.proc.trapNextSwitch()
	case o.dumpNext && goes != nil:
		goes.dumpStacks()
	case o.dumpNext && loses.proc.switchPoints() != nil:
		o.seeking, o.delayedG = true, loses.goroutine()
		loses.proc.trapNextSwitch()
	}
}

// denseAlarms limits early alarms: after this many calls, orders.sooner chooses one in only half of its calls. A loop
// that reads the clock until a deadline would otherwise stop every few virtual microseconds.
const denseAlarms = 1 << 12

// earlyAlarm returns either at or a random earlier time. at is the alarm: the virtual time from which a clock read stops
// the running thread. An earlier alarm makes a clock read an extra preemption point.
func (o *orders) earlyAlarm(now, at uint64) uint64 {
	const soonest = readCost / 2
	if o.disabled() || o.callOdds == 0 {
		return at
	}
	if o.alarmChoices++; o.alarmChoices > denseAlarms && o.rand.IntN(2) == 0 {
		return at
	}
	return min(at, now+soonest<<o.rand.IntN(o.alarmDoublings))
}

// pick chooses the thread that runs next, and returns its index in ready. That is 0 by default, and random while the
// seed may change the schedule.
func (o *orders) pick(ready []*thread) int {
	if o.disabled() || len(ready) == 1 || ready[0].proc.sysmon.thread == ready[0] {
		return 0
	}
	i := o.rand.IntN(len(ready))
	if i != 0 {
		o.countChoice(ready[0], ready[i])
		if o.dumpDelayed && o.disabled() { // dump at once: the program may exit before its turn
			return 0
		}
	}
	return i
}
