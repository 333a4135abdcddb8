package remix

import (
	"slices"

	"github.com/lockstep-raft/lockstep/chaos/ddmin"
)

// shortenSteps limits the steps that one call of shorten runs.
const shortenSteps = 200_000

// shorten drops the steps that a failing sequence does not need, by delta debugging. A candidate must fail with the
// same key. The module's shrinker could do that too. But native steps are cheap, and each value's origin is known here,
// so later IDs follow when a removal shifts a counter.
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

	// First drop all refused calls but the last step, since they seldom have an effect.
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
