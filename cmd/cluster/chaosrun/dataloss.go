package chaosrun

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/plan"
)

// addDataLoss makes a replica lose its data in most generated plans, so that the rules for catching up are checked. If
// the plan has no careful wipe, it adds one where that fits. Half of the careful wipes then delete only the stores.
// Its random choices are independent of those of plan.Generate.
func addDataLoss(p *plan.Plan, shape plan.Shape) {
	if p.Time.Run < leastOverlapRun && shape.Layer == plan.Sim ||
		shape.Kinds != nil && !slices.Contains(shape.Kinds, plan.Wipe) {
		return
	}
	r := rand.New(rand.NewPCG(p.Seed, 0x6c6f7373))
	careful := func(f plan.Fault) bool { return f.Kind == plan.Wipe && f.Variant() == plan.Careful }
	if shape.Layer == plan.Sim && len(p.Replicas) >= 3 && !slices.ContainsFunc(p.Faults, careful) {
		addWipe(p, r)
	}
	for i, f := range p.Faults {
		if careful(f) && r.IntN(2) == 0 {
			p.Faults[i].Mode = plan.Stores
		}
	}
}

// addWipe adds a careful wipe at the earliest time that fits the plan's budget. It tries only the first half of the
// run: the later a wipe, the more rounds its replica has to run again.
func addWipe(p *plan.Plan, r *rand.Rand) {
	if p.Allow != (plan.Allow{}) {
		return
	}
	for at := p.Time.Window / 4; at < p.Time.Run/2; at += p.Time.Window / 4 {
		for _, replica := range r.Perm(len(p.Replicas)) {
			if addIfValid(p, plan.Fault{Kind: plan.Wipe, At: at.Truncate(time.Millisecond), For: restartTime,
				Nodes: plan.Listed(replica + 1), Mode: plan.Careful}) {
				return
			}
		}
	}
}

// addIfValid adds a fault if the plan stays valid, and reports whether it did.
func addIfValid(p *plan.Plan, f plan.Fault) bool {
	with := p.Clone()
	with.Faults = append(with.Faults, f)
	slices.SortStableFunc(with.Faults, func(a, b plan.Fault) int { return cmp.Compare(a.At, b.At) })
	if with.Validate() != nil {
		return false
	}
	p.Faults = with.Faults
	return true
}
