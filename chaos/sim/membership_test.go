package sim

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/sweep"
)

// A replica to be wiped stops first, which may take seconds. No other replica may be taken down meanwhile, or while it
// is back with an empty disk.
func TestOneReplicaIsSparedAtATime(t *testing.T) {
	c := newInjector(&cluster{seams: &Seams{}})
	for n := 1; n <= 3; n++ {
		m := &member{c: c.cluster, number: n, device: newDevice(""), inc: &incarnation{}}
		m.device.joining = false
		c.members = append(c.members, m)
	}
	release, ok := c.reserve(2, nil, c.isHealthy)
	if !ok {
		t.Fatal("the cluster cannot do without one of three")
	}
	may := func(what string, want bool) {
		t.Helper()
		if release, ok := c.reserve(1, nil, c.isHealthy); ok != want {
			t.Errorf("%s: replica 1 may be wiped: %v", what, ok)
		} else if ok {
			release()
		}
		if release, ok := c.reserveForRemoval(1, nil); ok != !c.members[1].isReserved() {
			t.Errorf("%s: replica 1 may be taken out: %v", what, ok)
		} else if ok {
			release()
		}
	}
	may("replica 2 stops", false)
	again, ok := c.reserve(2, nil, c.isHealthy)
	if !ok {
		t.Fatal("no second fault may take what a replica is about to lose")
	}
	again()
	may("replica 2 stops, and a second fault is over", false)
	c.members[1].device.wipe()
	release()
	may("replica 2 is back with nothing", false)
	c.members[1].device.joining = false
	may("replica 2 has joined", true)
}

// withChanges adds long membership changes to a generated plan, within its budget. Generated changes are rare, and
// often end before a leader has acted.
func withChanges(p *plan.Plan) *plan.Plan {
	rng := rand.New(rand.NewPCG(p.Seed, 0))
	for range 5 {
		run := int(p.Time.Run.Milliseconds())
		lasts := 1000 + rng.IntN(run/4)
		more := *p
		more.Faults = append(slices.Clone(p.Faults), plan.Fault{Kind: plan.Members,
			At: time.Duration(rng.IntN(run-lasts)) * time.Millisecond, For: time.Duration(lasts) * time.Millisecond,
			Nodes: []plan.Target{{Who: plan.Leader}, {Who: plan.Follower}, {Nodes: []int{1}}, {Nodes: []int{2}}}[rng.IntN(4)],
			Mode:  []plan.Mode{plan.Remove, plan.Demote, plan.Replace, plan.Replace}[rng.IntN(4)]})
		slices.SortStableFunc(more.Faults, func(a, b plan.Fault) int { return cmp.Compare(a.At, b.At) })
		if more.Time.Quiet = max(more.Time.Quiet, more.LeastQuiet()); more.Validate() == nil {
			p = &more
		}
	}
	return p
}

// Members change by the code behind cluster member, amid all other faults. LOCKSTEP_SEEDS=100-200 runs other seeds.
func TestMembersUnderFaults(t *testing.T) {
	longtest.Require(t, "simulates many or long runs")
	from, to := seeds(t, 1, sweep.Size[uint64](1, 3))
	changed := uint64(0)
	testPool(t).RunAll(t.Context(), func(yield func(Job) bool) {
		s := shape()
		s.Workloads = []string{"small"}
		for seed := from; seed <= to && yield(Job{Plan: withChanges(plan.Generate(seed, s))}); seed++ {
		}
	}, func(o Outcome) bool {
		if agree(t, o); o.Result.Verdict.Judgement != verdict.Agreed {
			t.Log(o.Plan)
		}
		if o.Result.Verdict.Marks[history.MarkMembers] > 0 {
			changed++
		}
		return true
	})
	if t.Logf("members changed in %d of %d runs", changed, to-from+1); 2*changed <= to-from {
		t.Fail()
	}
}
