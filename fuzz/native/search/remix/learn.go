package remix

import (
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
)

// maxExamples limits those of a place.
const maxExamples = 256

// conflictLink is the least source.linked for a value that a refused call has had.
const conflictLink = 0.1

// link is a place in an argument, and one in an earlier call that had the same value.
type link struct{ to, from *place }

// evidence counts the scalars in the tests' successful calls.
type evidence struct {
	// uses counts those of a place, and issued the part of them that no argument had before a reply did.
	uses, issued map[*place]float64
	// inReply counts the values that a reply had. The sources count those of any message.
	inReply map[link]float64
}

// findLinks learns from which places the tests take their values, and gives the issued values their origins.
func (s *search) findLinks(tests [][]*step) {
	e := evidence{uses: map[*place]float64{}, issued: map[*place]float64{}, inReply: map[link]float64{}}
	s.editScalars(tests, func(c *step, p *place, v value) value {
		if c.ok && !v.isZero() {
			e.add(p, s.equalFacts(p, v))
		}
		return v
	})

	for p, uses := range e.uses {
		p.issued = e.issued[p] > uses/2
		for _, from := range p.sources {
			from.linked /= uses
			// Small numbers are often equal by chance, so only a steady link counts.
			p.issued = p.issued || p.Kind == wire.Integer && e.inReply[link{p, from.from}] >= 0.9*uses
		}
	}

	s.editScalars(tests, func(c *step, p *place, v value) value {
		if p.Kind == wire.Integer && !p.issued {
			return v
		}
		for _, f := range s.equalFacts(p, v) {
			// A test of a conflict shows which values can collide.
			if !c.ok && p.Kind != wire.Integer {
				from := p.source(f.place, false)
				from.linked = max(from.linked, conflictLink)
			}

			isBetter := v.origin == nil || e.inReply[link{p, f.place}] > e.inReply[link{p, v.origin}]
			if f.origin == f.place && isBetter {
				v.origin = f.place
			}
		}
		return v
	})
}

// add counts a value at p, given the earlier facts that are equal to it.
func (e *evidence) add(p *place, equal []fact) {
	e.uses[p]++
	if len(equal) > 0 && equal[0].origin != nil && p.Kind != wire.Integer {
		e.issued[p]++
	}

	seen, seenInReply := map[*place]bool{}, map[*place]bool{}
	for _, f := range equal {
		if !seen[f.place] {
			seen[f.place] = true
			p.source(f.place, false).linked++
		}
		if f.origin != nil && !seenInReply[f.place] {
			seenInReply[f.place] = true
			e.inReply[link{p, f.place}]++
		}
	}
}

// editScalars replaces each scalar in the tests' arguments, while s.facts has the facts of the calls before it.
func (s *search) editScalars(tests [][]*step, edit func(*step, *place, value) value) {
	for _, test := range tests {
		s.facts.reset()
		for _, c := range test {
			c.arg = c.method.args.edited(c.arg, func(p *place, v value) value {
				if !p.isScalar() {
					return v
				}
				return edit(c, p, v)
			})
			if c.ok {
				s.facts.note(c)
			}
		}
	}
}

// equalFacts returns the facts with the value v of the place p, oldest first.
func (s *search) equalFacts(p *place, v value) (equal []fact) {
	const reach = 2000 // or long tests with long lists would take quadratic time
	for _, f := range s.facts.all[max(0, len(s.facts.all)-reach):] {
		if f.scalar == v.scalar && f.place.Kind == p.Kind {
			equal = append(equal, f)
		}
	}
	return equal
}

// collectExamples takes the calls, values and durations of s.tests. Tests share their setup, so each counts once.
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

// addExample adds v, the value at p in the call c.
func (s *search) addExample(c *step, p *place, v value) {
	calls, values := &c.method.examples, &p.examples
	if !c.ok {
		calls, values = &c.method.refused, &p.refused
	}
	if p == c.method.args {
		*calls = append(*calls, c)
	}

	if c.ok && p.isScalar() && len(p.examples) == 0 {
		s.exemplified[p.Kind] = append(s.exemplified[p.Kind], p)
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
