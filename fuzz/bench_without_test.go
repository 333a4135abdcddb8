package fuzz

import (
	"errors"
	"flag"
	"hash/crc32"
	"maps"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/host/cputime"
)

var (
	withoutFlag = flag.String("without", "random",
		"the parts that BenchmarkWithout switches off: random, nothing, or names with commas")
	firstSeedFlag = flag.Uint64("first-seed", 1, "the seed of the first iteration of BenchmarkWithout")
)

const (
	// trialWork is the work after which a search has missed its bug.
	trialWork = 15_000_000_000
	// offPercent is the probability with which -without=random switches off each part.
	offPercent = 20
)

// BenchmarkWithout measures the parts of the search, which are its strategies, heuristics and bursts, by the work that
// it needs for known bugs without them. An iteration searches one program with the next seed.
//
// Seeds differ more than most parts do. So each search lacks a random set of parts, and counts for all of them. With
// -v, each group of programs ends with the effect of each part. Parts cover for each other: before you delete several,
// compare -without=A,B with -without=nothing on new seeds.
func BenchmarkWithout(b *testing.B) {
	for _, group := range slices.Sorted(maps.Keys(buggyPrograms)) {
		b.Run(group, func(b *testing.B) {
			var trials []trial
			for _, p := range buggyPrograms[group] {
				b.Run(p.name, func(b *testing.B) { trials = append(trials, benchmarkProgram(b, p)...) })
			}
			for _, e := range effects(trials) {
				b.Logf("without %-17s %5.2f times the work (%.2f to %.2f)", e.part, e.factor, e.least, e.most)
			}
		})
	}
}

func benchmarkProgram(b *testing.B, p buggyProgram) (trials []trial) {
	e := newExperiment(b, p, trialWork)
	seed := *firstSeedFlag
	for b.Loop() {
		trials = append(trials, e.run(b, seed, *withoutFlag))
		seed++
	}

	var found, logWork, seconds float64
	for _, t := range trials {
		if t.found {
			found++
		}
		logWork += t.logWork()
		seconds += t.cpu.Seconds()
	}
	n := float64(len(trials))
	b.ReportMetric(found/n, "found/op")
	b.ReportMetric(math.Exp(logWork/n)/1e9, "Gfuel/op")
	b.ReportMetric(seconds/n, "cpu-s/op")
	return trials
}

// experiment searches one program many times.
type experiment struct {
	program buggyProgram
	target  *runner.Target
	engine  *canister.Engine
	maxWork uint64
}

func newExperiment(t testing.TB, p buggyProgram, maxWork uint64) *experiment {
	// Work does not depend on the compiler, and Cranelift takes longer for a Go program than most searches do.
	level := canister.OptSpeed
	if p.dir != "" {
		level = canister.OptBaseline
	}

	target := p.target(t)
	engine, err := target.NewEngineAt(level, true)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { engine.Close() })
	return &experiment{program: p, target: target, engine: engine, maxWork: maxWork}
}

// run searches until the first violation or e.maxWork. without is a value of the flag of that name.
func (e *experiment) run(t testing.TB, seed uint64, without string) trial {
	options := Options{Seed: seed, Jobs: 1}
	if e.program.tests {
		options.Packages = map[string]string{"app": e.program.dir}
	}
	s := newSearch(e.target, options, Listener{})
	s.engine = e.engine
	if err := s.startWorkers(); err != nil {
		t.Fatal(err)
	}
	defer closeKeepingEngine(t, s)

	w := s.workers[0]
	off := e.selectParts(t, w, without)
	switchOff(w, off)

	// Options.Steps would lower the share of bursts, and Options.Duration would not repeat.
	work := func() uint64 { return w.Work + w.bursts.Work }
	w.Ended = func() bool {
		if work() >= e.maxWork {
			s.stepLimit.Store(0)
		}
		return w.sequenceEnded()
	}

	began := cpuWithChildren()
	if err := s.runWorkers(t.Context(), nil); err != nil {
		t.Fatal(err)
	}
	result := trial{program: e.program.name, off: off, work: e.maxWork, cpu: cpuWithChildren() - began}
	if s.hasViolation() {
		result.found = true
		result.work = work()
	}
	return result
}

