package fuzz

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testcache"
)

// searchedGo searches a Go package, and shrinks its violations. It confirms none, which would compile the module again.
func searchedGo(t *testing.T, dir string, steps uint64) (c runner.CanisterResult, failures []string) {
	check := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	built, err := gobuild.Build(t.Context(), dir, gobuild.Options{Cache: testcache.Builds(), Cover: true})
	check(err)
	m, err := workload.ParseModule("app", built.Wasm)
	check(err)
	target := newTestTarget(t, testConfig{Steps: steps, KeepGoing: true,
		Off: sequence.Set[sequence.Fault]{sequence.FaultUpgrades}},
		runner.Canister{Module: m, Source: built.Source})
	s := newSearch(target.Target, target.options, Listener{})
	s.engine, err = target.NewEngine(true)
	check(err)
	defer func() { check(s.close()) }()
	check(s.startWorkers())
	w := s.workers[0]
	check(w.run(nil))

	// The solver gets a few percent of a search of a Go package. In so short a one, it may never pick a given method.
	w.strategies = slices.DeleteFunc(w.strategies,
		func(s *scheduledStrategy) bool { return partName(s.strategy) != "solver" })
	s.options.Steps += steps / 2
	check(w.run(nil))

	violations, warnings := s.findings()
	for _, f := range slices.Concat(violations, warnings) {
		v := target.Describe(minimized(t, w.Runner, f))
		failures = append(failures, v.Sentence()+": "+strings.Join(v.Lines, "; "))
	}
	var result runner.Result
	target.Summarize(&result, runner.NewStats(target.Target), s.coverage.taken, true)
	return result.Canisters[0], failures
}

func TestGoPackage(t *testing.T) {
	longtest.Require(t, "compiles a Go module")
	c, failures := searchedGo(t, "testdata/magic.v2", 6000)
	all := strings.Join(failures, "\n")
	for _, want := range []string{`number (20015998343868)`, `command ("drain")`, `command ("evacuate the building")`,
		`command ("self-destruct")`, `sleep ("5m0s")`, `T00:00:00Z")`, "panic: on line 52, at magic.go:52"} {
		if !strings.Contains(all, want) {
			t.Errorf("no failure has %s:\n%s", want, all)
		}
	}
	for _, f := range c.Functions {
		if !strings.HasPrefix(f.Name, "magic.v2.") || strings.Contains(f.Name, "lockstep") {
			t.Fatalf("the report lists %s", f.Name)
		}
	}
	// go test -cover counts 24 statements too.
	if want := (runner.StatementCoverage{Reached: 22, Total: 24, Percent: 91.7}); c.Statements == nil ||
		*c.Statements != want {
		t.Fatalf("statements: %+v, want %+v", c.Statements, want)
	}
	var unreached []string
	for _, l := range c.Files[0].Lines {
		if l.Unreached {
			unreached = append(unreached, fmt.Sprint(l.Number, " ", l.Reached, " ", strings.TrimSpace(l.Text)))
		}
	}
	want := []string{`49 false return errors.New("<never reached>")`, "66 false return 1 // dropped by the linker"}
	if !slices.Equal(unreached, want) {
		t.Errorf("unreached lines: %q, want %q", unreached, want)
	}
}
