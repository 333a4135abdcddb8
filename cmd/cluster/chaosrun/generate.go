package chaosrun

import (
	"cmp"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/knobs"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/memstore"
)

// Expensive features belong in a few seeds. They are chosen by the seed's remainder, so that every range of seeds has
// its share of them, and so that the choice does not depend on what a cache holds.
const (
	// mixOptsEvery is the period of the seeds that mix compilers and their levels. Each level compiles every module
	// again.
	mixOptsEvery = 10
	// allTrackersEvery is the period of the seeds that choose from all trackers, including the slow baselines.
	allTrackersEvery = 6
	// answersEvery is the period of the seeds that compare with known answers. It is odd, so that they replay each of
	// the four recorded logs in turn.
	answersEvery = 3
	// defaultTrackerEvery is the period of the seeds in which a replica names no tracker, as most real ones do.
	defaultTrackerEvery = 4
	// workloadsEvery is the period of rareWorkloads.
	workloadsEvery = 20
)

const (
	// largeRunTime is the default time of a simulated run with a large memory.
	largeRunTime = 12 * time.Second
	// restartTime is the downtime of the replica that restores such a memory.
	restartTime = 100 * time.Millisecond
)

// rareWorkloads replace the workload of a plan, by the remainder of its seed.
var rareWorkloads = map[plan.Layer]map[uint64]string{
	plan.Sim: {2: "large", 7: "memory", 9: "zeroed", 12: "large", 17: "large", 19: "skewed"},
	plan.Real: {2: "large", 7: "large", 9: "zeroed", 12: "large", 13: "managed", 14: "cycles",
		17: "memory", 19: "motoko"},
}

// rareWorkload returns the workload that replaces that of a seed's plan, or "".
func rareWorkload(seed uint64, layer plan.Layer) string {
	name := rareWorkloads[layer][seed%workloadsEvery]
	if name == "memory" && layer == plan.Sim && seed/workloadsEvery%2 == 1 { // it costs as much as four other seeds
		return ""
	}
	return name
}

// builtin reports whether runs use the built-in workload that their plan names.
func (c *Config) builtin() bool {
	load, err := c.App.Load(0)
	return load == nil && err == nil
}

// generate returns the plan of a seed. It lets base generate the faults, and then varies the workload and the
// replicas' internals. builtin says whether the plan's own workload runs.
func generate(seed uint64, shape plan.Shape, base func(uint64, plan.Shape) *plan.Plan, builtin bool) *plan.Plan {
	shape.Trackers, shape.Opts = trackersOf(seed), optsOf(seed, builtin && !shape.Command)
	if shape.Command { // a user's tests have timeouts
		return base(seed, shape)
	}
	var rare string
	if builtin {
		rare = rareWorkload(seed, shape.Layer)
	}
	if rare != "" {
		shape.Workloads = []string{rare}
	}
	large := rare == "large" || rare == "memory"
	if large { // every replica and every checkpoint costs CPU time in proportion to the memory
		shape.Replicas, shape.Time.Run = cmp.Or(shape.Replicas, 3), cmp.Or(shape.Time.Run, largeRunTime)
	}
	p := base(seed, shape)
	if builtin && seed%defaultTrackerEvery == 0 {
		p.Replicas[len(p.Replicas)-1].Tracker = ""
	}
	random := rand.New(rand.NewPCG(seed, 0x6b6e6f6273))
	if !shape.Same {
		varyReplicas(random, p, shape.Layer, builtin)
	}
	if shape.Layer == plan.Sim && random.IntN(4) == 0 { // plans for real processes choose it themselves
		p.Workload.Sessions = 0.05
	}
	if builtin && shape.Layer == plan.Sim && p.Time.Run >= leastOverlapRun && seed%answersEvery == 0 {
		p.Workload.Answers = "all"
	}
	if rare == "memory" {
		slowDown(p, shape.Layer)
	}
	if large {
		addRestore(random, p)
	} else {
		addDataLoss(p, shape)
	}
	return p
}

// trackersOf returns the trackers that a seed's replicas choose from. Most seeds have only those that TrackerAuto can
// select, and the two simpler ones that those build on.
func trackersOf(seed uint64) (names []string) {
	trackers := []memstore.Tracker{memstore.TrackerCow, memstore.TrackerUffd, memstore.TrackerAdaptive,
		memstore.TrackerProtect}
	if seed%allTrackersEvery == 0 {
		trackers = memstore.Trackers()
	}
	for _, t := range trackers {
		names = append(names, string(t))
	}
	return names
}

// optsOf returns the optimisation levels that a seed's replicas choose from. A user's module is compiled again after
// every edit, so it gets only the level of Cranelift that OptTiered uses too.
func optsOf(seed uint64, builtin bool) []string {
	if seed%mixOptsEvery != 0 {
		return []string{""} // the default
	}

	// Both lists have the same length, so that the rest of a seed's plan does not depend on the choice.
	none, speedAndSize := canister.OptNone, canister.OptSpeedAndSize
	if !builtin {
		none, speedAndSize = canister.OptSpeed, canister.OptSpeed
	}
	return []string{string(none), string(canister.OptSpeed), string(speedAndSize), string(canister.OptBaseline),
		string(canister.OptTiered)}
}

// varyReplicas lowers the replicas' thresholds, in three plans of four.
func varyReplicas(random *rand.Rand, p *plan.Plan, layer plan.Layer, builtin bool) {
	if random.IntN(4) == 0 {
		return
	}
	knobs.Generate(random, p, layer, builtin)
	smallRounds := random.IntN(4) == 0
	for i := range p.Replicas {
		o := &p.Replicas[i]
		if smallRounds {
			o.Bytes = 128 << random.IntN(5)
		}
		// Only a trailing log of the default length is trimmed by size. Short ones stay: faults rely on them.
		if strings.Contains(o.Knobs, "log-bytes:") && o.Trailing > 16 {
			o.Trailing = 0
		}
	}
}

// slowDown fits a plan to the workload "memory", whose messages write megabytes each. It lowers their rate, and keeps
// the checkpoints at about one for every few seconds.
func slowDown(p *plan.Plan, layer plan.Layer) {
	p.Workload.Clients, p.Workload.Rate = 2, 1.5
	if layer == plan.Real { // its runs are short
		p.Workload.Rate = 8
	}
	for i := range p.Replicas {
		o := &p.Replicas[i]
		o.Checkpoint, o.Trailing = 6+o.Checkpoint%4, 1
	}
}

// addRestore makes a replica restore its memories from a checkpoint while clients still send. It adds a restart to the
// second half of the run, by when every replica should have a checkpoint, if one fits the plan's budget.
func addRestore(random *rand.Rand, p *plan.Plan) {
	for i := range p.Replicas {
		p.Replicas[i].Checkpoint = min(p.Replicas[i].Checkpoint, 16+random.IntN(16))
	}
	for _, twelfths := range []time.Duration{8, 7, 9, 6, 10} {
		at := (p.Time.Run * twelfths / 12).Truncate(time.Millisecond)
		for _, replica := range random.Perm(len(p.Replicas)) {
			if addIfValid(p,
				plan.Fault{Kind: plan.Restart, At: at, For: restartTime, Nodes: plan.Listed(replica + 1)}) {
				return
			}
		}
	}
}