func closeKeepingEngine(t testing.TB, s *search) {
	err := s.native.close()
	for _, w := range s.workers {
		err = errors.Join(err, w.Close())
	}
	if err != nil {
		t.Error(err)
	}
}

// cpuWithChildren returns the CPU time of this process and of its children that have ended, such as native searches.
func cpuWithChildren() time.Duration {
	var children syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_CHILDREN, &children) // the arguments are valid
	return cputime.Process() + time.Duration(children.Utime.Nano()+children.Stime.Nano())
}

// selectParts returns the parts of w that a value of -without stands for.
func (e *experiment) selectParts(t testing.TB, w *worker, without string) []string {
	parts := []string{partName(w.bursts)}
	for _, s := range w.strategies {
		parts = append(parts, partName(s.strategy))
	}
	for _, h := range newHeuristics() {
		parts = append(parts, partName(h.heuristic))
	}

	switch without {
	case "nothing":
		return nil
	case "random":
		// Walks stay on, since a search without them says nothing about any heuristic.
		random := rand.New(rand.NewPCG(w.search.options.Seed, uint64(crc32.ChecksumIEEE([]byte(e.program.name)))))
		return slices.DeleteFunc(parts, func(part string) bool {
			return part == partName(w.walker) || random.IntN(100) >= offPercent
		})
	}

	named := strings.Split(without, ",")
	for _, name := range named {
		if !slices.Contains(parts, name) {
			t.Fatalf("invalid -without %q: want random, nothing, or some of %s", name, strings.Join(parts, ","))
		}
	}
	return named
}

// partName returns the name of a part's type.
func partName(part any) string { return reflect.Indirect(reflect.ValueOf(part)).Type().Name() }

func switchOff(w *worker, parts []string) {
	isOff := func(part any) bool { return slices.Contains(parts, partName(part)) }
	w.strategies = slices.DeleteFunc(w.strategies, func(s *scheduledStrategy) bool { return isOff(s.strategy) })
	w.walker.heuristics = slices.DeleteFunc(w.walker.heuristics,
		func(h stagedHeuristic) bool { return isOff(h.heuristic) })
	if isOff(w.bursts) {
		w.bursts.apps = nil
	}
}

// trial is the result of one search.
type trial struct {
	program string
	off     []string
	found   bool
	work    uint64
	cpu     time.Duration
}

// logWork returns the logarithm of the trial's work. A miss counts as twice its limit. Less than about a tenth of a
// second counts as that much, since a user does not notice the difference.
func (t trial) logWork() float64 {
	if !t.found {
		return math.Log(2 * float64(t.work))
	}
	return math.Log(max(float64(t.work), 1e8))
}

// This is a short iteration of BenchmarkWithout, on bugs that need one part each.
func TestWithout(t *testing.T) {
	longtest.Require(t, "compiles a Go module")

	t.Run("a magic value needs the solver", func(t *testing.T) {
		e := newExperiment(t, buggyProgram{name: "test-device"}, trialWork/30)
		if with, without := e.run(t, 1, "nothing"), e.run(t, 1, "solver"); !with.found || without.found {
			t.Errorf("with the solver: %+v; without it: %+v", with, without)
		}
		if first, again := e.run(t, 1, "random"), e.run(t, 1, "random"); first.work != again.work ||
			len(first.off) == 0 || !slices.Equal(first.off, again.off) {
			t.Errorf("one seed gave %+v and %+v", first, again)
		}
	})

	t.Run("walks find the limit of an amount in Go", func(t *testing.T) {
		e := newExperiment(t, buggyPrograms["amounts"][1], trialWork/3)
		if got := e.run(t, 1, "solver"); !got.found {
			t.Errorf("missed the bug: %+v", got)
		}
	})
}
