package fuzz

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testcache"
	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

func TestClientJSON(t *testing.T) {
	longtest.Require(t, "compiles a Go module")
	built, err := gobuild.Build(t.Context(), "testdata/clients",
		gobuild.Options{Cache: testcache.Builds(), NoJSON: true})
	if err != nil {
		t.Fatal(err)
	}
	m, err := workload.ParseModule("app", built.Wasm)
	if err != nil {
		t.Fatal(err)
	}

	c := clients{m}
	t.Run("violations", c.testViolations)
	t.Run("raw JSON and numbers are valid", func(t *testing.T) {
		wantVerdict(t, resultOf(t, c.target(t, 1500, "valid")), verdict.Held, "")
	})
	t.Run("numbers are finite", func(t *testing.T) {
		wantVerdict(t, resultOf(t, c.target(t, 1500, "nan")), verdict.Held, "")
	})
	t.Run("hidden fields are zero, and no pointer leads to nil", func(t *testing.T) {
		wantVerdict(t, resultOf(t, c.target(t, 3000, "hidden", "to_nil", "to_null")), verdict.Held, "")
	})
	t.Run("--json has the names in the source", c.testNamesInJSON)
	t.Run("a result that JSON lacks is a violation", c.testResults)
	t.Run("a method for Go values is called only on request", c.testGoValues)
	t.Run("a refused value is a warning", c.testRefusedValue)
	t.Run("a slow unmarshaler does not end the search", c.testSlowUnmarshaler)
	t.Run("the corpus then has no refused value", c.testCorpusAfterRefusal)
}

// clients is the module of testdata/clients.
type clients struct{ workload.Module }

func (c clients) target(t *testing.T, steps uint64, methods ...string) testTarget {
	cfg := testConfig{Steps: steps, Off: sequence.Set[sequence.Fault]{sequence.FaultUpgrades},
		FailOn: sequence.Set[sequence.Problem]{sequence.ProblemTrap}}
	for _, name := range methods {
		cfg.Calls = append(cfg.Calls, workload.Call{Canister: "app", Method: name, Weight: 1})
	}
	return newTestTarget(t, cfg, runner.Canister{Module: c.Module})
}

func (c clients) testNamesInJSON(t *testing.T) {
	r := replayedText(t, c.target(t, 1, "beside"),
		`user1 calls app.beside (record { left = record { id = 0; at = record { "time.sec" = 0; "time.nsec" = 0 };`+
			` near = 2 }; right = null })`)
	text, err := json.Marshal(r.JSON(""))
	if err != nil {
		t.Fatal(err)
	}
	inCandid := regexp.MustCompile(`beside|near|invariant_whole`)
	if inCandid.Match(text) || !bytes.Contains(text, []byte("calls app.Beside(")) {
		t.Errorf("got %s", text)
	}
}

func (c clients) testViolations(t *testing.T) {
	// saved is a pattern for the saved sequence. doubt is in the note that JSON cannot send it.
	for _, test := range []struct{ methods, saved, doubt string }{
		{methods: "zone", saved: `Zone\("[^"]*[+-]\d\d:\d\d"\)`},
		{methods: "absent", saved: `Absent\({"full_name":"."}\)`},
		{methods: "open fill", saved: `(?s)Open\(null\).* from 1 at 0`},
		{methods: "patch", saved: `(?s)after 1 step.*null`},
		{methods: "free", saved: `after 1 step`},
		{methods: "variant", saved: `{"Kind":"circle","Radius":101}`},
		{methods: "month", saved: `Month\("\d{4}-12-\d\d"\)`},
		{methods: "amount", saved: `Amount\("-\d+\.\d+"\)`},
		{methods: "named", saved: `Named\("high"\)`},
		{methods: "detour", saved: `(?s)after 3 steps.*Detour\("high"\)`},
		{methods: "beside", saved: `after 1 step`},
		{methods: "to_int", saved: `after 1 step`},
		{methods: "either", saved: `app.either \(vec {`},
		{methods: "refused exact", saved: `(?s)after 1 step.*app.exact`, doubt: "Exact gets a value of Timeout"},
	} {
		t.Run(test.methods, func(t *testing.T) {
			r := resultOf(t, c.target(t, 20_000, strings.Fields(test.methods)...))
			wantVerdict(t, r, verdict.Violation, "invariant_whole is false")

			v := r.Violations[0]
			if !v.Confirmed || !regexp.MustCompile(test.saved).Match(v.Text) {
				t.Errorf("confirmed: %t; want a sequence with %s:\n%s", v.Confirmed, test.saved, v.Text)
			}
			notes := strings.Join(v.Story.Notes, "\n")
			if strings.Contains(notes, "/v2/json") != (test.doubt != "") || !strings.Contains(notes, test.doubt) {
				t.Errorf("the notes are %q, want %q", notes, test.doubt)
			}
		})
	}
}

