//go:build linux && amd64

package exact

import (
	"slices"
	"time"
)

// delays bounds the time that a seed takes from the program. Without a bound, short waits add up until a correct
// program misses any deadline.
type delays struct {
	budget time.Duration // the most that is taken in one go; it comes back within refill
	spent  time.Duration // of the budget
	total  time.Duration // taken in the whole run
	booked uint64        // until when, by the program's clock
}

// refill is measured in the program's own time, during which no thread is held.
const refill = 100 * time.Millisecond

// newDelays makes the first seeds and most others gentle. The periods are odd, so that each budget meets each kind of
// seed in newOrders.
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

// brief is the longest time that a brief hold may last.
func (d *delays) brief() time.Duration { return max(d.budget-d.spent, 0) / 4 }

// take books the next span as taken from the program.
func (d *delays) take(span time.Duration) {
	d.spent += span
	d.total += span
	d.booked += uint64(span)
}

// bookDelays brings the account up to date. It must be called before a hold begins or ends. Holds that overlap count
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

// endBriefHold is for when no thread can go on: a brief hold has then changed the order as far as it can. It reports
// whether it ended one.
func (sc *scheduler) endBriefHold() bool {
	var first *thread
	for _, t := range sc.waiting {
		switch {
		case !t.held && t.until != 0 && t.until <= sc.clock.now()+uint64(shortestHold):
			return false // Go sleeps for a moment before it steals a goroutine from a held thread
		case t.held && t.briefly && (first == nil || t.until < first.until):
			first = t
		}
	}
	if first != nil {
		sc.expired(first)
	}
	return first != nil
}
