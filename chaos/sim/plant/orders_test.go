package plant

import (
	"os"
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/sim"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
)

// ordersPool is the pool of a measurement that takes minutes.
func ordersPool(t *testing.T) *sim.Pool {
	t.Helper()
	if os.Getenv("LOCKSTEP_ORDERS") == "" {
		t.Skip("LOCKSTEP_ORDERS is not set: use make orders")
	}
	pool := testPool(t)
	pool.Limit = 0
	return pool
}

// job runs a planted bug's plan under one schedule.
func job(t *testing.T, p Plant, seed, order uint64) sim.Job {
	t.Helper()
	made, err := p.Plan(seed)
	if err != nil {
		t.Fatal(err)
	}
	return sim.Job{Plan: made, Plant: p.Name, Order: order}
}

func named(name string) Plant {
	all := All()
	return all[slices.IndexFunc(all, func(p Plant) bool { return p.Name == name })]
}

// Other schedules of a plan find bugs that its default schedule misses.
func TestOrdersFindMore(t *testing.T) {
	const seeds, orders = 4, 5
	pool := ordersPool(t)
	var plans, usual, other, some int
	for _, p := range slices.DeleteFunc(All(), func(p Plant) bool { return p.Blind }) {
		for seed := uint64(1); seed <= seeds; seed++ {
			var finds []bool // by order
			for order := uint64(0); order < 2 || order < orders && !slices.Contains(finds, true); order++ {
				finds = append(finds, p.isCaught(pool.Run(t.Context(), job(t, p, seed, order)).Result.Verdict))
			}
			if slices.Contains(finds, false) {
				t.Logf("%-28s seed %d, by order: %v", p.Name, seed, finds)
			}
			one := map[bool]int{true: 1}
			plans, usual, other, some = plans+1, usual+one[finds[0]], other+one[finds[1]], some+one[slices.Contains(finds, true)]
		}
	}
	t.Logf("of %d plans, order 0 finds the bug in %d, order 1 in %d, one of %d orders in %d", plans, usual, other, orders, some)
	if usual < plans && some == usual {
		t.Error("other orders find nothing more")
	}
}

// Unmodified hashicorp/raft shows its issue 695 from a seed. Node's guard holds on the same seeds and orders.
//
// One run in three to six shows the race, and each build of the program has other runs. Twelve seeds would miss it in
// up to a ninth of the builds, so the search goes on until one shows it.
func TestOrdersShowTheHeartbeatRace(t *testing.T) {
	const seeds, mostSeeds = 12, 60
	pool, p := ordersPool(t), named("raft-heartbeat-term")
	for order := range uint64(2) {
		var shown []uint64
		seed := uint64(1)
		for ; seed <= seeds || shown == nil && seed <= mostSeeds; seed++ {
			j := job(t, p, seed, order)
			if slices.Contains(Causes(pool.Run(t.Context(), j)), HeartbeatTerm) {
				shown = append(shown, seed)
			}
			j.Plant += guarded
			if v := pool.Run(t.Context(), j).Result.Verdict; v.Judgement != verdict.Agreed {
				t.Errorf("seed %d, order %d, with the guard: %s", seed, order, v.Sentence)
			}
		}
		t.Logf("order %d: %d of %d seeds show it: %v", order, len(shown), seed-1, shown)
		if shown == nil {
			t.Fail()
		}
	}
}
