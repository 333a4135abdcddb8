package typed

import (
	"encoding/binary"
	"math"
	"math/big"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fuzz/generate"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// choices lists the ways to make a literal, which is a new value, at one position (place) in an argument. Each has a
// prior weight, and a group that a sequence's style may favor. This file has the choices for all types except texts.
type choices []choice

func (list *choices) add(g group, prior float64, generate func(b *builder, out []byte) []byte) {
	*list = append(*list, choice{prior: prior, group: g, generate: generate})
}

// scale multiplies the priors of the choices so far.
func (list choices) scale(factor float64) {
	for i := range list {
		list[i].prior *= factor
	}
}

// choicesOf returns the choices of a place. The result is not nil.
func (b *builder) choicesOf(p *place, depth int) choices {
	list := choices{}
	switch {
	case p.class == value.Integer:
		list.addIntegers(p)
	case p.class == value.Text || p.class == value.Blob:
		list.addTexts(p, b.Generator)
	case p.class == value.Duration:
		list.addDurations()
	case p.class == value.Time:
		list.addTimes()
	case p.t.Kind == candid.Float32 || p.t.Kind == candid.Float64:
		list.addFloats(p)
	default:
		list.addStructure(p, depth, b.values)
		return list
	}

	// Every scalar can also be any value of its type, or a value that has succeeded here.
	anyValue := func(b *builder, out []byte) []byte { return b.values.AppendValue(out, p.t, 0) }
	list.add(groupEdgeCase, 0.4, anyValue)
	list.add(groupWide, 0.3, func(b *builder, out []byte) []byte {
		if len(p.successfulValues) == 0 {
			return anyValue(b, out)
		}
		return append(out, generate.Pick(b, p.successfulValues)...)
	})

	// An ID should mostly come from an earlier call.
	if p.looksLikeID {
		list.scale(0.3)
	}
	return list
}

// addStructure adds the choices whose index is the value: a Boolean, the presence of a pointer, the length of a list,
// or the case of a variant.
func (list *choices) addStructure(p *place, depth int, values *generate.Generator) {
	switch t := p.t; {
	case t.Kind == candid.Bool:
		list.add(groupUsual, 1.5, nil)
		list.add(groupUsual, 1, nil)
	case t.Kind == candid.Opt && values.Fits(t.Elem) && depth == 0, // mostly a whole request
		values.IsNilableList(t):
		list.add(groupUsual, 0.1, nil)
		list.add(groupUsual, 1, nil)
	case t.Kind == candid.Opt && values.Fits(t.Elem):
		list.add(groupUsual, 1, nil)
		list.add(groupUsual, 2, nil)
	case t.Kind == candid.Vec && values.Fits(t.Elem):
		for _, prior := range []float64{1, 4, 2, 0.7, 0.2} {
			list.add(groupUsual, prior, nil)
		}
	case t.Kind == candid.Variant && !slices.ContainsFunc(t.Fields, func(f candid.Field) bool { return !values.Fits(f.Type) }):
		for range t.Fields {
			list.add(groupUsual, 1, nil)
		}
	}
}

// everydayNumbers are common counts, percentages, minutes and days.
var everydayNumbers = []int64{5, 7, 10, 10, 12, 15, 20, 24, 25, 30, 30, 45, 50, 60, 60, 90, 100, 100, 120, 365, 500, 1000}

func (list *choices) addIntegers(p *place) {
	add := func(g group, prior float64, number func(b *builder) int64) {
		list.add(g, prior, func(b *builder, out []byte) []byte {
			return candid.AppendInteger(out, p.t.Kind, big.NewInt(number(b)))
		})
	}
	among := func(numbers []int64) func(*builder) int64 {
		return func(b *builder) int64 {
			return generate.Pick(b, numbers) + generate.Pick(b, []int64{0, 0, 0, 1, -1})
		}
	}

	add(groupUsual, 3, func(b *builder) int64 { return 1 + b.Int64N(3) })
	add(groupUsual, 1, func(b *builder) int64 { return 4 + b.Int64N(7) })
	add(groupUsual, 0.3, func(*builder) int64 { return 0 })
	add(groupWide, 1, func(b *builder) int64 { return generate.Pick(b, everydayNumbers) })
	add(groupWide, 0.5, func(b *builder) int64 { return int64(b.values.LogUniform(10, 100_000)) })
	add(groupWide, 0.1, func(b *builder) int64 { return b.soon().Unix() })
	add(groupWide, 0.05, func(b *builder) int64 { return b.soon().UnixMilli() })
	add(groupWide, 0.05, func(b *builder) int64 { return b.soon().UnixNano() })
	if all := p.method.Hints.Source.Integers; len(all) > 0 {
		add(groupSource, 0.4, among(all))
	}
	if compared := p.hint.Compared.Integers; len(compared) > 0 {
		add(groupSource, 0.6, among(compared))
	}

	// A type with one constant is more likely an amount with a limit than an enum.
	if declared := p.hint.Declared.Integers; len(declared) > 0 {
		if len(declared) > 1 {
			list.scale(0.1)
		}
		add(groupUsual, 4, func(b *builder) int64 { return declared[b.favorite(p, len(declared))] })
	}
}

// favorite returns the index of one of an enum's n constants. For all places of a type, it is often the same throughout
// a sequence: a plan and its customer need one currency.
func (b *builder) favorite(p *place, n int) int {
	if !b.values.WithProbability(b.style.favoritePercent) {
		return b.IntN(n)
	}
	return int(value.Mix(b.style.salt, uint64(candid.Hash(p.hint.Type))) % uint64(n))
}

func (list *choices) addFloats(p *place) {
	add := func(g group, prior float64, numbers ...float64) {
		list.add(g, prior, func(b *builder, out []byte) []byte {
			x := generate.Pick(b, numbers)
			if p.t.Kind == candid.Float32 {
				return binary.LittleEndian.AppendUint32(out, math.Float32bits(float32(x)))
			}
			return binary.LittleEndian.AppendUint64(out, math.Float64bits(x))
		})
	}

	add(groupUsual, 2, 1, 2, 3, 10)
	add(groupUsual, 1, 0.1, 0.2, 0.25, 0.3, 0.5, 0.9)
	add(groupWide, 1, 1.5, 9.99, 19.99, 50, 100, 1000)
}

// usualPeriods are common lengths of leases, appointments and deadlines.
var usualPeriods = []time.Duration{time.Second, 10 * time.Second, time.Minute, 5 * time.Minute, 15 * time.Minute,
	30 * time.Minute, time.Hour, 2 * time.Hour, value.Day}

// Period returns a duration that is common, or that the source has.
func (g *Generator) Period() time.Duration {
	if len(g.durations) > 0 && g.values.WithProbability(50) {
		return generate.Pick(g, g.durations)
	}
	return generate.Pick(g, usualPeriods)
}

func (g *Generator) soon() time.Time { return g.now().Add(g.Period()) }

func (list *choices) addDurations() {
	add := func(g group, prior float64, duration func(b *builder) time.Duration) {
		list.add(g, prior, func(b *builder, out []byte) []byte { return value.AppendDuration(out, duration(b)) })
	}

	for _, unit := range []time.Duration{time.Second, time.Minute, 15 * time.Minute, time.Hour, value.Day} {
		add(groupUsual, 1, func(b *builder) time.Duration { return unit * time.Duration(1+b.IntN(4)) })
	}
	add(groupUsual, 2, (*builder).Period)
	add(groupUsual, 0.3, func(*builder) time.Duration { return 0 })
}

func (list *choices) addTimes() {
	add := func(g group, prior float64, at func(b *builder) time.Time) {
		list.add(g, prior, func(b *builder, out []byte) []byte { return value.AppendTime(out, at(b)) })
	}

	// Times on a grid often coincide and overlap, and many programs accept no others.
	ahead := func(b *builder, unit time.Duration) time.Time {
		return b.now().Truncate(unit).Add(unit * time.Duration(1+b.IntN(4)))
	}
	for _, unit := range []time.Duration{time.Minute, 30 * time.Minute, time.Hour, value.Day} {
		add(groupUsual, 1, func(b *builder) time.Time { return ahead(b, unit) })
	}
	add(groupUsual, 1, func(b *builder) time.Time { // in office hours
		return ahead(b, value.Day).Add(9*time.Hour + 30*time.Minute*time.Duration(b.IntN(6)))
	})
	add(groupUsual, 1, func(b *builder) time.Time { return b.soon() })
	add(groupUsual, 0.5, func(b *builder) time.Time { return b.now() })
	add(groupUsual, 0.3, func(b *builder) time.Time { return b.now().Add(-b.Period()) })
	add(groupUsual, 0.2, func(*builder) time.Time { return time.Time{} })

	// The fields of a record are in the order of their hashes, so an interval may begin with its end.
	for _, sign := range []time.Duration{1, -1} {
		add(groupUsual, 2, func(b *builder) time.Time {
			if b.lastTime.IsZero() {
				return ahead(b, time.Hour)
			}
			length := generate.Pick(b, []time.Duration{b.Period(), 30 * time.Minute, time.Hour, 2 * time.Hour})
			return b.lastTime.Add(sign * length)
		})
	}
}
