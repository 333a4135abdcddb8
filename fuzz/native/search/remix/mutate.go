package remix

import (
	"slices"

	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
)

// mutation derives a new argument from the argument of an earlier call. It keeps most scalars, replaces some by values
// from earlier calls of the sequence, and changes a few. All percentages in this file are heuristics.
type mutation struct {
	*search
	// base is the call whose argument is mutated.
	base *step
	// changes records what each nonzero scalar has become so far. Equal scalars mostly change together, which keeps,
	// for example, the two sides of a ledger posting balanced.
	changes []change
	// rates has the success rates of the choices made so far, which the call's outcome updates.
	rates []*successRate
	// anchor is an observation that the mutation has reused. Further reused values mostly describe the same object.
	anchor observation
	// anchorPlace is the place in the argument that got anchor, or nil if there is no anchor yet.
	anchorPlace *place
	// reshapes counts the compound values that have changed. It is limited, since a type may contain itself.
	reshapes int
}

// change says that the scalar from, at a place in the base call, has become to.
type change struct {
	place    *place
	from, to value
}

// These limit mutation.reshapes and mutation.changes.
const maxReshapes, maxChanges = 8, 64

// argument returns the new argument.
func (v *mutation) argument() value {
	return v.base.method.args.edited(v.base.arg, func(p *place, x value) value {
		if p.isScalar() {
			return v.mutateScalar(p, x)
		}
		// From scratch, empty lists and options are mostly filled. Otherwise a shape changes half as often as a scalar.
		if v.reshapes < maxReshapes &&
			((v.isFromScratch() && len(x.parts) == 0 && v.percent(80)) || v.percent(v.swarm.mutatePercent/2)) {
			v.reshapes++
			return v.mutateCompound(p, x)
		}
		return x
	})
}

// isFromScratch reports whether the base is only a call with zero values, which has never run (see search.template).
func (v *mutation) isFromScratch() bool { return v.base.at == 0 }

// mutateScalar returns the scalar that replaces x at the place p.
func (v *mutation) mutateScalar(p *place, x value) value {
	// Follow an earlier change of the same scalar. Integers at different places are often equal by chance, so they do
	// not follow each other.
	for _, c := range v.changes {
		if c.from.scalar != x.scalar || c.place.Kind != p.Kind {
			continue
		}
		if (c.place == p && v.percent(90)) || (p.Kind != wire.Integer && v.percent(50)) {
			return c.to
		}
	}

	to := x
	if !v.isFromScratch() {
		to = v.adapted(v.base, p, x)
	}
	to = v.chooseScalar(p, to)
	if p.Kind == wire.Integer {
		to.n = p.truncate(to.n)
	}
	if !x.isZero() && len(v.changes) < maxChanges {
		v.changes = append(v.changes, change{p, x, to})
	}
	return to
}

// chooseScalar returns x, or another scalar for its place p.
func (v *mutation) chooseScalar(p *place, x value) value {
	// Without examples, the tests say nothing about this place, so the search must guess.
	switch {
	case len(p.examples) == 0:
		if v.isFromScratch() || x.origin != nil || v.percent(35) {
			return v.guessedValue(p, x)
		}
		return x
	case v.isFromScratch():
		x = pick(v.random, p.examples...)
	}

	// Mostly use a known value: x, or one that an earlier call had. An issued value nearly always comes from a call.
	if !v.percent(v.mutatePercentOf(p, x)) {
		v.rates = append(v.rates, &p.keptRate)
		if !x.isZero() && (v.percent(v.swarm.reusePercent) || (p.isIssued && v.percent(90))) {
			return v.reusedValue(p, x)
		}
		return x
	}

	// Otherwise change it: to a guess, an example or a constant, or else to a neighbor of a known value.
	switch {
	case v.percent(15):
		return v.guessedValue(p, x)
	case p.Kind != wire.Time && v.percent(30):
		return pick(v.random, p.examples...)
	case len(p.refusedExamples) > 0 && v.percent(5):
		return pick(v.random, p.refusedExamples...)
	case len(p.constants) > 1 && v.percent(50):
		return pick(v.random, p.constants...)
	case x.isZero() && v.percent(50):
		return v.reusedValue(p, x)
	}

	v.rates = append(v.rates, &p.changedRate)
	if len(p.observed) > 0 && v.percent(40) {
		x = pick(v.random, p.observed...).value()
	}
	return value{scalar: v.neighbor(p, x.scalar)}
}

// mutatePercentOf returns the probability that the value x at p is changed, in percent. It adapts to gain: the success
// rate of changed values at p, relative to that of known ones.
func (v *mutation) mutatePercentOf(p *place, x value) int {
	switch gain := p.changedRate.estimate() / p.keptRate.estimate(); {
	case p.Kind == wire.Text && x.isZero(): // an omitted value mostly stays so
		return v.swarm.mutatePercent / 2
	case gain > 1.3 && v.percent(70): // the place wants new values, as a unique name does
		return 60
	case p.mutatesOften && gain > 0.5:
		return 70
	case p.Kind == wire.Bool && gain > 0.5:
		return max(v.swarm.mutatePercent, 25)
	case gain < 0.2:
		return v.swarm.mutatePercent / 3
	}
	return v.swarm.mutatePercent
}

