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
	// budget is the most delay that can be injected in one burst. The constant refill is the time that an empty budget
	// takes to be replenished.
	budget time.Duration
	spent  time.Duration // the part of budget that is used up
	total  time.Duration // all delay injected during the run
	booked uint64        // the virtual time up to which delays are accounted for
}

// refill is the virtual time in which an empty delay budget is replenished. Only time during which no thread is delayed
// counts.
const refill = 100 * time.Millisecond

// newDelays returns the delay budget for a seed. It is small, except that from seed 10 on, multiples of 5 get a larger
// budget and multiples of 25 the largest. These periods are odd, while newOrders varies its strategy with periods 2, 4
// and 8, so each budget is combined with each strategy.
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

// affords reports whether the budget allows delaying a thread for the whole of span. Half of the budget is reserved for
// brief delays (see thread.briefly), so that the seed can still change the order of goroutines.
func (d *delays) affords(span time.Duration) bool { return d.spent+span <= d.budget/2 }

// brief returns the longest time for which a thread may be delayed when the budget does not allow a full delay: a
// quarter of what is left.
func (d *delays) brief() time.Duration { return max(d.budget-d.spent, 0) / 4 }

// take charges the next span of virtual time to the budget.
func (d *delays) take(span time.Duration) {
	d.spent += span
	d.total += span
	d.booked += uint64(span)
}

// bookDelays accounts for the virtual time since its last call: it charges that time to the delay budget if a thread
// was being delayed, and otherwise replenishes the budget. It must be called before any thread's delay begins or ends.
// Overlapping delays count once.
func (q *runQueue) bookDelays() {
	d, now := q.delays, q.clock.now()
	for _, p := range q.procs.processes {
		if p.monitor.before != 0 { // the program will not see the time since then
			now = min(now, p.monitor.before)
		}
	}
	if now <= d.booked {
		return
	}
	span := time.Duration(now - d.booked)
	if slices.ContainsFunc(q.waiting, func(t *thread) bool { return t.held }) {
		d.take(span)
		return
	}
	d.spent, d.booked = max(d.spent-min(span, refill)*d.budget/refill, 0), now
}

// endBriefHold resumes one thread that is delayed only briefly (see thread.briefly), and reports whether it did. It is
// called when no thread is runnable, since delaying the thread further would not change the order. It does nothing if
// an undelayed thread is about to wake.
func (q *runQueue) endBriefHold() bool {
	var first *thread
	for _, t := range q.waiting {
		switch {
		case !t.held && t.until != 0 && t.until <= q.clock.now()+uint64(shortestHold):
			return false // Go sleeps for a moment before it steals a goroutine from a held thread
		case t.held && t.briefly &&
			(first == nil || cmp.Or(cmp.Compare(t.rank, first.rank), cmp.Compare(t.until, first.until)) < 0):
			first = t
		}
	}
	if first != nil {
		q.expired(first)
	}
	return first != nil
}
