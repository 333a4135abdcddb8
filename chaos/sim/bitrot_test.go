//go:build cgo

package sim

import "testing"

// A mapped page changes on one replica, and later on the leader. Each has restarted from a checkpoint before.
func TestReplicasRepairCorruptPages(t *testing.T) {
	o := testPool(t).Run(t.Context(), Job{Plan: parse(t, `lockstep-plan 1
seed 5
time run=7s quiet=20s window=1s
cluster election=300ms
replica 1 tracker=adaptive checkpoint=20 trailing=16
replica 2 tracker=cow checkpoint=20 trailing=16
replica 3 tracker=protect checkpoint=20 trailing=16
workload name=demo seed=5 clients=4 rate=40 queries=0.2 stale=0.1
at 1.5s for 300ms restart nodes=2
at 2s for 800ms corrupt-page nodes=2
at 4.5s for 300ms restart nodes=3
at 5.2s transfer to=3
at 5.5s for 800ms corrupt-page nodes=3
`)})
	agree(t, o)

	var struck uint64
	for _, f := range o.Result.Verdict.Faults {
		if f.Fault == 2 || f.Fault == 5 {
			struck += f.Struck
		}
	}
	if struck != 2 {
		t.Errorf("%d of 2 pages were changed", struck)
	}
}

// No replica restarts before the fault, so its page is in a file that the running state was mapped from.
func TestReplicasRepairPagesOfAQuietState(t *testing.T) {
	o := testPool(t).Run(t.Context(), Job{Plan: parse(t, `lockstep-plan 1
seed 5
time run=4s quiet=20s window=1s
cluster election=300ms
replica 1 tracker=adaptive knobs=map-quiet:30
replica 2 tracker=protect knobs=map-quiet:90,map-bytes:65536,merge-percent:5 checkpoint=20
replica 3 tracker=cow
workload name=demo seed=5 clients=4 rate=40 queries=0.2 stale=0.1
at 2s for 800ms corrupt-page nodes=2
`)})
	agree(t, o)
	if faults := o.Result.Verdict.Faults; len(faults) != 1 || faults[0].Struck != 1 {
		t.Errorf("faults %+v, want one that has changed a page", faults)
	}
}
