package plan

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// Shape holds the parameters for Generate, which the plans of a batch share. Each field's comment gives the meaning of
// its zero value.
type Shape struct {
	// Layer says whether the plans are for simulations or for real processes; 0 means Sim.
	Layer Layer
	// Replicas is the cluster size; 0 picks 3 or 5.
	Replicas int
	// Time holds the runs' durations. Zero fields default to a random Run of 10 s to 40 s, a Quiet of 20 s, and a
	// Window of three election timeouts but at least 1 s. Quiet is extended if the generated faults require it.
	Time Time
	// Cluster.Election, if zero, is chosen from 300 ms to 1 s. Shorter timeouts give a run more faults.
	Cluster Cluster
	// Kinds are the faults to choose among; nil means all that the layer can inject.
	Kinds []Kind
	// Trackers and Opts are the names to choose replicas' options from; none leaves them at their defaults.
	Trackers, Opts []string
	// Stores are the log stores, assigned to the replicas round-robin. The seed chooses the first.
	Stores []string
	// Workloads are the names to choose from; none means "demo". Workload holds the other settings; zero fields are
	// generated.
	Workloads []string
	Workload  Workload
	// Same gives all replicas the default options. Otherwise each gets its own random options.
	Same bool
	// Command is set if a user's command runs against the cluster during the plan. The plan then has no restores, which
	// would lose the command's writes, and no TLS. For most of its time, it leaves the leader and a quorum alone.
	Command bool
	// Exceed allows faults that a correct cluster need not survive; see Budget.
	Exceed bool
	// Dense, if above 0, is the minimum expected number of faults per second that have an effect. It is for runs in
	// real time, where idle time is expensive. Faults are then adjusted so that they are likely to affect something,
	// and kinds that almost always do are added.
	Dense float64
	// Adapt changes a generated fault to one that the runner can inject, or returns false to reject it. A nil Adapt
	// accepts every fault.
	Adapt func(*Fault) bool
}

// Generate returns a random plan. The same seed and shape produce the same plan; it is valid, and within the budget
// unless Shape.Exceed.
func Generate(seed uint64, s Shape) *Plan {
	g := newGenerator(seed, s)
	g.complete()
	g.installs = g.shape.Layer == Sim && !g.shape.Same && g.chance(0.25)
	if g.rare = g.chooseRare(); g.rare != nil {
		g.installs = g.installs || g.rare.installs
	}
	g.intensity = math.Round(g.Float64()*100) / 100
	p := &Plan{Seed: seed, Time: g.shape.Time, Cluster: g.shape.Cluster, Workload: g.workload(seed)}
	for n := range g.shape.Replicas {
		p.Replicas = append(p.Replicas, g.options(n))
		if stores := g.shape.Stores; len(stores) > 0 && !g.shape.Same {
			p.Replicas[n].Store = stores[(seed+uint64(n))%uint64(len(stores))]
		}
	}
	if g.rare != nil && g.rare.diverges { // each client has at most one entry in flight
		p.Workload.Clients = max(p.Workload.Clients, 16)
	}
	p.Drawn = Drawn{Wild: g.intensity, Kinds: g.kinds()}
	if g.installs {
		p.Workload.Rate = max(p.Workload.Rate, 30)
	} else if g.rare != nil && g.rare.appends {
		p.Workload.Rate = max(p.Workload.Rate, 20)
	}
	g.equip(p)
	g.addBackground(p)
	g.corruptsPage = g.allows(CorruptPage) && !g.shape.Same && wantsCorruptPage(seed)
	g.episodes(p)
	g.vary(p)
	g.listPageEpisode(p)
	p.Time.Quiet = max(p.Time.Quiet, p.LeastQuiet())
	b := p.Budget()
	p.Allow = Allow{Stall: b.MayStall, Loss: b.MayLose}
	return p
}

// complete fills in the shape's zero fields.
func (g *generator) complete() {
	s := &g.shape
	if s.Layer == 0 {
		s.Layer = Sim
	}
	if s.Replicas == 0 {
		s.Replicas = pick(g, 3, 3, 5)
	}
	if s.Time.Run == 0 {
		s.Time.Run = time.Duration(10+g.IntN(31)) * time.Second
	}
	if s.Time.Quiet == 0 {
		s.Time.Quiet = 20 * time.Second
	}
	if s.Cluster.Election == 0 {
		s.Cluster.Election = pick(g, 300*time.Millisecond, 300*time.Millisecond, 500*time.Millisecond, time.Second)
	}
	if s.Time.Window == 0 {
		s.Time.Window = max(3*s.Cluster.Election, time.Second)
	}
}

