package twin

import (
	"testing"

	"github.com/lockstep-raft/lockstep/fuzz/native/gotest"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// Each test must fail for the bug, and pass for the calls that differ from it only by being correct.
func TestNativeTests(t *testing.T) {
	longtest.Require(t, "compiles and runs native tests")
	for _, c := range []struct {
		name, bug, calls string
		problem          sequence.Problem
		correct          func(*testing.T, *gotest.Scenario)
	}{
		{name: "order", calls: `put ("a"); put ("b"); keys`, problem: sequence.ProblemNondeterminism,
			correct: func(_ *testing.T, s *gotest.Scenario) { s.Calls = s.Calls[1:] }},
		{name: "clock", calls: "wait 1h; stamp", problem: sequence.ProblemNondeterminism},
		{name: "zone", calls: "hour (0)", problem: sequence.ProblemNondeterminism},
		{name: "lagging", bug: "merges", calls: `put ("a"); delete ("a"); delete ("a")`,
			problem: sequence.ProblemSnapshots,
			correct: func(t *testing.T, s *gotest.Scenario) { s.Arg = mixedTarget(t, "").Apps[0].Arg }},
		{name: "later", bug: "relative", calls: "remember (5); age", problem: sequence.ProblemSnapshots},
		{name: "property", bug: "index", calls: `put ("a")`, problem: sequence.ProblemSnapshots},
	} {
		t.Run(c.name, func(t *testing.T) {
			checker := mixedChecker(t, c.bug)
			v, err := checker.replay(traceOf(t, checker, c.calls).Steps(), c.problem)
			must(t, err)
			if v == nil || v.Obstacle != "" {
				t.Fatalf("no scenario: %+v", v)
			}

			test, err := gotest.WriteTest(t.Context(), mixedDir, gobuild.Flags{}, v.Scenario)
			must(t, err)
			if test.Failed != test.Runs {
				t.Errorf("it failed in %d of %d runs:\n%s", test.Failed, test.Runs, test.Source)
			}
			if c.correct == nil {
				return
			}

			c.correct(t, &v.Scenario)
			test, err = gotest.WriteTest(t.Context(), mixedDir, gobuild.Flags{}, v.Scenario)
			must(t, err)
			if test.Failed > 0 {
				t.Errorf("it failed without the bug:\n%s", test.Source)
			}
		})
	}
}

func TestWhatNoNativeTestCanShow(t *testing.T) {
	for calls, want := range map[string]string{
		"roll":                        "package",
		"budget":                      "does not advance within a call",
		`skip (vec {"a";;"b"}, true)`: "layout",
		"visit; coin":                 "the package variable mixed.lastVisit",
	} {
		c := mixedChecker(t, "")
		v, err := c.replay(traceOf(t, c, calls).Steps(), sequence.ProblemNondeterminism)
		must(t, err)
		wantAll(t, v.Obstacle, want)
	}
}
