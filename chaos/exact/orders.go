//go:build linux && amd64

package exact

import "math/rand/v2"

// orders holds the seed's random choices among the schedules that a busy machine could produce (Options.Orders). The
// explorer carries them out. Without them, seeds change little, because Go's run queues keep their order.
type orders struct {
	// rand is the source of the choices. It is nil for the default schedule.
	rand *rand.Rand
	// callOdds is n if one in n system calls preempts its goroutine. 0 means that none does.
	callOdds int
	// visibleOdds is n if one in n preemptions lets time pass for all threads, as on a loaded machine.
	visibleOdds int
	// made counts the choices that departed from the default schedule.
	made int
	// limit is Options.Choices: 0 for no limit, and negative for no choices.
	limit int
	// alarmDoublings bounds the random delay until a clock read becomes a preemption point. The delay is readCost/2 <<
	// n, for a random n below alarmDoublings.
	alarmDoublings int
	// preemptNext is set if the next goroutine that a thread enters is to be preempted.
	preemptNext bool
	// dumpDelayed is Options.Quit: the last choice dumps all stacks, the delayed goroutine's first.
	dumpDelayed bool
	// dumpNext is Options.Next: that dump begins with the goroutine that runs in place of the delayed one.
	dumpNext bool
	// seeking is set while the dump waits for a thread to enter the goroutine that it is to show first.
	seeking bool
	// delayedG is the address of the delayed goroutine's g while the dump waits for any other goroutine, or 0.
	delayedG uint64

	// seed is the seed of the run, or of the current test.
	seed uint64
	// paused is set while no choices are made: before a test begins, and while goroutines are listed.
	paused bool
	// processors is the number of CPUs that the program sees. With several, other goroutines can run while a thread is
	// delayed.
	processors int
	// alarmChoices counts the calls of earlyAlarm that could choose an early alarm.
	alarmChoices     int
	breakpointPolicy breakpointPolicy
	// ranks maps the address of a goroutine's g to its random priority (ranks.go).
	ranks  map[uint64]uint64
	delays delays
}

// newOrders chooses where a seed preempts: at system calls, at breakpoints, or at both. Either kind can hide bugs that
// the other finds.
func newOrders(options Options) orders {
	random := rand.New(rand.NewPCG(options.Seed, mix(options.Seed)))
	o := orders{rand: random, callOdds: 2 << random.IntN(4), visibleOdds: 2 << random.IntN(4),
		alarmDoublings: 1 + random.IntN(12), processors: 1 + min(random.IntN(4), 1), seed: options.Seed,
		limit: options.Choices, dumpDelayed: options.Quit, dumpNext: options.Next, delays: newDelays(options.Seed)}

	// The strategy rotates with the seed, so that a short search covers all of them. Seeds 1, 5, 9, ... preempt only at
	// system calls, even seeds only at breakpoints, and the others at both.
	if options.Seed%4 == 1 {
		return o
	}
	o.breakpointPolicy = newBreakpointPolicy(random)
	if options.Seed%2 == 0 {
		o.callOdds = 0
		o.processors = 2 << random.IntN(3)
	}
	if options.Seed%8 == 4 {
		o.breakpointPolicy = rankedPolicy
		o.processors = 8
	}
	return o
}

// restart makes the further choices depend on a new seed, and not on the earlier ones.
func (o *orders) restart(seed uint64) {
	if o.rand != nil {
		o.rand = rand.New(rand.NewPCG(seed, mix(seed)))
	}
	o.seed = seed
	o.paused = false
	o.alarmChoices = 0
	o.preemptNext = false
	o.delays.spent = 0
	o.ranks = nil
}

// disabled reports whether the seed can no longer change the schedule: Options.Orders is off, choices are paused, or
// their limit is reached.
func (o *orders) disabled() bool {
	return o.rand == nil || o.paused || (o.limit != 0 && o.made >= o.limit)
}

// countChoice counts one departure from the default schedule. delayed is the thread that has to wait, and next is the
// thread that runs instead, or nil if that is not known yet. At the last permitted choice, it arranges the stack dump
// that Options.Quit or Options.Next asks for.
func (o *orders) countChoice(delayed, next *thread) {
	o.made++

	// A thread on g0 runs no goroutine, so its dump has to wait until it enters one.
	switch {
	case o.made != o.limit:
	case o.dumpDelayed && delayed.proc.switchPoints() != nil && delayed.onG0():
		o.seeking = true
		o.delayedG = 0
		delayed.proc.trapNextSwitch()
	case o.dumpDelayed:
		delayed.dumpStacks()
	case o.dumpNext && next != nil && next.proc.switchPoints() != nil && next.onG0():
		o.seeking = true
		o.delayedG = 0
		next.proc.trapNextSwitch()
	case o.dumpNext && next != nil:
		next.dumpStacks()
	case o.dumpNext && delayed.proc.switchPoints() != nil:
		o.seeking = true
		o.delayedG = delayed.goroutine()
		delayed.proc.trapNextSwitch()
	}
}

// denseAlarms limits early alarms: after this many calls, orders.earlyAlarm chooses one in only half of its calls. A
// loop that reads the clock until a deadline would otherwise stop every few virtual microseconds.
const denseAlarms = 1 << 12

// earlyAlarm returns either at or a random earlier time. at is the alarm: the virtual time from which a clock read
// stops the running thread. An earlier alarm makes a clock read an extra preemption point.
func (o *orders) earlyAlarm(now, at uint64) uint64 {
	const soonest = readCost / 2
	if o.disabled() || o.callOdds == 0 {
		return at
	}
	o.alarmChoices++
	if o.alarmChoices > denseAlarms && o.rand.IntN(2) == 0 {
		return at
	}
	return min(at, now+soonest<<o.rand.IntN(o.alarmDoublings))
}

// pick chooses the thread that runs next, and returns its index in ready. That is 0 by default, and random while the
// seed may change the schedule.
func (o *orders) pick(ready []*thread) int {
	// Sysmon keeps its place at the head of the queue.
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
