//go:build linux && amd64

package exact

import (
	"cmp"
	"slices"
	"time"
)

// delays bounds the delay that a seed injects into the program. Without a bound, short delays add up until a correct
// program misses any deadline.
type delays struct {
	budget time.Duration // the maximum burst of delay; replenished within refill
	spent  time.Duration // of the budget
	total  time.Duration // injected during the whole run
	booked uint64        // the virtual time up to which delays are accounted for
}

// refill is the time in which the budget is replenished. Only time during which no thread is held counts.
const refill = 100 * time.Millisecond

// newDelays gives the first seeds, and most others, a small budget. The periods are odd, so that each budget is
// combined with each kind of seed in newOrders.
func newDelays(seed uint64) delays {
	d := delays{budget: 16 * time.Millisecond, booked: began}
	switch {
	case seed < 10:
	case seed%25 == 0:
		d.budget = 400 * time.Millisecond
	case seed%5 == 0:
		d.budget = 80 * time.Millisecond
	}
	return d
}

// affords reports whether a wait may last its full time. Half of the budget is kept for brief holds, so that the order
// can still change.
func (d *delays) affords(span time.Duration) bool { return d.spent+span <= d.budget/2 }

// brief returns the maximum duration of a brief hold.
func (d *delays) brief() time.Duration { return max(d.budget-d.spent, 0) / 4 }

// take charges the next span of virtual time to the budget.
func (d *delays) take(span time.Duration) {
	d.spent += span
	d.total += span
	d.booked += uint64(span)
}

// bookDelays updates the delay accounting. It must be called before a hold begins or ends. Overlapping holds count
// once.
func (sc *scheduler) bookDelays() {
	d, now := &sc.orders.delays, sc.clock.now()
	for _, p := range sc.processes {
		if p.monitor.before != 0 { // the program will not see the time since then
			now = min(now, p.monitor.before)
		}
	}
	if now <= d.booked {
		return
	}
	span := time.Duration(now - d.booked)
	if slices.ContainsFunc(sc.waiting, func(t *thread) bool { return t.held }) {
		d.take(span)
		return
	}
	d.spent, d.booked = max(d.spent-min(span, refill)*d.budget/refill, 0), now
}

// endBriefHold ends a brief hold, and reports whether it did. It is called when no thread is runnable, since the hold
// can then change the order no further.
func (sc *scheduler) endBriefHold() bool {
	var first *thread
	for _, t := range sc.waiting {
		switch {
		case !t.held && t.until != 0 && t.until <= sc.clock.now()+uint64(shortestHold):
			return false // Go sleeps for a moment before it steals a goroutine from a held thread
		case t.held && t.briefly &&
			(first == nil || cmp.Or(cmp.Compare(t.rank, first.rank), cmp.Compare(t.until, first.until)) < 0):
			first = t
		}
	}
	if first != nil {
		sc.expired(first)
	}
	return first != nil
}
