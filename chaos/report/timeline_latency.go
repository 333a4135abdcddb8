package report

import (
	"slices"
	"time"
)

// heldLatencies is the number of calls after which latencies reduces its older time bins to their quantiles.
const heldLatencies = 1 << 16

// latencies computes the quantiles of the successful calls that returned in each time bin, in microseconds.
type latencies struct {
	median, p99 [bins]int64

	open  [bins][]time.Duration
	added int
}

// add records a call. Calls arrive in nearly the order of their bins; one whose bin has its quantiles is left out.
func (l *latencies) add(bin int, took time.Duration) {
	l.open[bin] = append(l.open[bin], took)
	if l.added++; l.added%heldLatencies == 0 {
		l.closeBefore(bin - 1)
	}
}

// closeBefore computes the quantiles of the bins before end, and drops their calls.
func (l *latencies) closeBefore(end int) {
	for b := range end {
		if all := l.open[b]; len(all) > 0 && l.p99[b] == 0 {
			slices.Sort(all)
			l.median[b], l.p99[b] = all[len(all)/2].Microseconds(), all[len(all)*99/100].Microseconds()
		}
		l.open[b] = nil
	}
}