func (c clients) testResults(t *testing.T) {
	for method, why := range map[string]string{"ratio": "Inf", "marshaler": "not written yet"} {
		r := resultOf(t, c.target(t, 1000, method))
		wantVerdict(t, r, verdict.Violation, why)
		if v := r.Violations[0]; v.Problem != sequence.ProblemJSONResult || len(v.Accept) != 1 {
			t.Errorf("%s: the problem is %s, and the directives are %q", method, v.Problem, v.Accept)
		}
	}

	// A sequence with a real client's call keeps its meaning.
	r := replayedText(t, c.target(t, 1, "ratio"), "1 user1 calls app.ratio hex "+hex.EncodeToString([]byte("[771234]")))
	wantVerdict(t, r, verdict.Violation, "cannot be written as JSON")
}

func (c clients) testGoValues(t *testing.T) {
	wantVerdict(t, resultOf(t, c.target(t, 100, "on")), verdict.Violation, "interface conversion")

	c.Updates = []string{"on", "open"}
	c.Queries = nil
	r := resultOf(t, c.target(t, 300))
	wantVerdict(t, r, verdict.Held, "no call of app.on was generated")
	wantNote(t, r, "seems to expect Go types")
}

func (c clients) testRefusedValue(t *testing.T) {
	target := c.target(t, 1000, "refused")
	r := resultOf(t, target)
	wantVerdict(t, r, verdict.Held, "app.invariant_whole fails with a value that an unmarshaler refuses")
	if w := r.Warnings; len(w) != 1 || w[0].Problem != sequence.ProblemRefusedValue ||
		!strings.Contains(w[0].Reason, "app.refused gets a value of clients.Level") {
		t.Errorf("the warnings are %+v", w)
	}

	// The user's own calls count.
	const step = "1 user1 calls app.refused (3)"
	wantVerdict(t, replayedText(t, target, step), verdict.Violation, "invariant_whole")
	target.options.Corpus = testfiles.Write(t, map[string]string{"own.txt": "lockstep-fuzz 1\n" + step + "\n"})
	wantVerdict(t, resultOf(t, target), verdict.Violation, "invariant_whole")
}

func (c clients) testSlowUnmarshaler(t *testing.T) {
	wantVerdict(t, resultOf(t, c.target(t, 60, "costly")), verdict.Held, "a value that an unmarshaler refuses")

	// Without an answer, the failure counts. Each question uses up the program's fuel.
	c.Limits = "Fuel=50000000"
	wantVerdict(t, resultOf(t, c.target(t, 1000, "unjudged")), verdict.Violation, "invariant_whole is false")
}

// The clients of a chaos run play the corpus, and would break the invariant.
func (c clients) testCorpusAfterRefusal(t *testing.T) {
	target := c.target(t, 300, "strike")
	target.options.Corpus = t.TempDir()
	wantVerdict(t, resultOf(t, target), verdict.Held, "a value that an unmarshaler refuses")

	paths, _ := sequence.Files(target.options.Corpus)
	if len(paths) == 0 {
		t.Fatal("the corpus is empty")
	}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		_, steps, _ := strings.Cut(string(text), "\n1 ")
		wantVerdict(t, replayedText(t, target, "1 "+steps, "9999 user1 calls app.strike (3)"), verdict.Held, "")
	}
}
