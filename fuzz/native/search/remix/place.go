package remix

import (
	"slices"

	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
)

// place is a wire.Place with what the search has learned of it. A struct has the same places in all messages.
type place struct {
	wire.Place
	parts     []*place
	constants []value

	// examples are its values in the tests' successful calls, and refused those in their other calls.
	examples, refused []value
	// sources are the places whose values it may take.
	sources []*source
	// issued is set if the tests take its values from replies, as for an ID or a revision.
	issued bool
	// kept and changed count how calls have fared with an old value here, and with a new one.
	kept, changed rate

	// facts has its values in the current sequence. hot is set if that sequence changes them often.
	facts []fact
	hot   bool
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

// rate counts the successes of a choice.
type rate struct{ tries, wins float64 }

func (r *rate) estimate() float64 { return (r.wins + 1) / (r.tries + 2) }

// source is a place from which another can take a value.
type source struct {
	rate
	from *place
	// inTests is set if the value is one of its examples, and not a fact.
	inTests bool
	// linked is the share of the tests' values that an earlier call had at from. It is 0 for a source that was guessed.
	linked float64
}

// source returns one of p.sources, which it adds if need be.
func (p *place) source(from *place, inTests bool) *source {
	i := slices.IndexFunc(p.sources, func(s *source) bool { return s.from == from && s.inTests == inTests })
	if i < 0 {
		i = len(p.sources)
		p.sources = append(p.sources, &source{from: from, inTests: inTests})
	}
	return p.sources[i]
}
