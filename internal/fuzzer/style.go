package fuzzer

import (
	"math"

	"github.com/lockstep-raft/lockstep/internal/fuzzer/generate"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/sequence"
)

// style holds the random choices that apply to a whole walk (see profile).
type style struct {
	// unit is the order of magnitude of amounts.
	unit int64
	// integerPriors holds the priors of the options of a slot for an integer.
	integerPriors []float64
	// tries is the number of failures in a row at which an attempt ends.
	tries int
	// depth is how deeply remedies nest.
	depth int
	// The percentages of: steps that are waits; reused integers that are changed; successful calls that are pushed to a
	// limit; calls that stay outstanding while the next one is made; and failed attempts whose last try is not undone.
	waits, inexact, extremes, overlaps, keptFailures int
	// copies is the percentage of new calls that follow an example.
	copies int
	// delays allows waits that make a failed call succeed.
	delays bool
}

// newStyle makes the random choices for the next walk.
func (w *walker) newStyle() {
	g := w.generator
	v := g.valuer
	g.newProfile(0)
	if g.full = 0; g.WithProbability(70) {
		g.rejects, g.timeouts, g.traps = 0, 0, 0
	}
	w.style = style{unit: int64(math.Pow10(g.IntN(11))), integerPriors: w.integerPriors[:0],
		tries: generate.Pick(v, []int{3, 5, 8}), depth: generate.Pick(v, []int{0, 1, 1, 1, 2}),
		waits: g.sometimes(sequence.FaultTime, 0, 4, 10, 20), inexact: generate.Pick(v, []int{0, 25, 50}),
		extremes: generate.Pick(v, []int{0, 0, 10, 40, 100}), copies: generate.Pick(v, []int{20, 60, 90}),
		overlaps: generate.Pick(v, []int{0, 0, 50}), keptFailures: generate.Pick(v, []int{0, 0, 0, 30}),
		delays: g.sometimes(sequence.FaultTime, 0, 1, 1, 1, 1) == 1}
	if len(g.amounts) > 0 && g.WithProbability(60) {
		w.unit = max(generate.Pick(v, g.amounts), generate.Pick(v, g.amounts))
	}
	for _, prior := range integerPriors {
		w.integerPriors = append(w.integerPriors, prior*generate.Pick(v, []float64{0.2, 1, 1, 3}))
	}
	lookups := generate.Pick(v, []float64{1, 5, 20})
	if g.WithProbability(20) { // mostly whole balances
		lookups, w.inexact = 60, 0
	}
	for range w.queries {
		w.integerPriors = append(w.integerPriors, lookups/float64(len(w.queries)))
	}
	percent := generate.Pick(v, []int{100, 80, 60})
	for i := range w.methods {
		m := &w.methods[i]
		if m.weight, m.failures = 0.01, 0; g.WithProbability(percent) {
			m.weight = generate.Pick(v, []float64{1, 1, 3})
		}
	}
}