// reusedValue returns a value from one of the sources of p, or x if no source has one. The choice is random, weighted
// by the strength of a source's link and by the square of its success rate.
func (v *mutation) reusedValue(p *place, x value) value {
	var chosen *source
	total := 0.0
	for _, from := range p.sources {
		weight := from.linkShare
		if len(p.examples) == 0 {
			weight = 1
		} else if p.isIssued {
			weight += 0.05
		}
		if weight == 0 || (!from.usesExamples && len(from.from.observed) == 0) {
			continue
		}

		// This is weighted reservoir sampling.
		weight *= from.estimate() * from.estimate()
		total += weight
		if v.Float64()*total < weight {
			chosen = from
		}
	}

	if chosen == nil {
		return x
	}
	return v.takeFrom(p, chosen)
}

// takeFrom returns one of the values that a source has for the place p.
func (v *mutation) takeFrom(p *place, from *source) value {
	v.rates = append(v.rates, &from.successRate)
	if from.usesExamples {
		return pick(v.random, from.from.examples...)
	}

	observed := from.from.observed
	f := pick(v.random, observed...)
	if v.percent(v.swarm.recentPercent) {
		f = observed[len(observed)-1-v.IntN(min(len(observed), 1+v.IntN(3)))]
	}

	// Prefer a value that belongs to the anchor's object, such as the revision of the order whose ID the argument
	// already has. The latest group that mentions the object has its current revision or token. The anchor's own group
	// may have a stale one, which is worth trying too.
	if v.anchorPlace != nil && v.anchorPlace != p && v.anchor.place != from.from && v.percent(70) {
		stale := v.percent(20)
		for _, g := range slices.Backward(observed) {
			isRelated := g.group == v.anchor.group || (!stale && v.pool.mentions(g.group, v.anchor))
			if isRelated && (p.Kind == wire.Integer || g.scalar != v.anchor.scalar) {
				f = g
				break
			}
		}
	}

	if v.anchorPlace == nil || v.percent(30) {
		v.anchor, v.anchorPlace = f, p
	}
	return f.value()
}

// guessedValue returns a scalar for p that the tests do not suggest. It mostly tries values from other places of the
// same kind, and adds those places as sources. That is how the search finds the sources of a method that no test calls.
func (v *mutation) guessedValue(p *place, x value) value {
	switch {
	case p.Kind == wire.Bool:
		return value{n: v.Int64N(2)}
	case len(p.constants) > 0 && v.percent(40):
		return pick(v.random, p.constants...)
	case len(p.examples) == 0 && len(p.sources) > 0 && v.percent(65):
		return v.reusedValue(p, x)
	}

	if v.percent(60) {
		for range min(len(v.pool.all), 8) {
			if f := pick(v.random, v.pool.all...); f.place.Kind == p.Kind {
				return v.takeFrom(p, p.source(f.place, false))
			}
		}
	}
	if others := v.placesWithExamples[p.Kind]; len(others) > 0 && p.Kind != wire.Time && v.percent(50) {
		return v.takeFrom(p, p.source(pick(v.random, others...), true))
	}
	if v.percent(25) {
		return value{}
	}
	return value{scalar: v.neighbor(p, pick(v.random, x.scalar, scalar{}))}
}

// mutateCompound returns another example for the compound value x, or x with another length or case.
func (v *mutation) mutateCompound(p *place, x value) value {
	example := func(p *place) value {
		if len(p.examples) == 0 {
			return p.zero()
		}
		return pick(v.random, p.examples...)
	}

	switch {
	case p == v.base.method.args: // the list of arguments itself stays
	case len(p.examples) > 0 && v.percent(30):
		return example(p)
	case p.Kind == wire.Variant:
		chosen := v.IntN(len(p.parts))
		return value{n: int64(chosen), parts: []value{example(p.parts[chosen])}}
	case p.Kind == wire.Option && len(x.parts) == 0:
		return value{parts: []value{example(p.parts[0])}}
	case p.Kind == wire.Option && !slices.Contains(v.base.method.args.parts, p) && v.percent(30):
		return value{} // never for a parameter: a nil request only panics, which the module's search finds
	case p.Kind == wire.List:
		i := v.IntN(len(x.parts) + 1)
		if i < len(x.parts) && v.percent(60) {
			return value{parts: slices.Concat(x.parts[:i], x.parts[i+1:])}
		}
		added := []value{example(p.parts[0]), example(p.parts[0])}
		return value{parts: slices.Concat(x.parts[:i], added[:pick(v.random, 1, 1, 2)], x.parts[i:])}
	}
	return x
}
