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
	// wild is the intensity of the faults, from 0 (few and short) to 1 (many and long).
	wild float64
	// installs makes the cluster compact its logs early, so that checkpoints are sent.
	installs bool
	// rare is the fixed combination of faults that the plan begins with, to reach a rare code path, or nil.
	rare *recipe
	// weights holds the relative frequency of each kind.
	weights map[Kind]float64
	settled settled
}

func newGenerator(seed uint64, s Shape) *generator {
	return &generator{Rand: rand.New(rand.NewPCG(seed, 0x6c6f636b73746570)), shape: s, weights: map[Kind]float64{}}
}

func (d *generator) chance(p float64) bool { return d.Float64() < p }

// between returns a random duration from least to most, in whole milliseconds. Milder plans favor short durations.
func (d *generator) between(least, most time.Duration) time.Duration {
	x := math.Pow(d.Float64(), 2-1.5*d.wild)
	t := least + time.Duration(x*float64(most-least))
	return max(t.Round(time.Millisecond), least)
}

// share returns a random number up to most, rounded to three decimals and never 0.
func (d *generator) share(most float64) float64 {
	x := math.Pow(d.Float64(), 2-1.5*d.wild) * most
	return max(math.Round(x*1000)/1000, 0.001)
}

// size returns least, doubled a random number of times without exceeding most.
func (d *generator) size(least, most int) int {
	n := least
	for n*2 <= most && d.chance(0.6) {
		n *= 2
	}
	return n
}

func pick[T any](d *generator, from ...T) T { return from[d.IntN(len(from))] }

// some picks one or more replicas, by number or by role.
func (d *generator) some() Target {
	if d.chance(0.5) {
		return Named(pick(d, Leader, Leader, Follower, Followers, Minority))
	}
	return d.listed(1 + d.IntN(d.shape.Replicas))
}

// one picks one replica, by number or by role.
func (d *generator) one() Target {
	if d.chance(0.5) {
		return Named(pick(d, Leader, Follower))
	}
	return d.listed(1)
}

// listed picks count replicas by number.
func (d *generator) listed(count int) Target {
	var nodes []int
	for _, n := range d.Perm(d.shape.Replicas)[:min(count, d.shape.Replicas)] {
		nodes = append(nodes, n+1)
	}
	return Listed(nodes...)
}

// links sets f.Nodes and f.To, the senders and receivers of the network links that f affects, at random.
func (d *generator) links(f *Fault) {
	switch d.IntN(4) {
	case 0:
		f.Nodes, f.To = Named(All), Named(All)
	case 1:
		f.Nodes, f.To = Named(All), d.one()
	case 2:
		f.Nodes, f.To = d.one(), Named(Others)
	default:
		f.Nodes, f.To = d.listed(1), d.listed(2)
	}
}

// kinds picks the enabled kinds of faults (swarm testing) and their weights.
func (d *generator) kinds() []Kind {
	candidates := d.shape.Kinds
	if candidates == nil {
		candidates = Kinds(d.shape.Layer)
	}
	candidates = slices.DeleteFunc(slices.Clone(candidates), func(k Kind) bool { return !d.possible(k) })
	on := 0.15 + 0.7*d.Float64()
	var kinds []Kind
	for _, k := range candidates {
		if d.chance(on) {
			kinds = append(kinds, k)
			d.weights[k] = d.ExpFloat64() + 0.05
			if k.has(needsInstall) {
				d.weights[k] /= d.seldom(k)
			}
		}
	}
	if len(kinds) == 0 {
		k := pick(d, candidates...)
		kinds, d.weights[k] = []Kind{k}, 1
	}
	return d.surely(kinds, candidates)
}

// possible reports whether a plan of this Shape can have faults of kind k. LyingDisk needs Shape.Exceed, Restore is
// ruled out by Shape.Command, and Ring and Bridge need enough replicas.
func (d *generator) possible(k Kind) bool {
	switch k {
	case LyingDisk:
		return d.shape.Exceed
	case Restore:
		return !d.shape.Command
	case Ring: // in a ring of three, all are neighbours
		return d.shape.Replicas > 3
	case Bridge: // a bridge needs a replica on each side
		return d.shape.Replicas > 2
	}
	return true
}

// seldom returns the factor by which to lower the probability of picking k, a kind of fault that affects only
// checkpoint transfers. At a random time such a fault usually finds no transfer; addInstall adds it together with one.
// The factor is smaller for StaleInstall, which needs only some earlier transfer.
func (d *generator) seldom(k Kind) float64 {
	switch {
	case d.installs && k == StaleInstall:
		return 1
	case d.installs || d.dense() || k == StaleInstall:
		return 4
	}
	return 16
}

