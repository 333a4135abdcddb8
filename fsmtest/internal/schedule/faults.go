package schedule

import "time"

// Injected faults, which are kills and failing writes, have a budget of their own. Each fault is one step of it.

const (
	// stepsPerFault is the number of judged entries that earn one fault in a search with Limits.Steps. That gives
	// faults about a quarter of the search.
	stepsPerFault = 8
	// firstFaults is the number of faults that such a search gets in addition.
	firstFaults = 28
	// replayedFaults limits the faults of a replay, besides a saved fault and the faults near it.
	replayedFaults = 56
	// timePerOwedFault is the part of Limits.Duration for which a search owes one fault, up to maxOwedFaults.
	timePerOwedFault = 500 * time.Millisecond
	// maxOwedFaults is what the default search of 30 seconds owes.
	maxOwedFaults = 60
)

// isTurnOfFaults reports whether the next job should inject faults. In a replay, faults follow the given logs.
func (s *Schedule) isTurnOfFaults(now time.Time, st State) bool {
	switch {
	case !s.isInQuarterOfFaults(now):
		return false
	case s.IsReplay:
		return !st.Ready[Given] && s.accounts[Faults].steps < replayedFaults
	}
	return s.areFaultsBehind(now, 4)
}

// HasTimeForFaults reports whether a running job may try another fault.
func (s *Schedule) HasTimeForFaults(now time.Time) bool {
	return s.isInQuarterOfFaults(now) || (!s.owedFaultsBegan.IsZero() && s.owesFaults(now))
}

// isInQuarterOfFaults reports whether faults have used less than a quarter of a timed search.
func (s *Schedule) isInQuarterOfFaults(now time.Time) bool {
	return s.Duration == 0 || 4*s.timeOf(now, Faults) < max(s.Duration, s.givenTime)
}

// owesFaults reports whether a search that only time limits has tried too few faults to end. On a busy host, a quarter
// of the time holds so few that a machine would pass which fails on a quiet one.
func (s *Schedule) owesFaults(now time.Time) bool {
	isOver := !s.owedFaultsBegan.IsZero() && now.Sub(s.owedFaultsBegan) >= overtime
	return s.Steps == 0 && !isOver && s.triedFaults < min(int(s.Duration/timePerOwedFault), maxOwedFaults)
}

// IsTurnOfOldDisk reports whether an upgrade may try another start on the old version's disk. Those count as Faults,
// and get about a third of the search.
func (s *Schedule) IsTurnOfOldDisk(now time.Time) bool {
	return s.IsReplay || s.accounts[Faults].steps < firstFaults/2 || s.areFaultsBehind(now, 3)
}

// areFaultsBehind reports whether faults have had fewer steps than they have earned so far. Without a limit of steps,
// it reports whether they have had less than 1/parts of the elapsed time.
func (s *Schedule) areFaultsBehind(now time.Time, parts time.Duration) bool {
	if s.Steps > 0 {
		return s.accounts[Faults].steps < firstFaults+min(s.spentSteps(), s.Steps)/stepsPerFault
	}
	return parts*s.timeOf(now, Faults) < now.Sub(s.Began)
}
