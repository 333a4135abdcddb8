package remix

import "slices"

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
	for before := len(best) + 1; len(best) < before; {
		before = len(best)
		for size := max(len(best)/2, 1); size > 0; size /= 2 {
			for end := len(best); end > 0; end = min(end-size, len(best)) {
				try(slices.Concat(best[:max(end-size, 0)], best[end:]))
			}
		}

		// Two steps may undo each other.
		for i := 0; i < len(best) && len(best) == before; i++ {
			for j := i + 1; j < len(best); j++ {
				try(slices.Concat(best[:i], best[i+1:j], best[j+1:]))
			}
		}
	}
	return best
}
