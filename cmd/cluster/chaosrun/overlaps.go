package chaosrun

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/plan"
)

// leastOverlapRun is the shortest Time.Run that has overlaps. A shorter run has time for only one episode of faults.
const leastOverlapRun = 6 * time.Second

// addOverlaps changes a generated plan for the simulator so that operations overlap which otherwise seldom do:
// checkpoints with later rounds, and queries with each other and with a change of leader.
// Its random choices are independent of those of plan.Generate.
func addOverlaps(p *plan.Plan) *plan.Plan {
	if p.Time.Run < leastOverlapRun {
		return p
	}
	r := rand.New(rand.NewPCG(p.Seed, 0x6f7665726c6170))
	delays := []time.Duration{0, 0, 100 * time.Millisecond, 200 * time.Millisecond, 400 * time.Millisecond}
	p.Cluster.CheckpointDelay = delays[r.IntN(len(delays))]
	if r.IntN(2) == 0 && p.Workload.Queries > 0 { // a user's module may have no query
		p.Workload.Burst = 2 << r.IntN(4)
		addHandovers(p, r)
	}
	return p
}

// maxHandovers bounds the handovers of a plan.
const maxHandovers = 3

// addHandovers adds transfers of leadership during which the messages to the old leader are delayed, so that it still
// believes that it leads when its successor commits. They lie between the plan's episodes.
func addHandovers(p *plan.Plan, r *rand.Rand) {
	election := p.Cluster.Election
	added := 0
	for at := election; added < maxHandovers && at+2*election <= p.Time.Run; at += election / 2 {
		busy := func(f plan.Fault) bool { // not the faults that last for the whole run
			return f.For < p.Time.Run && f.At < at+2*election && at-election/2 < f.End()
		}
		if slices.ContainsFunc(p.Faults, busy) {
			continue
		}
		delay := (election/10 + time.Duration(r.Int64N(int64(election/4)))).Truncate(time.Millisecond)
		p.Faults = append(p.Faults,
			plan.Fault{Kind: plan.Delay, At: at, For: 3 * election / 2, Nodes: plan.Named(plan.Followers),
				To: plan.Named(plan.Leader), Delay: delay},
			plan.Fault{Kind: plan.Transfer, At: at + delay, To: plan.Listed(1 + r.IntN(len(p.Replicas)))})
		added++
	}
	slices.SortStableFunc(p.Faults, func(a, b plan.Fault) int { return cmp.Compare(a.At, b.At) })
}
