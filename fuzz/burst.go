package fuzz

import (
	"bytes"
	"errors"
	"math/bits"
	"math/rand/v2"
	"slices"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/fuzz/generate"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// bursts schedules a worker's bursts. A burst runs many random updates of a Go program in one transaction that is then
// undone, many times as fast as ordinary steps (see runner.Burster). A burst that stops at a suspicious step or takes a
// new edge is replayed with worker.step. Only that replay can report a failure or extend the corpus.
//
// Bursts are not one of the strategies. They have their own random numbers and their own count of work, so they change
// the strategies' course only by what their replays find. burst_share.go decides how much work they get.
type bursts struct {
	*runner.Burster
	w *worker
	// apps are the Go programs that have updates to call.
	apps []*runner.App
	// updates holds the update methods of each element of apps.
	updates [][]*runner.Method
	// generator is made for the first burst, since many searches end before it.
	generator *stepGenerator
	// weights is a buffer for the weights of a burst's methods.
	weights []int

	// credit is the work that bursts may still take. It is negative after they have taken more.
	credit int64
	// overhead is the work of the replays and the restores, which the worker's total includes.
	overhead uint64
	// stops counts the bursts that have stopped early, by their reason (runner.Burster.Stop).
	stops map[string]uint64
	// taken has, for each module, the edges that bursts have taken. An edge is thus new only once, even if the replay
	// did not take it.
	taken map[*canister.Module][]bool
	// tookNewEdge is set if the last burst took an edge that was new to both the bursts and the worker.
	tookNewEdge bool
}

func newBursts(w *worker) *bursts {
	b := &bursts{Burster: w.NewBurster(), w: w, stops: map[string]uint64{}, taken: map[*canister.Module][]bool{}}
	if !w.savesStates() || w.search.options.Without.Has(TechniqueBursts) {
		return b
	}

	for _, a := range w.Apps {
		updates := slices.DeleteFunc(slices.Clone(a.Last.Methods), func(m *runner.Method) bool { return m.Query })
		if len(updates) > 0 && hasBursts(a) {
			b.apps = append(b.apps, a)
			b.updates = append(b.updates, updates)
		}
	}
	return b
}

// hasBursts reports whether a is a Go package with the export for bursts, which earlier releases did not build.
func hasBursts(a *runner.App) bool {
	return a.IsGoPackage() && bytes.Contains(a.Wasm, []byte(metadata.BurstExport))
}

// afterSequence credits bursts with their share of the work of a strategy's sequence, and runs them while credit is
// left.
func (b *bursts) afterSequence(work uint64) error {
	w := b.w
	if len(b.apps) == 0 {
		return nil
	}

	b.credit += int64(work * b.share() / 100)
	for b.credit > 0 && !w.done() {
		ordinary, own := w.Work, b.Work
		if err := w.runSequence(shortWork, b.explore); err != nil {
			return err
		}
		b.overhead += w.Work - ordinary
		b.credit -= int64(w.Work - ordinary + b.Work - own)
	}
	return nil
}

const (
	// minBurstSteps and maxBurstSteps bound the planned length of a burst.
	minBurstSteps = 32
	maxBurstSteps = 512
	// usualBurstWork ends a burst that has had minBurstSteps, so that large states do not slow it down.
	usualBurstWork = 5_000_000
	// maxBurstWork ends any burst, and any series of bursts.
	maxBurstWork = shortWork / 4
	// seriesLength is the number of bursts that start at one state. Restoring another state costs as much as dozens of
	// steps.
	seriesLength = 16
	// maxStops limits the size of bursts.stops.
	maxStops = 1024
)

// explore runs a series of bursts from one state. It ends early with the replay of a burst that has found something.
func (b *bursts) explore() error {
	w := b.w
	if b.generator == nil {
		const stream = 1 << 32 // apart from those of all workers
		random := rand.New(rand.NewPCG(w.search.options.Seed, stream+uint64(w.index)))
		b.generator = &stepGenerator{valueGenerator: newValueGenerator(w.Runner, random),
			allCallers: w.generator.allCallers}
	}
	if err := w.goTo(nil, b.pickStart()); err != nil {
		return err
	}

	app := b.generator.IntN(len(b.apps))
	for n, until := 0, b.Work+maxBurstWork; n < seriesLength && b.Work < until && !w.done(); n++ {
		if ok, err := b.Begin(b.apps[app]); !ok {
			return err
		}
		if err := errors.Join(b.generate(b.updates[app]), b.End(b)); err != nil {
			return err
		}
		if isDue := b.countStop(); isDue || b.tookNewEdge {
			return w.steps(b.Steps())
		}
	}
	return nil
}

// pickStart returns w.base, or as often the state of a corpus entry. It leaves out the large states that some
// strategies build, whose invariants are slow.
func (b *bursts) pickStart() *runner.State {
	w, g := b.w, b.generator
	if len(w.corpus) > 0 && g.WithProbability(50) {
		if e := generate.Pick(g, w.corpus); e.after != nil && w.lengthOf(e.trace) <= maxBurstSteps {
			return e.after
		}
	}
	return w.base
}

// generate applies random steps to the running burst.
func (b *bursts) generate(updates []*runner.Method) (err error) {
	g := b.generator
	g.newProfile(0)
	g.NewSmallMix()
	b.weights = b.weights[:0]
	for _, m := range updates {
		if b.weights = append(b.weights, g.methods[m.Center]); b.w.Paused(m.Center) {
			b.weights[len(b.weights)-1] = 0
		}
	}

	began, waits := b.Work, g.kindWeights[chooseWait]
	for n := range g.LogUniform(minBurstSteps, maxBurstSteps) {
		isLong := b.Work > began+maxBurstWork || (n >= minBurstSteps && b.Work > began+usualBurstWork)
		if err != nil || b.Stop != "" || isLong {
			break
		}
		if g.IntN(g.kindWeights[chooseCall]+waits) < waits {
			err = b.Wait(g.wait())
			continue
		}

		i := g.Weighted(b.weights)
		if i < 0 {
			break
		}
		m := updates[i]
		err = b.Call(m, sequence.Step{Action: sequence.Call, Caller: generate.Pick(g, g.Callers), Canister: m.Canister,
			Method: m.Name, Arg: g.Argument(&m.Signature)})
	}
	return err
}

// countStop counts the reason for which the last burst stopped, if it did, and reports whether the burst is due for a
// replay. Only the first, second, fourth, eighth and so on with one reason are: a panic may be a known warning, and a
// failure may not repeat.
func (b *bursts) countStop() (isDue bool) {
	if b.Stop == "" {
		return false
	}
	if len(b.stops) >= maxStops {
		clear(b.stops)
	}
	b.stops[b.Stop]++
	return bits.OnesCount64(b.stops[b.Stop]) == 1
}

// Observe implements canister.Observer for the coverage of a burst. It sets tookNewEdge, and leaves the worker's
// coverage to the replay.
func (b *bursts) Observe(m *canister.Module, t program.Trace) {
	if b.taken[m] == nil {
		b.taken[m] = make([]bool, len(t.Counters))
	}

	b.tookNewEdge = false
	taken, seen := b.taken[m], b.w.coverage.seen[m]
	for at := 0; at < len(taken); at += len(zeros) {
		chunk := t.Counters[at:min(at+len(zeros), len(taken))]
		if bytes.Equal(chunk, zeros[:len(chunk)]) {
			continue
		}
		for i, count := range chunk {
			if edge := at + i; count != 0 && !taken[edge] {
				taken[edge] = true
				b.tookNewEdge = b.tookNewEdge || seen == nil || seen[edge] == 0
			}
		}
		clear(chunk)
	}
}
