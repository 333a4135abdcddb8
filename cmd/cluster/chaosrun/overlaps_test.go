package chaosrun

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/plan"
)

func TestPlansWithOverlapsAreValid(t *testing.T) {
	const seeds = 100
	var delays, bursts, handovers int
	for seed := range uint64(seeds) {
		before := plan.Generate(seed, plan.Shape{})
		p, err := plan.Parse(strings.NewReader(addOverlaps(before.Clone()).String()), "generated")
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		if p.Cluster.CheckpointDelay > 0 {
			delays++
		}
		if p.Workload.Burst > 0 {
			bursts++
		}
		if len(p.Faults) > len(before.Faults) {
			handovers++
		}
		if before.Workload.Queries = 0; addOverlaps(before).Workload.Burst > 0 {
			t.Errorf("seed %d: a workload without queries has bursts", seed)
		}
	}
	if min(delays, bursts, handovers) < seeds/3 {
		t.Errorf("of %d plans, %d delay checkpoints, %d have bursts and %d handovers", seeds, delays, bursts, handovers)
	}
}