// options generates the options of replica n, counted from 0.
func (g *generator) options(n int) Options {
	var o Options
	if g.shape.Same {
		return o
	}
	if t := g.shape.Trackers; len(t) > 0 {
		o.Tracker = t[(n+g.IntN(len(t)))%len(t)]
	}
	if t := g.shape.Opts; len(t) > 0 {
		o.Opt = pick(g, t...)
	}
	o.Workers, o.Procs = pick(g, 0, 1, 2, 4), pick(g, 0, 1, 2)
	if g.shape.Layer == Sim { // simulated replicas share one process
		o.Procs = 0
	}
	o.Checkpoint, o.Trailing = 16+g.IntN(120), g.size(16, 1024)
	o.Kept = pick(g, 0, 2, 3)
	switch {
	case g.installs:
		o.Checkpoint, o.Trailing, o.Kept = 8+g.IntN(16), 16, 2
	case g.dense(): // about one checkpoint per second
		o.Checkpoint, o.Trailing = 16+o.Checkpoint/4, 16
	}
	o.Messages, o.Inflight, o.Append = g.size(1<<g.IntN(6), 256), pick(g, 0, 1, 2, 8), pick(g, 0, 1, 7, 64)
	if g.rare != nil && g.rare.diverges {
		o.Checkpoint, o.Trailing = 16+g.IntN(16), 1
	}
	if g.rare != nil && g.rare.appends && o.Append == 1 {
		o.Append = 0
	}
	return o
}

func (g *generator) workload(seed uint64) Workload {
	w := g.shape.Workload
	if w.Name == "" {
		w.Name = "demo"
		if names := g.shape.Workloads; len(names) > 0 {
			w.Name = pick(g, names...)
		}
	}
	if w.Seed == 0 {
		w.Seed = seed
	}
	if w.Clients == 0 {
		w.Clients = g.size(2, 16)
		if g.dense() { // some are always waiting for an unresponsive replica
			w.Clients += 8
		}
	}
	if w.Rate == 0 {
		w.Rate = float64(pick(g, 5, 10, 20, 50))
		if g.dense() {
			w.Rate = 40 + 2*w.Rate
		} else { // faults of disks and links need traffic to hit
			w.Rate = max(w.Rate, 15, 2*float64(w.Clients))
		}
	}
	if w.Queries == 0 {
		w.Queries = math.Round(g.Float64()*40) / 100
	}
	if w.Stale == 0 {
		w.Stale = math.Round(g.Float64()*10) / 100
	}
	if w.Duplicates == 0 {
		w.Duplicates = math.Round(g.Float64()*20) / 100
	}
	return w
}

// addBackground adds mild background faults on all links for the whole run. Each enabled kind of them is added with
// probability one half.
func (g *generator) addBackground(p *Plan) {
	run := p.Time.Run
	all := Fault{For: run, Nodes: Named(All), To: Named(All)}
	for _, k := range []Kind{Delay, Loss, Duplicate, Reorder} {
		if !slices.Contains(p.Drawn.Kinds, k) || !g.chance(0.5) {
			continue
		}
		f := all
		f.Kind = k
		switch k {
		case Delay:
			f.Delay, f.Jitter = g.between(time.Millisecond, 20*time.Millisecond), g.between(time.Millisecond, 50*time.Millisecond)
		case Loss: // each lost message blocks its sender for seconds
			f.Rate = g.fraction(0.004)
		case Duplicate:
			f.Rate = g.fraction(0.05)
		case Reorder:
			f.Rate, f.Delay = g.fraction(0.05), g.between(time.Millisecond, 50*time.Millisecond)
		}
		p.Faults = append(p.Faults, f)
	}
}

// episodes fills the run time with bursts of overlapping faults (episodes), separated by at least Time.Window so that
// the cluster can recover.
func (g *generator) episodes(p *Plan) {
	window := p.Time.Window
	at := min(window, p.Time.Run/10)
	if g.rare != nil {
		at = g.addRare(p, at) + window
	}
	if g.shape.Layer == Sim && !g.dense() {
		g.simEpisodes(p, at)
	} else {
		g.realEpisodes(p, at)
	}
	slices.SortStableFunc(p.Faults, func(a, b Fault) int { return cmp.Compare(a.At, b.At) })
}

