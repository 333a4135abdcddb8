package chaosrun

import (
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/plan"
)

// maxAimedUpgrades bounds the upgrades that a plan aims at faults. Each sends the whole module through the log.
const maxAimedUpgrades = 2

// addUpgrades adds upgrades of the user's program to a third of the generated plans, or to all if the user has asked
// for them. Its random choices are independent of the plan's others.
func (c *Config) addUpgrades(p *plan.Plan) *plan.Plan {
	const upgradesEvery = 3
	possible, asked := c.App.Upgrades()
	if !possible || !asked && p.Seed%upgradesEvery != 2 {
		return p
	}
	if len(c.App.Spec.UpgradeFrom) > 0 { // a restored backup would bring the older version back
		p.Faults = slices.DeleteFunc(p.Faults, func(f plan.Fault) bool { return f.Kind == plan.Restore })
		b := p.Budget()
		p.Allow = plan.Allow{Stall: b.MayStall, Loss: b.MayLose}
	}

	var texts []string
	for _, at := range upgradeTimes(p, rand.New(rand.NewPCG(p.Seed, 0x75706772616465))) {
		texts = append(texts, at.String())
	}
	p.Workload.Upgrades = strings.Join(texts, ",")
	return p
}

// upgradeTimes returns times at which a replica is about to go down, or is away and must later catch up. One more lies
// anywhere in the second half. None is early, since the program first needs a state to lose.
func upgradeTimes(p *plan.Plan, r *rand.Rand) []time.Duration {
	run := p.Time.Run
	between := func(from, to time.Duration) time.Duration {
		return (from + time.Duration(r.Int64N(int64(max(to-from, 1))))).Truncate(time.Millisecond)
	}

	times := []time.Duration{between(run/2, run)}
	for _, i := range r.Perm(len(p.Faults)) {
		f := &p.Faults[i]
		if len(times) > maxAimedUpgrades || !makesReplicaCatchUp(f) || f.End() < run/5 {
			continue
		}
		at := between(f.At, f.End())
		if r.IntN(3) == 0 {
			at = between(f.At-20*time.Millisecond, f.At)
		}
		times = append(times, max(at, (run/5).Truncate(time.Millisecond)))
	}
	slices.Sort(times)
	return slices.Compact(times)
}

// makesReplicaCatchUp reports whether a replica restores or installs a checkpoint because of the fault.
func makesReplicaCatchUp(f *plan.Fault) bool {
	kinds := []plan.Kind{plan.Crash, plan.CrashIn, plan.Restart, plan.Wipe, plan.TruncatedInstall, plan.SlowInstall}
	return slices.Contains(kinds, f.Kind) || f.Until == plan.Compacted
}
