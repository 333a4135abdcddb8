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
	// budget is the most delay that can be injected without a pause. An empty budget is replenished in refillTime.
	budget time.Duration
	// spent is the part of budget that is used up.
	spent time.Duration
	// total is all delay that was injected during the run.
	total time.Duration
	// accountedTo is the virtual time up to which delays are accounted for.
	accountedTo uint64
}

// refillTime is the virtual time in which an empty delay budget is replenished. Only time during which no thread is
// delayed counts.
const refillTime = 100 * time.Millisecond

// newDelays returns the delay budget for a seed. It is small, except that from seed 10 on, multiples of 5 get a larger
// budget and multiples of 25 the largest. These periods are odd, while newOrders varies its strategy with periods 2, 4
// and 8, so each budget is combined with each strategy.
func newDelays(seed uint64) delays {
	d := delays{budget: 16 * time.Millisecond, accountedTo: epoch}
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
// brief delays (see thread.briefHold), so that the seed can still change the order of goroutines.
func (d *delays) affords(span time.Duration) bool { return d.spent+span <= d.budget/2 }

// briefLimit returns the longest time for which a thread may be delayed when the budget does not allow a full delay: a
// quarter of what is left.
func (d *delays) briefLimit() time.Duration { return max(d.budget-d.spent, 0) / 4 }

// charge books the next span of virtual time to the budget.
func (d *delays) charge(span time.Duration) {
	d.spent += span
	d.total += span
	d.accountedTo += uint64(span)
}

// accountDelays accounts for the virtual time since its last call: it charges that time to the delay budget if a thread
// was being delayed, and otherwise replenishes the budget. It must be called before any thread's delay begins or ends.
// Overlapping delays count once.
func (q *runQueue) accountDelays() {
	d, now := q.delays, q.clock.now()
	for _, p := range q.procs.all {
		if p.sysmon.rewindTo != 0 { // the program will not see the time since then
			now = min(now, p.sysmon.rewindTo)
		}
	}
	if now <= d.accountedTo {
		return
	}

	span := time.Duration(now - d.accountedTo)
	if slices.ContainsFunc(q.waiting, func(t *thread) bool { return t.held }) {
		d.charge(span)
		return
	}
	d.spent = max(d.spent-min(span, refillTime)*d.budget/refillTime, 0)
	d.accountedTo = now
}

// endBriefHold resumes one thread that is delayed only briefly (see thread.briefHold), and reports whether it did. It
// is called when no thread is runnable, since delaying the thread further would not change the order. It does nothing
// if an undelayed thread is about to wake.
func (q *runQueue) endBriefHold() bool {
	var first *thread
	for _, t := range q.waiting {
		switch {
		case !t.held && t.deadline != 0 && t.deadline <= q.clock.now()+uint64(shortestHold):
			return false // Go sleeps for a moment before it steals a goroutine from a held thread
		case t.held && t.briefHold &&
			(first == nil || cmp.Or(cmp.Compare(t.rank, first.rank), cmp.Compare(t.deadline, first.deadline)) < 0):
			first = t
		}
	}

	if first != nil {
		q.timeOut(first)
	}
	return first != nil
}
