package chaosrun

import (
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/plan"
)

func TestManyPlansLoseData(t *testing.T) {
	const seeds = 100
	plans := map[plan.Mode]int{}
	for seed := range uint64(seeds) {
		p := generate(seed, plan.Shape{Layer: plan.Sim}, plan.Generate, true)
		if err := p.Validate(); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		for _, mode := range []plan.Mode{plan.Careful, plan.Stores} {
			if slices.ContainsFunc(p.Faults, func(f plan.Fault) bool { return f.Kind == plan.Wipe && f.Mode == mode }) {
				plans[mode]++
			}
		}
		p = generate(seed, plan.Shape{Layer: plan.Sim, Kinds: []plan.Kind{plan.Pause}}, plan.Generate, true)
		if slices.ContainsFunc(p.Faults, func(f plan.Fault) bool { return f.Kind == plan.Wipe }) {
			t.Fatalf("seed %d has a wipe, although its shape excludes that", seed)
		}
	}
	t.Log(plans)
	if plans[plan.Careful] < seeds/4 || plans[plan.Stores] < seeds/4 {
		t.Errorf("plans with a wipe, by mode: %v; want a quarter of %d for each", plans, seeds)
	}
}
