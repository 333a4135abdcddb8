package plan

import (
	"math"
	"math/rand/v2"
	"slices"
	"time"
)

// generator generates the parts of a plan. Its output depends only on the seed and the shape.
type generator struct {
	*rand.Rand
	shape Shape
	// intensity is the intensity of the faults, from 0 (few and short) to 1 (many and long).
	intensity float64
	// installs makes the cluster compact its logs early, so that checkpoints are sent.
	installs bool
	// rare is the fixed combination of faults that the plan begins with, to reach a rare code path, or nil.
	rare *recipe
	// corruptsPage is set while the plan waits for a place for addCorruptPage, and pageEpisode has its faults then.
	corruptsPage bool
	pageEpisode  []Fault
	// weights holds the relative frequency of each kind.
	weights map[Kind]float64
	settled settled
}

func newGenerator(seed uint64, s Shape) *generator {
	return &generator{Rand: rand.New(rand.NewPCG(seed, 0x6c6f636b73746570)), shape: s, weights: map[Kind]float64{}}
}

func (g *generator) chance(p float64) bool { return g.Float64() < p }

// between returns a random duration from least to most, in whole milliseconds. Milder plans favor short durations.
func (g *generator) between(least, most time.Duration) time.Duration {
	x := math.Pow(g.Float64(), 2-1.5*g.intensity)
	t := least + time.Duration(x*float64(most-least))
	return max(t.Round(time.Millisecond), least)
}

// fraction returns a random number up to most, rounded to three decimals and never 0.
func (g *generator) fraction(most float64) float64 {
	x := math.Pow(g.Float64(), 2-1.5*g.intensity) * most
	return max(math.Round(x*1000)/1000, 0.001)
}

// size returns least, doubled a random number of times without exceeding most.
func (g *generator) size(least, most int) int {
	n := least
	for n*2 <= most && g.chance(0.6) {
		n *= 2
	}
	return n
}

func pick[T any](g *generator, from ...T) T { return from[g.IntN(len(from))] }

// someReplicas picks one or more replicas, by number or by role.
func (g *generator) someReplicas() Target {
	if g.chance(0.5) {
		return Named(pick(g, Leader, Leader, Follower, Followers, Minority))
	}
	return g.listed(1 + g.IntN(g.shape.Replicas))
}

// oneReplica picks one replica, by number or by role.
func (g *generator) oneReplica() Target {
	if g.chance(0.5) {
		return Named(pick(g, Leader, Follower))
	}
	return g.listed(1)
}

// listed picks count replicas by number.
func (g *generator) listed(count int) Target {
	var nodes []int
	for _, n := range g.Perm(g.shape.Replicas)[:min(count, g.shape.Replicas)] {
		nodes = append(nodes, n+1)
	}
	return Listed(nodes...)
}

// links sets f.Nodes and f.To, the senders and receivers of the network links that f affects, at random.
func (g *generator) links(f *Fault) {
	switch g.IntN(4) {
	case 0:
		f.Nodes, f.To = Named(All), Named(All)
	case 1:
		f.Nodes, f.To = Named(All), g.oneReplica()
	case 2:
		f.Nodes, f.To = g.oneReplica(), Named(Others)
	default:
		f.Nodes, f.To = g.listed(1), g.listed(2)
	}
}

// kinds picks the enabled kinds of faults (swarm testing) and their weights.
func (g *generator) kinds() []Kind {
	candidates := g.shape.Kinds
	if candidates == nil {
		candidates = Kinds(g.shape.Layer)
	}
	candidates = slices.DeleteFunc(slices.Clone(candidates), func(k Kind) bool { return !g.possible(k) })
	if len(candidates) > 1 && g.allows(Restart) { // addCorruptPage generates it
		candidates = slices.DeleteFunc(candidates, func(k Kind) bool { return k == CorruptPage })
	}
	on := 0.15 + 0.7*g.Float64()
	var kinds []Kind
	for _, k := range candidates {
		if g.chance(on) {
			kinds = append(kinds, k)
			g.weights[k] = g.ExpFloat64() + 0.05
			if k.has(needsInstall) {
				g.weights[k] /= g.rarity(k)
			}
		}
	}
	if len(kinds) == 0 {
		k := pick(g, candidates...)
		kinds, g.weights[k] = []Kind{k}, 1
	}
	return g.addReliableKinds(kinds, candidates)
}

// possible reports whether a plan of this Shape can have faults of kind k. LyingDisk needs Shape.Exceed, Restore is
// ruled out by Shape.Command, and Ring and Bridge need enough replicas.
func (g *generator) possible(k Kind) bool {
	switch k {
	case LyingDisk:
		return g.shape.Exceed
	case Restore:
		return !g.shape.Command
	case Ring: // in a ring of three, all are neighbours
		return g.shape.Replicas > 3
	case Bridge: // a bridge needs a replica on each side
		return g.shape.Replicas > 2
	}
	return true
}

