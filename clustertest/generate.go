package clustertest

import (
	"math/rand/v2"
	"slices"

	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/sim"
	"github.com/lockstep-raft/lockstep/clustertest/internal/outage"
)

// generateNoRaft returns the case of a seed without Raft. Slow runs let leases expire, and fast ones make calls
// overlap. The fastest have no faults, whose delays would limit them, so that they reach large states.
func (ts *tester) generateNoRaft(seed uint64) *testCase {
	rates := []float64{10, 20, 5, 50}
	tc := &testCase{Seed: seed, Duration: ts.options.Duration, Rate: rates[seed%uint64(len(rates))]}
	tc.Periodic = ts.isPeriodic
	if seed%40 == 10 {
		tc.Rate, tc.Calm = 200, true
	}
	if seed%3 == 0 { // 3 and the number of rates are coprime, so pauses meet every rate
		tc.Pauses = ts.pauseLengths
	}
	if ts.needs.has(needScript) {
		tc.Scripted, tc.Calm = true, true
		tc.Pauses = nil
	}
	tc.Rate = ts.options.paced(tc.Rate)
	tc.OutageKinds = ts.generateOutageKinds(tc)
	return tc
}

// generateSimulated returns the case of a seed on a simulated cluster.
func (ts *tester) generateSimulated(seed uint64) *testCase {
	rates := []float64{10, 20, 40}
	tc := testCase{Seed: seed, Duration: ts.options.Duration, Rate: rates[seed%uint64(len(rates))],
		Scripted: ts.needs.has(needScript), Periodic: ts.isPeriodic}
	tc.Rate = ts.options.paced(tc.Rate)
	tc.OutageKinds = ts.generateOutageKinds(&tc)

	p := ts.generatePlan(seed)
	switch {
	case tc.Scripted: // the test's faults must not be healed while it runs
		p.Faults, p.Allow, p.Time.Run = nil, plan.Allow{}, tc.Duration+sim.TestOvertime
	case ts.took > 0 && ts.took < tc.Duration/2 && len(p.Faults) > 0: // a fault begins while the test runs
		random := rand.New(seeded(seed, "start"))
		f := p.Faults[random.IntN(len(p.Faults))]
		tc.Start = max(0, f.At-between(random, min(latency, ts.took), ts.took)/2)
	}
	return tc.withPlan(p)
}

// generateOutageKinds returns the kinds of outages for a case. They strike only if the test is a service's.
func (ts *tester) generateOutageKinds(tc *testCase) []outage.Kind {
	allowed := ts.options.outageKinds()
	if tc.Calm || tc.Scripted || len(allowed) == 0 {
		return nil
	}
	return outage.Mix(tc.Seed, allowed)
}

func (ts *tester) generatePlan(seed uint64) *plan.Plan {
	p := plan.Generate(seed, plan.Shape{Replicas: replicas, Time: plan.Time{Run: ts.options.Duration},
		Adapt: func(f *plan.Fault) bool { return !slices.Contains(ts.options.Without, string(f.Kind)) }})
	p.Workload = plan.Workload{Name: "test", Clients: 1, Operations: 1} // unused, and too small for plan.Shrink to try
	return p
}