// kind picks one of the enabled kinds by weight.
func (d *generator) kind(kinds []Kind) Kind {
	total := 0.0
	for _, k := range kinds {
		total += d.weights[k]
	}
	x := d.Float64() * total
	for _, k := range kinds {
		if x -= d.weights[k]; x < 0 {
			return k
		}
	}
	return kinds[len(kinds)-1]
}

// fault generates a fault of kind k between from and to.
func (d *generator) fault(k Kind, from, to time.Duration) Fault {
	spec, _ := SpecOf(k)
	f := Fault{Kind: k, At: from + d.between(0, to-from)}
	if spec.Lasting == Lasts {
		f.For = min(d.between(50*time.Millisecond, to-from), to-f.At)
		if f.For < 50*time.Millisecond {
			f.At, f.For = from, 50*time.Millisecond
		}
	}
	d.fields(&f, spec)
	if k.has(needsInstall) {
		// Checkpoints are sent after the fault that made a replica lag has ended, so this fault extends into the quiet
		// window.
		f.For = to + d.shape.Time.Window - f.At
	}
	return f
}

// fields generates the kind's required fields, and each optional one with probability one half.
func (d *generator) fields(f *Fault, spec Spec) {
	if contains(spec.Needs, "nodes") {
		f.Nodes = d.some()
		if contains(spec.Needs, "to") {
			d.links(f)
		}
	} else if contains(spec.Needs, "to") {
		f.To = d.one()
	}
	for _, k := range spec.Needs {
		d.field(f, spec, k)
	}
	for _, k := range spec.May {
		if k != "part" && d.chance(0.5) { // vary chooses the part
			d.field(f, spec, k)
		}
	}
	d.tame(f)
}

func (d *generator) field(f *Fault, spec Spec, k Key) {
	switch k {
	case "mode":
		f.Mode = pick(d, spec.Modes...)
		if (f.Mode == InInstall || f.Mode == InRestore) && !d.installs && d.chance(0.75) { // a checkpoint is seldom sent
			f.Mode = pick(d, InAppend, InVote, InPublish, InCompact)
		}
	case "power":
		f.Power = pick(d, Kept, Lost, Torn)
	case "op":
		f.Op = pick(d, OpAppend, OpAppend, OpTruncate, OpVote, OpRead, OpCheckpoint)
	case "rate":
		f.Rate = d.share(0.4)
	case "delay":
		f.Delay = d.between(time.Millisecond, time.Second)
	case "jitter":
		f.Jitter = d.between(time.Millisecond, time.Second)
	case "gap":
		f.Gap = d.between(10*time.Millisecond, time.Second)
	case "skew":
		f.Skew = d.between(time.Millisecond, time.Hour) * time.Duration(pick(d, -1, 1))
	case "bytes":
		f.Bytes = d.size(1, 1<<20)
	case "after":
		f.After = min(int(d.ExpFloat64()*3), 20)
	case "until":
		f.Until = Compacted
	case "shift":
		f.Shift = d.IntN(d.shape.Replicas)
	}
}

// tame adjusts a fault that would exceed the budget by itself, or would have no effect.
func (d *generator) tame(f *Fault) {
	switch f.Kind {
	case Rolling:
		f.Shift = max(f.Shift, 1)
		f.Gap = min(f.Gap, (f.For/time.Duration(2*d.shape.Replicas)).Truncate(time.Millisecond)+time.Millisecond)
	case Swizzle:
		f.Gap = min(f.Gap, (f.For/8).Truncate(time.Millisecond)+time.Millisecond)
	case SlowLink, SlowInstall:
		f.Bytes = max(f.Bytes, 1<<10)
	case CorruptLog, Wipe, CorruptCkpt, DeleteLog:
		f.Nodes = d.listed(1)
	case Members, Bridge:
		f.Nodes = d.one()
	case Partition:
		if n := len(f.Nodes.Nodes); n == d.shape.Replicas && n > 1 { // there are no others to be cut off from
			f.Nodes.Nodes = f.Nodes.Nodes[:n-1]
		}
	}
	if d.shape.Exceed {
		return
	}
	switch f.Kind {
	case Wipe:
		f.Mode = Careful
	case CorruptLog:
		f.Mode = pick(d, Flip, Zero)
	}
}