// rarity returns the factor by which to lower the probability of picking k, a kind of fault that affects only
// checkpoint transfers. At a random time such a fault usually finds no transfer; addInstall adds it together with one.
// The factor is smaller for StaleInstall, which needs only some earlier transfer.
func (g *generator) rarity(k Kind) float64 {
	switch {
	case g.installs && k == StaleInstall:
		return 1
	case g.installs || g.dense() || k == StaleInstall:
		return 4
	}
	return 16
}

// kind picks one of the enabled kinds by weight.
func (g *generator) kind(kinds []Kind) Kind {
	total := 0.0
	for _, k := range kinds {
		total += g.weights[k]
	}
	x := g.Float64() * total
	for _, k := range kinds {
		if x -= g.weights[k]; x < 0 {
			return k
		}
	}
	return kinds[len(kinds)-1]
}

// fault generates a fault of kind k between from and to.
func (g *generator) fault(k Kind, from, to time.Duration) Fault {
	spec, _ := SpecOf(k)
	f := Fault{Kind: k, At: from + g.between(0, to-from)}
	if spec.Lasting == Lasts {
		f.For = min(g.between(50*time.Millisecond, to-from), to-f.At)
		if f.For < 50*time.Millisecond {
			f.At, f.For = from, 50*time.Millisecond
		}
	}
	g.fields(&f, spec)
	if k.has(needsInstall) {
		// Checkpoints are sent after the fault that made a replica lag has ended, so this fault extends into the quiet
		// window.
		f.For = to + g.shape.Time.Window - f.At
	}
	return f
}

// fields generates the kind's required fields, and each optional one with probability one half.
func (g *generator) fields(f *Fault, spec Spec) {
	if slices.Contains(spec.Needs, "nodes") {
		f.Nodes = g.someReplicas()
		if slices.Contains(spec.Needs, "to") {
			g.links(f)
		}
	} else if slices.Contains(spec.Needs, "to") {
		f.To = g.oneReplica()
	}
	for _, k := range spec.Needs {
		g.field(f, spec, k)
	}
	for _, k := range spec.May {
		if k != "part" && g.chance(0.5) { // vary chooses the part
			g.field(f, spec, k)
		}
	}
	g.constrain(f)
}

func (g *generator) field(f *Fault, spec Spec, k Key) {
	switch k {
	case "mode":
		f.Mode = pick(g, spec.Modes...)
		if (f.Mode == InInstall || f.Mode == InRestore) && !g.installs && g.chance(0.75) { // a checkpoint is seldom sent
			f.Mode = pick(g, InAppend, InVote, InPublish, InCompact)
		}
	case "power":
		f.Power = pick(g, Kept, Lost, Torn)
	case "op":
		f.Op = pick(g, OpAppend, OpAppend, OpTruncate, OpVote, OpRead, OpCheckpoint)
	case "rate":
		f.Rate = g.fraction(0.4)
	case "delay":
		f.Delay = g.between(time.Millisecond, time.Second)
	case "jitter":
		f.Jitter = g.between(time.Millisecond, time.Second)
	case "gap":
		f.Gap = g.between(10*time.Millisecond, time.Second)
	case "skew":
		f.Skew = g.between(time.Millisecond, time.Hour) * time.Duration(pick(g, -1, 1))
	case "bytes":
		f.Bytes = g.size(1, 1<<20)
	case "after":
		f.After = min(int(g.ExpFloat64()*3), 20)
	case "until":
		f.Until = Compacted
	case "shift":
		f.Shift = g.IntN(g.shape.Replicas)
	}
}

// constrain adjusts a fault that would exceed the budget by itself, or would have no effect.
func (g *generator) constrain(f *Fault) {
	switch f.Kind {
	case Rolling:
		f.Shift = max(f.Shift, 1)
		f.Gap = min(f.Gap, (f.For/time.Duration(2*g.shape.Replicas)).Truncate(time.Millisecond)+time.Millisecond)
	case Swizzle:
		f.Gap = min(f.Gap, (f.For/8).Truncate(time.Millisecond)+time.Millisecond)
	case SlowLink, SlowInstall:
		f.Bytes = max(f.Bytes, 1<<10)
	case CorruptLog, Wipe, CorruptCkpt, CorruptPage, DeleteLog:
		f.Nodes = g.listed(1)
	case Members, Bridge:
		f.Nodes = g.oneReplica()
	case Partition:
		if n := len(f.Nodes.Nodes); n == g.shape.Replicas && n > 1 { // there are no others to be cut off from
			f.Nodes.Nodes = f.Nodes.Nodes[:n-1]
		}
	}
	if g.shape.Exceed {
		return
	}
	switch f.Kind {
	case Wipe:
		f.Mode = Careful
	case CorruptLog:
		f.Mode = pick(g, Flip, Zero)
	}
}
