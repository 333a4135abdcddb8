package remix

import (
	"slices"

	"github.com/lockstep-raft/lockstep/chaos/ddmin"
)

// shortenSteps limits the work of shorten.
const shortenSteps = 200_000

// shorten drops the steps that a failure does not need. The shrinker of the module could do that too, but here the
// steps are cheap, and the origin of each value is known, so that later IDs follow when a counter shifts.
func (s *search) shorten(best []*step, key string) []*step {
	limit := s.steps + shortenSteps
	try := func(candidate []*step) {
		if s.steps > limit || s.overdue.Load() {
			return
		}
		s.run(func() {
			for _, old := range candidate {
				s.replay(old)
			}
		})
		if s.failure != nil && s.failure.Key == key {
			best = s.trace
		}
	}

	try(slices.DeleteFunc(slices.Clone(best), func(c *step) bool { return c.isRefused() && c != best[len(best)-1] }))

	length := func() int { return len(best) }
	for before := len(best) + 1; len(best) < before; {
		before = len(best)
		for from, to := range ddmin.Ranges(max(before/2, 1), length) {
			try(slices.Concat(best[:from], best[to:]))
		}

		// Pairs are many, so they are tried only while nothing else helps.
		for i, j := range ddmin.Pairs(length) {
			if len(best) != before {
				break
			}
			try(slices.Concat(best[:i], best[i+1:j], best[j+1:]))
		}
	}
	return best
}
