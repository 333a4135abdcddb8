package fuzz

import (
	"math"

	"github.com/lockstep-raft/lockstep/fuzz/generate"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
)

// walkProfile holds the random settings of one walk, which is a sequence of successful calls (see walk.go). As with
// profile, each walk exaggerates some behaviors and omits others (swarm testing).
type walkProfile struct {
	// amountUnit is the order of magnitude of generated amounts.
	amountUnit int64
	// integerPriors holds the prior weight of each way to generate an integer (see draft_options.go).
	integerPriors []float64
	// maxTries is the number of failures in a row at which an attempt to call a method ends.
	maxTries int
	// setupDepth is how deeply setup calls, which establish the precondition of a failed call, may nest.
	setupDepth int
	// waitPercent is the percentage of moves that are waits.
	waitPercent int
	// inexactPercent is the percentage of reused integers that are changed, such as to a half or a neighbour.
	inexactPercent int
	// limitPercent is the percentage of successful calls in which an integer is pushed to its limit.
	limitPercent int
	// overlapPercent is the percentage of calls that stay outstanding while the next call is made.
	overlapPercent int
	// keepFailurePercent is the percentage of failed attempts whose refused call stays in the sequence.
	keepFailurePercent int
	// examplePercent is the percentage of new calls that are derived from an earlier successful call.
	examplePercent int
	// allowsSetupWaits allows waits that make a failed call succeed.
	allowsSetupWaits bool
}

// newWalkProfile makes the random choices for the next walk.
func newWalkProfile(w *walker) {
	g := w.generator
	g.newProfile(0)
	g.fullQueues = 0
	if g.WithProbability(70) {
		g.rejects, g.timeouts, g.traps = 0, 0, 0
	}

	s := walkProfile{
		amountUnit:         int64(math.Pow10(g.IntN(11))),
		maxTries:           generate.Pick(g, []int{3, 5, 8}),
		setupDepth:         generate.Pick(g, []int{0, 1, 1, 1, 2}),
		waitPercent:        g.faultRate(sequence.FaultTime, 0, 4, 10, 20),
		inexactPercent:     generate.Pick(g, []int{0, 25, 50}),
		limitPercent:       generate.Pick(g, []int{0, 0, 10, 40, 100}),
		examplePercent:     generate.Pick(g, []int{20, 60, 90}),
		overlapPercent:     generate.Pick(g, []int{0, 0, 50}),
		keepFailurePercent: generate.Pick(g, []int{0, 0, 0, 30}),
		allowsSetupWaits:   g.faultRate(sequence.FaultTime, 0, 1, 1, 1, 1) == 1,
	}
	if len(g.amounts) > 0 && g.WithProbability(60) {
		s.amountUnit = max(generate.Pick(g, g.amounts), generate.Pick(g, g.amounts))
	}

	// The last options each take an integer from the reply of one query, and share the weight lookups.
	for _, prior := range integerPriors {
		s.integerPriors = append(s.integerPriors, prior*generate.Pick(g, []float64{0.2, 1, 1, 3}))
	}
	lookups := generate.Pick(g, []float64{1, 5, 20})
	if g.WithProbability(20) { // mostly whole balances
		lookups = 60
		s.inexactPercent = 0
	}
	for range w.drafts.queries {
		s.integerPriors = append(s.integerPriors, lookups/float64(len(w.drafts.queries)))
	}
	w.profile = s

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
