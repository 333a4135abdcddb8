package clustertest

import (
	"errors"
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/internal/text/plural"
)

// layerTotals sums up the runs of a layer that have not failed.
type layerTotals struct {
	runs, answered int
	harmless       int // runs in which no fault had an effect
	// duePauses counts the pauses that were scheduled, and pauses those that were taken.
	duePauses, pauses int
	// tested is set if any run has tested the program. Otherwise untested is the last run's reason.
	tested   bool
	untested string
	service  serviceTotals
}

func (s *layerTotals) add(o *outcome) {
	s.runs++
	s.answered += o.Answered
	s.duePauses += len(o.Steps) - len(iterations(o.Steps))
	s.pauses += len(o.pauses)
	if o.harmless {
		s.harmless++
	}
	s.tested = s.tested || o.Untested == ""
	s.untested = o.Untested
	s.service.add(o.Service)
}

// concludeLayer logs the totals of a layer without a failure. It returns an error if its runs have tested nothing.
func (ts *tester) concludeLayer(layer Layer, sum *layerTotals) error {
	ts.t.Helper()
	noEffect := sum.harmless == sum.runs
	switch {
	case !sum.tested:
		return fmt.Errorf("nothing was tested in %s on the layer %s: %s", plural.Of(sum.runs, "run"), layer,
			sum.untested)
	case noEffect && ts.needs.has(needScript):
		return errors.New("nothing was tested: no scripted fault had an effect")
	case noEffect:
		ts.logf("no fault had an effect on a simulated cluster; more seeds or a longer test would meet one")
	}
	ts.logf("%s: %s, %s", layer, plural.Of(sum.runs, "run"), plural.Of(sum.answered, "answered call"))
	expected := ts.options.outageKinds()
	if ts.needs.has(needScript) {
		expected = nil
	}
	for _, line := range sum.service.lines(expected) {
		ts.logf("%s: %s", layer, line)
	}

	switch {
	case layer == NoRaft && ts.excused > 0:
		ts.logf("%s: %s failed only after a pause; set Options.StrictPauses to fail the test for that", layer,
			plural.Of(ts.excused, "run"))
	case sum.pauses > 0:
		ts.logf("%s: %s of durations in the source", layer, plural.Of(sum.pauses, "pause"))
	case sum.duePauses > 0:
		ts.logf("no run had a pause, so timeouts of up to %v may be untested: a pause needs all clients to wait in "+
			"Loop, and no other goroutine of the test. Set Options.Duration for longer runs", slices.Max(ts.pauseLengths))
	}
	return nil
}
