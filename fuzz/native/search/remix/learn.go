package remix

import (
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
)

// This file analyzes the recorded unit tests before the search begins. It learns how values flow between calls, such as
// an ID from the reply of Create to the argument of Delete, and collects example values for each place.

// maxExamples limits the examples of a place, the promising calls of a method, and the known durations.
const maxExamples = 256

// minConflictShare is the least source.linkShare for a link that a refused call has shown.
const minConflictShare = 0.1

// link is a pair of places: a test's argument had a value at to that an earlier call had at from.
type link struct{ to, from *place }

// linkCounts counts the nonzero scalars in the arguments of the tests' successful calls.
type linkCounts struct {
	// uses counts the scalars at each place.
	uses map[*place]float64
	// issued counts, for each place, the scalars that occurred first in a reply. It leaves out integers.
	issued map[*place]float64
	// inReply counts the scalars of each link whose earlier value was in a reply. source.linkShare counts arguments
	// too.
	inReply map[link]float64
}

// findLinks learns from which places the tests take their values. It sets the sources and isIssued of the places, and
// the origin of each issued value in the tests' arguments.
func (s *search) findLinks(tests [][]*step) {
	// Count, for each scalar in an argument, where earlier calls had the same value.
	e := linkCounts{uses: map[*place]float64{}, issued: map[*place]float64{}, inReply: map[link]float64{}}
	s.editScalars(tests, func(c *step, p *place, v value) value {
		if c.ok && !v.isZero() {
			e.add(p, s.equalObservations(p, v))
		}
		return v
	})

	// Turn the counts into fractions.
	for p, uses := range e.uses {
		p.isIssued = e.issued[p] > uses/2
		for _, from := range p.sources {
			from.linkShare /= uses
			// Small numbers are often equal by chance, so only a steady link counts.
			p.isIssued = p.isIssued || (p.Kind == wire.Integer && e.inReply[link{p, from.from}] >= 0.9*uses)
		}
	}

	// Give each value its origin: among the replies that had it, the place with the strongest link.
	s.editScalars(tests, func(c *step, p *place, v value) value {
		if p.Kind == wire.Integer && !p.isIssued {
			return v
		}
		for _, f := range s.equalObservations(p, v) {
			// A refused call with an earlier value tests a conflict, such as a duplicate name. It shows which places
			// can collide.
			if !c.ok && p.Kind != wire.Integer {
				from := p.source(f.place, false)
				from.linkShare = max(from.linkShare, minConflictShare)
			}

			isBetter := v.origin == nil || e.inReply[link{p, f.place}] > e.inReply[link{p, v.origin}]
			if f.origin == f.place && isBetter {
				v.origin = f.place
			}
		}
		return v
	})
}

// add counts a scalar at p, given the earlier observations that are equal to it, oldest first. Each earlier place
// counts once.
func (e *linkCounts) add(p *place, equal []observation) {
	e.uses[p]++
	if len(equal) > 0 && equal[0].origin != nil && p.Kind != wire.Integer {
		e.issued[p]++
	}

	seen, seenInReply := map[*place]bool{}, map[*place]bool{}
	for _, f := range equal {
		if !seen[f.place] {
			seen[f.place] = true
			p.source(f.place, false).linkShare++
		}
		if f.origin != nil && !seenInReply[f.place] {
			seenInReply[f.place] = true
			e.inReply[link{p, f.place}]++
		}
	}
}

// editScalars replaces each scalar in the tests' arguments by the result of edit. While edit runs, s.pool has the
// observations of the earlier calls in the same test.
func (s *search) editScalars(tests [][]*step, edit func(*step, *place, value) value) {
	for _, test := range tests {
		s.pool.reset()
		for _, c := range test {
			c.arg = c.method.args.edited(c.arg, func(p *place, v value) value {
				if !p.isScalar() {
					return v
				}
				return edit(c, p, v)
			})
			if c.ok {
				s.pool.addCall(c)
			}
		}
	}
}

// equalObservations returns the recent observations that equal v and have the kind of p, oldest first.
func (s *search) equalObservations(p *place, v value) (equal []observation) {
	const reach = 2000 // or long tests with long lists would take quadratic time
	for _, f := range s.pool.all[max(0, len(s.pool.all)-reach):] {
		if f.scalar == v.scalar && f.place.Kind == p.Kind {
			equal = append(equal, f)
		}
	}
	return equal
}

// collectExamples collects the example calls, values and durations in s.tests. Each distinct value counts once, since
// many tests repeat the same setup.
func (s *search) collectExamples() {
	type example struct {
		place   *place
		encoded string
		ok      bool
	}
	seen := map[example]bool{}

	for _, c := range slices.Concat(s.tests...) {
		if c.method == nil {
			s.addDuration(c.wait)
			continue
		}

		c.method.args.each(c.arg, func(p *place, v value) {
			key := example{p, string(p.encode(nil, v)), c.ok}
			if !seen[key] {
				seen[key] = true
				s.addExample(c, p, v)
			}
		})
	}
}

// addExample adds v, the value at p in the call c, as an example of p. If v is the whole argument, c becomes an example
// of its method.
func (s *search) addExample(c *step, p *place, v value) {
	calls, values := &c.method.examples, &p.examples
	if !c.ok {
		calls, values = &c.method.refusedExamples, &p.refusedExamples
	}
	if p == c.method.args {
		*calls = append(*calls, c)
	}

	if c.ok && p.isScalar() && len(p.examples) == 0 {
		s.placesWithExamples[p.Kind] = append(s.placesWithExamples[p.Kind], p)
	}
	if len(*values) < maxExamples {
		*values = append(*values, v)
	}

	if c.ok && p.Kind == wire.Duration {
		s.addDuration(time.Duration(v.n))
	}
}

func (s *search) addDuration(d time.Duration) {
	if d > 0 && len(s.durations) < maxExamples && !slices.Contains(s.durations, d) {
		s.durations = append(s.durations, d)
	}
}
