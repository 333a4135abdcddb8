package clustertest

import (
	"slices"
	"time"
)

// listOutages replaces generated outages by the list of those that have struck.
func (s *shrinker) listOutages() {
	if s.best.OutageKinds != nil {
		s.try(s.best.withOutages(s.outcome.outages()))
	}
}

// fewerOutages removes listed outages. It reports whether it has removed any.
func (s *shrinker) fewerOutages() bool {
	return s.removeRuns(func() int { return len(s.best.Outages) }, func(from, to int) *testCase {
		return s.best.withOutages(slices.Concat(s.best.Outages[:from], s.best.Outages[to:]))
	})
}

// looserOutages lets each outage strike in any process, and at the first call that it fits. Steps that only decide which
// worker makes that call can then go. It reports whether it has changed any.
func (s *shrinker) looserOutages() (changed bool) {
	const slack = 50 * time.Millisecond // another process makes the call at about the same time
	for i := range s.best.Outages {
		if list := slices.Clone(s.best.Outages); list[i].Process != "" {
			list[i].Process = ""
			list[i].At = max(0, list[i].At-slack)
			changed = s.try(s.best.withOutages(list)) || changed
		}
		if list := slices.Clone(s.best.Outages); list[i].At != 0 {
			list[i].At = 0
			changed = s.try(s.best.withOutages(list)) || changed
		}
	}
	return changed
}