// realEpisodes adds episodes from time at on, for real runs and dense plans. Their faults begin at fixed times and do
// not wait for a Moment.
func (g *generator) realEpisodes(p *Plan, at time.Duration) {
	window := p.Time.Window
	most := min(time.Duration(float64(window)*(1+3*g.intensity)), p.Time.Run/3)
	for {
		at = g.respite(p, at, g.addCorruptPage(p, at))
		at = g.respite(p, at, g.operate(p, at))
		length := g.between(200*time.Millisecond, max(most, 400*time.Millisecond))
		if rest := p.Time.Run - at; g.dense() && rest >= leastEnd {
			length = min(length, rest)
		}
		if at+length > p.Time.Run {
			break
		}
		g.settle(p, at)
		if g.dense() && g.chance(0.5) {
			g.addInstall(p, at, at+length)
		}
		for range 2 + int(g.ExpFloat64()*(3+10*g.intensity)) {
			g.addFault(p, p.Drawn.Kinds, at, at+length)
		}
		g.fill(p, at, at+length)
		at = g.respite(p, at, at+length+window+g.between(0, window/3))
	}
}

// addFault adds a fault of one of the given kinds that keeps the plan within the budget, if one can be found.
func (g *generator) addFault(p *Plan, kinds []Kind, from, to time.Duration) {
	for range 4 {
		k := g.kind(kinds)
		if g.dense() && slices.Contains([]Kind{TruncatedInstall, SlowInstall}, k) {
			g.addInstall(p, from, to)
			return
		}
		f := g.fault(k, from, to)
		g.sharpen(&f, from, to)
		if f.End() > p.Time.Run {
			f.For = p.Time.Run - f.At
		}
		if g.shape.Adapt != nil && !g.shape.Adapt(&f) || g.masked(p, &f) {
			continue
		}
		if len(p.Faults)+1 >= MaxFaults {
			return
		}
		before := len(p.Faults)
		p.Faults = append(p.Faults, f)
		if f.Kind == CorruptLog && g.shape.Layer == Sim && g.chance(0.5) { // a restart reads much of the log
			p.Faults = append(p.Faults, Fault{Kind: Restart, At: f.At, For: min(restartTakes, p.Time.Run-f.At), Nodes: f.Nodes})
		}
		if g.shape.Exceed {
			return
		}
		if g.within(p) {
			return
		}
		p.Faults = p.Faults[:before]
	}
}

// restartTakes is the downtime of a replica that is restarted to make it read its log.
const restartTakes = 300 * time.Millisecond

// addInstall adds two faults: one makes a replica need a checkpoint during an episode, and the other hits the transfer.
// It adds neither if the needed kinds are not enabled or the faults do not fit the plan.
func (g *generator) addInstall(p *Plan, from, to time.Duration) {
	var waiting []Kind
	for _, k := range p.Drawn.Kinds {
		if k.has(hitsInstall) {
			waiting = append(waiting, k)
		}
	}
	one := g.listed(1)
	why, ok := g.whyInstall(p, one, from, to)
	if len(waiting) == 0 || !ok || len(p.Faults)+2 > MaxFaults {
		return
	}
	f := g.fault(pick(g, waiting...), from, from+50*time.Millisecond)
	f.At, f.Nodes = from, one
	f.For = min(to+g.shape.Time.Window, p.Time.Run) - from
	if f.Kind == CrashIn {
		f.Mode, f.Power, f.After = pick(g, InInstall, InRestore, InAppend), Torn, 0
	}
	if g.shape.Adapt != nil && !g.shape.Adapt(&f) {
		return
	}
	if g.masked(p, &why) {
		return
	}
	p.Faults = append(p.Faults, why, f)
	if !g.within(p) {
		p.Faults = p.Faults[:len(p.Faults)-2]
	}
}

// whyInstall returns a fault that makes the given replica need a checkpoint from the leader: a partition that lasts
// until the log is compacted or, in most dense plans, a wipe, which is faster. It returns false if no suitable kind is
// enabled.
func (g *generator) whyInstall(p *Plan, one Target, from, to time.Duration) (Fault, bool) {
	long := Fault{Kind: Partition, At: from, For: to - from, Nodes: one, Until: Compacted}
	if g.dense() && slices.Contains(p.Drawn.Kinds, Wipe) && g.chance(0.7) {
		return Fault{Kind: Wipe, At: from, For: min(to-from, g.between(50*time.Millisecond, 200*time.Millisecond)), Nodes: one, Mode: Careful}, true
	}
	return long, slices.Contains(p.Drawn.Kinds, Partition)
}
