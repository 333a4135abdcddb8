package fuzz

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fuzz/generate"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/fuzz/twin"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testcache"
)

var mixedModule = sync.OnceValues(func() (workload.Module, error) { return twinModule("mixed") })

// twinModule builds a program of package twin's tests, as they do.
func twinModule(name string) (workload.Module, error) {
	options := gobuild.Options{Cache: testcache.Builds(), Twins: true, Cover: true}
	built, err := gobuild.Build(context.Background(), "twin/testdata/"+name, options)
	if err != nil {
		return workload.Module{}, err
	}
	return workload.ParseModule("app", built.Wasm)
}

// No worker finds that violation: it is added after the search.
func TestSearchReportsLatentDifferences(t *testing.T) {
	longtest.Require(t, "compiles a Go module")
	m, err := twinModule("machine")
	if err != nil {
		t.Fatal(err)
	}
	m.Arg, _ = candid.Encode(`(opt "counts")`, nil)
	entry, _ := candid.Encode(`(blob "+a")`, nil)

	call := workload.Call{Canister: "app", Method: "apply", Arg: entry, Weight: 1}
	r := searched(t, testConfig{Steps: 50, Calls: []workload.Call{call}}, runner.Canister{Module: m})
	wantVerdict(t, r, verdict.Violation, "stats.applies")

	isOfClock := func(v *runner.Failure) bool { return v.Problem == sequence.ProblemNondeterminism }
	if !slices.ContainsFunc(r.Tables()[0].Causes(), isOfClock) {
		t.Error("the clock is not among the causes")
	}
}

func TestRowOfASecondSearchDisplacesOnlyItself(t *testing.T) {
	failure := func(name string, field *runner.Field) *runner.Failure {
		return &runner.Failure{Subject: "app.Restore", Field: field, Findings: []accept.Finding{{Subject: name}}}
	}
	row := func(name string) *runner.Failure { return failure(name, &runner.Field{Name: name}) }

	result := &runner.Result{Violations: []*runner.Failure{row("T.a")}}
	first := firstFindings{others: []*runner.Failure{row("T.a"), row("T.b"), failure("replies", nil)}}
	first.addTo(result)
	if len(result.Violations) != 3 {
		t.Errorf("got %d failures, want two rows and a violation", len(result.Violations))
	}
}

// Reflect takes the same edges for a map of any size.
func TestSecondEntryOfAMapIsRewarded(t *testing.T) {
	longtest.Require(t, "compiles a Go module")
	check := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	m, err := mixedModule()
	check(err)

	target := newTestTarget(t, testConfig{Steps: 100,
		FailOn: sequence.Set[sequence.Problem]{sequence.ProblemNondeterminism}}, runner.Canister{Module: m})
	s := newSearch(target.Target, target.options, Listener{})
	s.programs, err = twin.Programs(s.target, s.target.Config.FailOn)
	check(err)
	s.engine, err = target.NewEngine(true)
	check(err)
	defer func() { check(s.close()) }()
	check(s.startWorkers())

	w := s.workers[0]
	w.workDeadline = shortWork
	call := func(method, text string) {
		arg, err := candid.Encode(text, nil)
		check(err)
		check(w.step(sequence.Step{Action: sequence.Call, Caller: w.Owner(), Canister: "app", Method: method, Arg: arg}))
	}
	for _, c := range []struct {
		key  string
		want novelty
	}{{`("a")`, newEdge}, {`("a")`, nothingNew}, {`("b")`, newEdge}, {`("b")`, nothingNew}} {
		call("put", c.key)
		call("reflect", "()")
		if w.coverage.novelty != c.want {
			t.Errorf("after %d steps, the novelty is %d, want %d", w.Executed, w.coverage.novelty, c.want)
		}
	}
}

func TestAnEntryOfAFullCorpusIsSavedAndChecked(t *testing.T) {
	c, random := &twinCheck{}, rand.New(rand.NewPCG(1, 1))

	// In a search without jobs, this is a native worker, which saves no states and so needs no program.
	w := &worker{Runner: &runner.Runner{Trace: new(sequence.Trace)}, search: &search{},
		twins:     &twinScheduler{checks: []*twinCheck{c}},
		generator: &stepGenerator{valueGenerator: &valueGenerator{Generator: &generate.Generator{Rand: random}}}}
	for range maxCorpusEntries {
		w.corpus = append(w.corpus, &corpusEntry{})
	}

	w.seeding, w.seedsAreUnsaved = true, true
	w.addEntry(newEdge, newEdge)
	if e := w.latestEntry; !slices.Contains(w.corpus, e) || e.trace != w.Trace || e.seeded {
		t.Errorf("the latest entry is %+v, want the new one, to be saved", e)
	}
	if trace, _ := c.next(); trace != w.Trace {
		t.Error("the new entry is not checked")
	}
	if trace, _ := c.next(); trace != nil {
		t.Error("an entry is checked twice")
	}
}
