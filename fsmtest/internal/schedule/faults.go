package schedule

import "time"

// Faults have a budget of their own, in which each kill or failing write is one step.

const (
	// stepsPerFault gives faults about a quarter of a search with Limits.Steps. firstFaults come on top of that.
	stepsPerFault, firstFaults = 8, 28
	// replayedFaults limits the faults of a replay, besides the saved one and its neighbours.
	replayedFaults = 56
)

func (s *Schedule) isTurnOfFaults(now time.Time, st State) bool {
	switch {
	case !s.HasTimeForFaults(now):
		return false
	case s.IsReplay:
		return !st.Ready[Given] && s.accounts[Faults].steps < replayedFaults
	}
	return s.areFaultsBehind(now, 4)
}

// HasTimeForFaults reports whether faults have used less than a quarter of a timed search.
func (s *Schedule) HasTimeForFaults(now time.Time) bool {
	return s.Duration == 0 || 4*s.timeOf(now, Faults) < max(s.Duration, s.givenTime)
}

// IsTurnOfOldDisk reports whether an upgrade may try another start on the old version's disk. Those count as Faults,
// and get about a third of the search.
func (s *Schedule) IsTurnOfOldDisk(now time.Time) bool {
	return s.IsReplay || s.accounts[Faults].steps < firstFaults/2 || s.areFaultsBehind(now, 3)
}

// areFaultsBehind reports whether faults have had fewer steps than their share so far. Without a limit of steps, it
// reports whether they have had less than one in so many parts of the time.
func (s *Schedule) areFaultsBehind(now time.Time, parts time.Duration) bool {
	if s.Steps > 0 {
		return s.accounts[Faults].steps < firstFaults+min(s.spentSteps(), s.Steps)/stepsPerFault
	}
	return parts*s.timeOf(now, Faults) < now.Sub(s.Began)
}
