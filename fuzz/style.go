package fuzz

import (
	"math"

	"github.com/lockstep-raft/lockstep/fuzz/generate"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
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
	// insists is set while remedies are applied however seldom they have helped (see retryError).
	insists bool
}

// newStyle makes the random choices for the next walk.
func newStyle(w *walker) {
	g := w.generator
	g.newProfile(0)
	g.full = 0
	if g.WithProbability(70) {
		g.rejects, g.timeouts, g.traps = 0, 0, 0
	}

	s := style{
		unit:         int64(math.Pow10(g.IntN(11))),
		tries:        generate.Pick(g, []int{3, 5, 8}),
		depth:        generate.Pick(g, []int{0, 1, 1, 1, 2}),
		waits:        g.sometimes(sequence.FaultTime, 0, 4, 10, 20),
		inexact:      generate.Pick(g, []int{0, 25, 50}),
		extremes:     generate.Pick(g, []int{0, 0, 10, 40, 100}),
		copies:       generate.Pick(g, []int{20, 60, 90}),
		overlaps:     generate.Pick(g, []int{0, 0, 50}),
		keptFailures: generate.Pick(g, []int{0, 0, 0, 30}),
		delays:       g.sometimes(sequence.FaultTime, 0, 1, 1, 1, 1) == 1,
	}
	if len(g.amounts) > 0 && g.WithProbability(60) {
		s.unit = max(generate.Pick(g, g.amounts), generate.Pick(g, g.amounts))
	}

	for _, prior := range integerPriors {
		s.integerPriors = append(s.integerPriors, prior*generate.Pick(g, []float64{0.2, 1, 1, 3}))
	}
	lookups := generate.Pick(g, []float64{1, 5, 20})
	if g.WithProbability(20) { // mostly whole balances
		lookups = 60
		s.inexact = 0
	}
	for range w.drafts.queries {
		s.integerPriors = append(s.integerPriors, lookups/float64(len(w.drafts.queries)))
	}
	w.style = s

	// Some walks nearly leave out some methods, as profiles do.
	percent := generate.Pick(g, []int{100, 80, 60})
	for i := range w.methods {
		m := &w.methods[i]
		m.failures = 0
		m.weight = 0.01
		if g.WithProbability(percent) {
			m.weight = generate.Pick(g, []float64{1, 1, 3})
		}
	}
}
