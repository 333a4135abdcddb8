package plan

import (
	"math"
	"slices"
	"time"
)

// A simulated plan has three kinds of episodes. Only storms combine arbitrary faults. They are rare, because they tend
// to cost the cluster its quorum, and then clients are refused and most faults have no effect.
//
//	aimed   a cause, and faults that wait for the moments that follow from it (generate_aimed.go)
//	mild    faults that leave the cluster working
//	storm   any faults within the budget

// aimedShare is the probability that an episode aims at a specific situation (see addAimed). stormShare, multiplied by
// the plan's intensity (generator.intensity), is the probability that it is a storm of random faults (see addStorm).
const (
	aimedShare = 0.75
	stormShare = 0.1
)

// simEpisodes fills a simulated plan with episodes (groups of overlapping faults), from the given time to the end of
// the run.
func (g *generator) simEpisodes(p *Plan, at time.Duration) {
	window := p.Time.Window
	for at+leastMild <= p.Time.Run && len(p.Faults) < MaxFaults/2 {
		g.settle(p, at)
		before := len(p.Faults)
		switch {
		case len(g.judged(p).broken) > 0 && g.chance(0.8) && g.addRepair(p, at):
		case g.addCorruptPage(p, at) > at:
		case g.chance(stormShare * g.intensity):
			g.addStorm(p, at)
		case g.chance(aimedShare) && g.addAimed(p, at):
			if g.chance(0.5) {
				g.addMild(p, at, slices.DeleteFunc(slices.Clone(p.Drawn.Kinds), disturbs))
			}
		default:
			g.addMild(p, at, p.Drawn.Kinds)
		}
		end := at
		for i := before; i < len(p.Faults); i++ {
			end = max(end, p.Faults[i].End())
		}
		at = end + window + g.between(0, window/3)
	}
}

// allows reports whether the shape permits a kind of fault, whether or not the seed has selected it.
func (g *generator) allows(k Kind) bool {
	return g.shape.Kinds == nil || slices.Contains(g.shape.Kinds, k)
}

// try adds all of the faults, or none if one does not fit the shape, the run time or the budget. It reports whether it
// added them.
func (g *generator) try(p *Plan, faults ...Fault) bool {
	for i := range faults {
		f := &faults[i]
		if !g.allows(f.Kind) || f.End() > p.Time.Run || g.shape.Adapt != nil && !g.shape.Adapt(f) {
			return false
		}
	}
	p.Faults = append(p.Faults, faults...)
	if g.shape.Exceed || g.within(p) {
		return true
	}
	p.Faults = p.Faults[:len(p.Faults)-len(faults)]
	return false
}

// span returns a random duration from least to most election timeouts, uniformly and in whole milliseconds.
func (g *generator) span(least, most float64) time.Duration {
	x := (least + g.Float64()*(most-least)) * float64(g.shape.Cluster.Election)
	return max(time.Duration(x).Round(time.Millisecond), time.Millisecond)
}

// addRepair adds a wipe of a replica whose data an earlier fault has corrupted beyond recovery, and reports whether it
// did. Until it is wiped, such a replica counts against the Budget of every episode.
func (g *generator) addRepair(p *Plan, at time.Duration) bool {
	broken := g.judged(p).broken
	for n := 1; n <= len(p.Replicas); n++ {
		if broken[n] {
			return g.try(p, Fault{Kind: Wipe, At: at, For: restartTakes, Nodes: Listed(n), Mode: Careful})
		}
	}
	return false
}

func (g *generator) addStorm(p *Plan, at time.Duration) {
	to := min(at+g.between(leastMild, 2*p.Time.Window), p.Time.Run)
	for range 2 + int(g.ExpFloat64()*(3+5*g.intensity)) {
		g.addFault(p, p.Drawn.Kinds, at, to)
	}
}

// leastMild is the minimum duration of a mild episode (faults that leave the cluster working) and of its faults, so
// that they are likely to affect some message or write.
const leastMild = 500 * time.Millisecond

// disturbs reports whether a kind of fault does more than slow the cluster down.
func disturbs(k Kind) bool { return !k.has(background) || k == Transfer || k == Loss }

