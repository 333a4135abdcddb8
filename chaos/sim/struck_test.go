package sim

import (
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/plan"
)

// wantStruck fails if a fault that strikes under every schedule did not, or if none of the plan's faults struck.
func wantStruck(t *testing.T, o Outcome) {
	t.Helper()
	if len(o.Plan.Faults) > 0 && o.Result.Struck == 0 {
		t.Errorf("seed %d: none of %d faults struck", o.Plan.Seed, len(o.Plan.Faults))
	}
	for i := range o.Plan.Faults {
		struck := slices.ContainsFunc(o.Result.Verdict.Faults, func(c check.FaultCount) bool {
			return int(c.Fault) == i+1 && c.Struck > 0
		})
		if !struck && alwaysStrikes(o.Plan, i) {
			t.Errorf("seed %d: fault %d did not strike: %s", o.Plan.Seed, i+1, o.Plan.Faults[i].String())
		}
	}
}

// alwaysStrikes reports whether p.Faults[i] strikes under every schedule. Faults that need a message, a disk operation
// or a moment may find none.
func alwaysStrikes(p *plan.Plan, i int) bool {
	f := &p.Faults[i]
	if f.When != "" || f.At >= p.Time.Run {
		return false
	}
	hasTarget := f.Nodes.Size(len(p.Replicas)) > 0
	switch f.Kind {
	case plan.Rolling:
		return true
	case plan.Pause, plan.Clock, plan.Restart:
		return hasTarget
	case plan.Wipe:
		return hasTarget && f.Variant() == plan.Abrupt // the others wait until the cluster can do without the data
	case plan.Kill, plan.Crash: // these miss a replica that is down or has not started yet
		for j := range p.Faults {
			if j != i && mayBeDown(&p.Faults[j], f) {
				return false
			}
		}
		return hasTarget && f.At > 0
	}
	return false
}

// mayBeDown reports whether a target of kill may be down because of other when kill begins.
func mayBeDown(other, kill *plan.Fault) bool {
	if other.At > kill.At {
		return false
	}
	switch other.Kind {
	case plan.Delay, plan.Loss, plan.Duplicate, plan.Reorder, plan.SlowLink, plan.Cut, plan.Partition, plan.Ring,
		plan.Bridge, plan.Pause, plan.Clock:
		return false
	case plan.Kill, plan.Crash:
		overlap := other.Nodes.Who != "" || kill.Nodes.Who != "" ||
			slices.ContainsFunc(other.Nodes.Nodes, func(n int) bool { return slices.Contains(kill.Nodes.Nodes, n) })
		return overlap && other.At+other.For+restartPause >= kill.At
	}
	return true
}

func TestAlwaysStrikes(t *testing.T) {
	for faults, want := range map[string]bool{ // of the last fault
		"at 2s for 500ms kill nodes=follower":                         true,
		"at 2s for 500ms pause nodes=leader":                          true,
		"at 0s for 500ms kill nodes=1":                                false,
		"at 2s for 500ms wipe nodes=1 mode=careful":                   false,
		"at 2s for 500ms wipe nodes=1 mode=stores":                    false,
		"at 1s for 10ms kill nodes=1\nat 2s for 1s kill nodes=1":      true,
		"at 1s for 10ms kill nodes=1\nat 1.2s for 1s kill nodes=2":    true,
		"at 1s for 10ms kill nodes=1\nat 1.2s for 1s kill nodes=1":    false,
		"at 1s for 1s full-disk nodes=1\nat 3s for 1s kill nodes=1":   false,
		"at 1s for 1s kill nodes=leader\nat 1.5s for 1s kill nodes=2": false,
	} {
		p := parse(t, "lockstep-plan 1\nseed 1\ntime run=5s quiet=20s\nworkload name=demo seed=1 clients=1 rate=1\n"+
			"replica 1\nreplica 2\nreplica 3\n"+faults+"\n")
		if got := alwaysStrikes(p, len(p.Faults)-1); got != want {
			t.Errorf("%q: got %v, want %v", faults, got, want)
		}
	}
}

func TestEveryKindHasAnInjector(t *testing.T) {
	for _, s := range plan.Specs() {
		if has, want := injectors[s.Kind] != nil, s.Layers&plan.Sim != 0; has != want {
			t.Errorf("%s: has an injector: %v; its Spec lists the simulator: %v", s.Kind, has, want)
		}
	}
}
