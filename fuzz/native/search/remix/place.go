package remix

import (
	"slices"

	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
)

// place is a position in the methods' types at which a value can occur, such as a parameter or the field Order.ID, with
// what the search has learned about it. A struct has the same places in all messages.
type place struct {
	wire.Place
	// parts has the places of the element, the fields or the cases.
	parts []*place
	// constants has Place.Integers and Place.Texts as values.
	constants []value

	// examples are the values that the place had in the tests' successful calls.
	examples []value
	// refusedExamples are the values that it had in their other calls.
	refusedExamples []value
	// sources are the places whose values this place may take.
	sources []*source
	// isIssued is set if the tests take the place's values from replies, as for an ID or a revision.
	isIssued bool
	// keptRate is the success rate of the mutated calls that had a known value here: the test's own, or an earlier
	// call's.
	keptRate successRate
	// changedRate is the success rate of the mutated calls that had a slightly changed value here (see neighbor). If it
	// is well above keptRate, the place needs new values, as a unique name does.
	changedRate successRate

	// observed has the place's observations in the current sequence, oldest first.
	observed []observation
	// mutatesOften is set for a random subset of the places, which the current sequence mutates more than the others.
	mutatesOften bool
}

func newPlaces(described []wire.Place) []*place {
	places := make([]*place, len(described))
	for i := range places {
		places[i] = &place{Place: described[i]}
	}

	for _, p := range places {
		for _, i := range p.Parts {
			p.parts = append(p.parts, places[i])
		}
		for _, n := range p.Integers {
			p.constants = append(p.constants, value{n: n})
		}
		for _, s := range p.Texts {
			p.constants = append(p.constants, value{s: s})
		}
	}
	return places
}

func (p *place) isScalar() bool { return p.Kind < wire.Option }

// successRate counts how often the calls that were generated with some choice have succeeded.
type successRate struct{ tries, successes float64 }

// estimate returns the probability of success by Laplace's rule, so an untried choice has 0.5.
func (r *successRate) estimate() float64 { return (r.successes + 1) / (r.tries + 2) }

// source is a place from which another place can take its value. For example, the result of Create is a source for the
// ID parameter of Delete.
type source struct {
	// successRate counts the calls that took a value from this source.
	successRate
	from *place
	// usesExamples is set if the value is one of from.examples, and not one of from.observed.
	usesExamples bool
	// linkShare says how often the tests use this source, from 0 to 1. It is 0.9 if nine in ten IDs that they pass to
	// Delete were in an earlier result of Create. It is 0 for a source that the search has guessed. A link that a
	// refused call has shown has at least minConflictShare.
	linkShare float64
}

// source returns the element of p.sources with the given fields, and adds it if it is missing.
func (p *place) source(from *place, usesExamples bool) *source {
	i := slices.IndexFunc(p.sources, func(s *source) bool { return s.from == from && s.usesExamples == usesExamples })
	if i < 0 {
		i = len(p.sources)
		p.sources = append(p.sources, &source{from: from, usesExamples: usesExamples})
	}
	return p.sources[i]
}
