package remix

import (
	"slices"

	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
)

// variation changes the argument of the call old.
type variation struct {
	*search
	old *step
	// changes has the scalars so far. Equal values mostly change together, which keeps a posting balanced.
	changes []change
	// choices are the rates that its outcome counts for.
	choices []*rate
	// anchor is a fact that it has taken, at the place anchored. Further values are mostly those of the same object.
	anchor   fact
	anchored *place
	// growth counts the compound values that have changed, since a type may contain itself.
	growth int
}

type change struct {
	place    *place
	from, to value
}

const maxGrowth, maxChanges = 8, 64

// argument returns the new argument.
func (v *variation) argument() value {
	return v.old.method.args.edited(v.old.arg, func(p *place, x value) value {
		if p.isScalar() {
			return v.varyScalar(p, x)
		}
		if v.growth < maxGrowth && (v.isBlank() && len(x.parts) == 0 && v.percent(80) || v.percent(v.style.heat/2)) {
			v.growth++
			return v.reshaped(p, x)
		}
		return x
	})
}

// isBlank reports whether there was no call to start from.
func (v *variation) isBlank() bool { return v.old.at == 0 }

func (v *variation) varyScalar(p *place, x value) value {
	for _, c := range v.changes {
		if c.from.scalar != x.scalar || c.place.Kind != p.Kind {
			continue
		}
		if c.place == p && v.percent(90) || p.Kind != wire.Integer && v.percent(50) {
			return c.to
		}
	}

	to := x
	if !v.isBlank() {
		to = v.adapted(v.old, p, x)
	}
	to = v.choose(p, to)
	if p.Kind == wire.Integer {
		to.n = p.fit(to.n)
	}
	if !x.isZero() && len(v.changes) < maxChanges {
		v.changes = append(v.changes, change{p, x, to})
	}
	return to
}

// choose returns x, or another scalar for its place.
func (v *variation) choose(p *place, x value) value {
	switch {
	case len(p.examples) == 0:
		if v.isBlank() || x.origin != nil || v.percent(35) {
			return v.invented(p, x)
		}
		return x
	case v.isBlank():
		x = pick(v.random, p.examples...)
	}

	if !v.percent(v.heatOf(p, x)) {
		v.choices = append(v.choices, &p.kept)
		if !x.isZero() && (v.percent(v.style.reuse) || p.issued && v.percent(90)) {
			return v.referred(p, x)
		}
		return x
	}

	switch {
	case v.percent(15):
		return v.invented(p, x)
	case p.Kind != wire.Time && v.percent(30):
		return pick(v.random, p.examples...)
	case len(p.refused) > 0 && v.percent(5):
		return pick(v.random, p.refused...)
	case len(p.constants) > 1 && v.percent(50):
		return pick(v.random, p.constants...)
	case x.isZero() && v.percent(50):
		return v.referred(p, x)
	}

	v.choices = append(v.choices, &p.changed)
	if len(p.facts) > 0 && v.percent(40) {
		x = pick(v.random, p.facts...).value()
	}
	return value{scalar: v.neighbor(p, x.scalar)}
}

// heatOf returns how often the value x at p is changed, in percent.
func (v *variation) heatOf(p *place, x value) int {
	switch gain := p.changed.estimate() / p.kept.estimate(); {
	case p.Kind == wire.Text && x.isZero(): // an omitted value mostly stays so
		return v.style.heat / 2
	case gain > 1.3 && v.percent(70): // the place wants new values, as a unique name does
		return 60
	case p.hot && gain > 0.5:
		return 70
	case p.Kind == wire.Bool && gain > 0.5:
		return max(v.style.heat, 25)
	case gain < 0.2:
		return v.style.heat / 3
	}
	return v.style.heat
}

// referred returns a value from an earlier call, or x if there is none. The sources that have worked best come first.
func (v *variation) referred(p *place, x value) value {
	var chosen *source
	total := 0.0
	for _, from := range p.sources {
		weight := from.linked
		if len(p.examples) == 0 {
			weight = 1
		} else if p.issued {
			weight += 0.05
		}
		if weight == 0 || !from.inTests && len(from.from.facts) == 0 {
			continue
		}

		weight *= from.estimate() * from.estimate()
		total += weight
		if v.Float64()*total < weight {
			chosen = from
		}
	}

	if chosen == nil {
		return x
	}
	return v.take(p, chosen)
}

// take returns one of the values that a source has for p.
func (v *variation) take(p *place, from *source) value {
	v.choices = append(v.choices, &from.rate)
	if from.inTests {
		return pick(v.random, from.from.examples...)
	}

	facts := from.from.facts
	f := pick(v.random, facts...)
	if v.percent(v.style.recent) {
		f = facts[len(facts)-1-v.IntN(min(len(facts), 1+v.IntN(3)))]
	}

	// The latest value that came with the object is its current revision or token, and an older one a stale one.
	if v.anchored != nil && v.anchored != p && v.anchor.place != from.from && v.percent(70) {
		stale := v.percent(20)
		for _, g := range slices.Backward(facts) {
			isRelated := g.group == v.anchor.group || !stale && v.facts.mentions(g.group, v.anchor)
			if isRelated && (p.Kind == wire.Integer || g.scalar != v.anchor.scalar) {
				f = g
				break
			}
		}
	}
	if v.anchored == nil || v.percent(30) {
		v.anchor, v.anchored = f, p
	}
	return f.value()
}

// invented returns a scalar for p that the tests do not suggest. It tries the values of other places, and so finds
// the sources of a method that no test calls.
func (v *variation) invented(p *place, x value) value {
	switch {
	case p.Kind == wire.Bool:
		return value{n: v.Int64N(2)}
	case len(p.constants) > 0 && v.percent(40):
		return pick(v.random, p.constants...)
	case len(p.examples) == 0 && len(p.sources) > 0 && v.percent(65):
		return v.referred(p, x)
	}

	if v.percent(60) {
		for range min(len(v.facts.all), 8) {
			if f := pick(v.random, v.facts.all...); f.place.Kind == p.Kind {
				return v.take(p, p.source(f.place, false))
			}
		}
	}
	if others := v.exemplified[p.Kind]; len(others) > 0 && p.Kind != wire.Time && v.percent(50) {
		return v.take(p, p.source(pick(v.random, others...), true))
	}
	if v.percent(25) {
		return value{}
	}
	return value{scalar: v.neighbor(p, pick(v.random, x.scalar, scalar{}))}
}

// reshaped returns another example of a compound value, or x with another length or case.
func (v *variation) reshaped(p *place, x value) value {
	example := func(p *place) value {
		if len(p.examples) == 0 {
			return p.zero()
		}
		return pick(v.random, p.examples...)
	}

	switch {
	case p == v.old.method.args:
	case len(p.examples) > 0 && v.percent(30):
		return example(p)
	case p.Kind == wire.Variant:
		chosen := v.IntN(len(p.parts))
		return value{n: int64(chosen), parts: []value{example(p.parts[chosen])}}
	case p.Kind == wire.Option && len(x.parts) == 0:
		return value{parts: []value{example(p.parts[0])}}
	case p.Kind == wire.Option && !slices.Contains(v.old.method.args.parts, p) && v.percent(30):
		return value{} // but a nil request only panics, which the module's search finds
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