// addMild adds a mild episode that starts at the given time: faults of the given kinds that leave the cluster working.
// At most one of them impairs replicas; the others only slow the cluster down.
func (g *generator) addMild(p *Plan, from time.Duration, kinds []Kind) {
	to := min(from+g.between(2*leastMild, 2*p.Time.Window), p.Time.Run)
	kinds = slices.DeleteFunc(slices.Clone(kinds), func(k Kind) bool {
		return k.has(needsMoment) || (k == CorruptCkpt || k == StaleInstall) && !hasCheckpoints(p, from)
	})
	used := map[Kind]int{}
	for range 3 + int(g.ExpFloat64()*(2+6*g.intensity)) {
		if len(kinds) == 0 {
			return
		}
		f := g.fault(g.kind(kinds), from, to)
		g.soften(&f, from, to)
		faults := []Fault{f}
		if f.Kind == CorruptLog || f.Kind == CorruptCkpt { // a restart reads the files
			faults = append(faults, Fault{Kind: Restart, At: f.At, For: restartTakes, Nodes: f.Nodes})
		}
		if !g.try(p, faults...) && (len(faults) == 1 || g.allows(Restart) || !g.try(p, f)) {
			continue
		}
		impairs := !f.Kind.has(background)
		used[f.Kind]++
		kinds = slices.DeleteFunc(kinds, func(k Kind) bool {
			return k == f.Kind && (disturbs(k) || used[k] == 2) || impairs && !k.has(background)
		})
	}
}

// roundsBy estimates how many rounds a plan's clients have caused by the given time.
func roundsBy(p *Plan, at time.Duration) int { return int(p.Workload.Rate * at.Seconds() / 2) }

// checkpointsBy reports whether a replica has probably written a checkpoint by the given time.
func (o Options) checkpointsBy(p *Plan, at time.Duration) bool {
	return o.Checkpoint > 0 && o.Checkpoint <= roundsBy(p, at)
}

// hasCheckpoints reports whether checkpointsBy holds for every replica.
func hasCheckpoints(p *Plan, at time.Duration) bool {
	return !slices.ContainsFunc(p.Replicas, func(o Options) bool { return !o.checkpointsBy(p, at) })
}

// soften adjusts a fault for a mild episode between from and to, so that it is likely to affect some operation, and
// usually does not depose the leader.
func (g *generator) soften(f *Fault, from, to time.Duration) {
	if f.For > 0 {
		f.For = min(max(f.For, leastMild), to-from)
		f.At = min(f.At, to-f.For)
	}
	f.After %= 3
	f.Until = ""
	f.Delay, f.Jitter = min(f.Delay, g.span(0.05, 0.3)), min(f.Jitter, g.span(0.05, 0.2))
	switch f.Kind {
	case Delay, Loss, Duplicate, Reorder, SlowLink, CorruptLink: // followers exchange no messages
		links := pick(g, [2]Who{All, All}, [2]Who{Leader, Others}, [2]Who{Followers, Leader}, [2]Who{Leader, Follower})
		f.Nodes, f.To = Named(links[0]), Named(links[1])
		if f.Rate > 0 {
			f.Rate = math.Round(50+g.Float64()*150) / 1000
		}
		if f.Kind == Loss { // a lost message blocks its sender for seconds
			f.Nodes, f.To = Named(Leader), Named(Follower)
		}
		if f.Kind == SlowLink {
			f.Bytes = max(f.Bytes, 1<<15)
		}
	case Cut:
		links := pick(g, [2]Who{Leader, Follower}, [2]Who{Follower, Leader})
		f.Nodes, f.To = Named(links[0]), Named(links[1])
	case StaleInstall:
		f.Nodes = Named(pick(g, Follower, Followers))
	case CorruptLog, CorruptCkpt, Wipe: // start early: these faults first wait until the other replicas are healthy
		f.At = from
	case Rolling, Ring, Transfer, Clock, SlowDisk, LyingDisk:
	default:
		g.softenReplica(f)
	}
}

// softenReplica is the part of soften for faults that stop or partition replicas, or break their disks. It usually
// targets a single follower.
func (g *generator) softenReplica(f *Fault) {
	if f.Nodes = Named(Follower); f.Kind != Bridge && g.chance(0.15) {
		f.Nodes = g.someReplicas()
		g.constrain(f)
	}
	switch f.Kind {
	case DiskError:
		f.Op = OpAppend
	case CrashIn:
		if f.Mode = InAppend; f.Power == Torn { // a torn append would wait for a batch of several entries
			f.Power = Lost
		}
	case FullDisk:
		f.Bytes = min(f.Bytes, 1<<8)
	}
}
