package twin

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	hooks "github.com/lockstep-raft/lockstep/goprogram/guest/twin"
)

// This test also shows that the builder finds each function that it redirects, in the version of Go that runs it.
func TestEachSourceIsFoundWithItsLine(t *testing.T) {
	if hidden := mixedChecker(t, "").Hidden; hidden != nil {
		t.Fatalf("this version of Go hides %v", hidden)
	}

	const two = `put ("a"); put ("b"); `
	for _, c := range []struct{ name, bug, calls, method, source, detail string }{
		{name: "the guilty one of three ranges", calls: two + "range", method: "Range", source: "map order",
			detail: `log[0]: "`},
		{name: "a large map", calls: "fill (20); range", method: "Range", source: "map order"},
		{name: "the neighbours in a large map", calls: "fill (9); ring", method: "Ring", source: "map order"},
		{name: "a map with a gap", calls: `fill (8); delete ("a"); delete ("b"); delete ("c"); ` +
			`delete ("d"); delete ("e"); delete ("g"); range`, method: "Range", source: "map order"},
		{name: "maps.Keys", calls: two + "keys", method: "Keys", source: "map order", detail: "//lockstep:query"},
		{name: "reflect", calls: two + "reflect", method: "Reflect", source: "map order"},
		{name: "sync.Map", calls: two + "sync_range", method: "SyncRange", source: "map order"},
		{name: "select", calls: "select", method: "Select", source: "the order in which select tries its cases"},
		{name: "goroutines", calls: "race (false)", method: "Race", source: "the order in which goroutines run"},

		{name: "math/rand/v2", calls: "coin", method: "Coin", source: "random numbers"},
		{name: "math/rand", calls: "old_coin", method: "OldCoin", source: "random numbers"},
		{name: "crypto/rand", calls: "token", method: "Token", source: "random numbers", detail: "//lockstep:local"},
		{name: "hash/maphash", calls: `hash ("a")`, method: "Hash", source: "a random seed of hash/maphash"},
		{name: "a query shows what fields hide", calls: "hide; reveal", method: "Reveal", source: "random numbers"},

		{name: "behind an interface, before a log line", calls: "stamp", method: "Stamp", source: "the clock",
			detail: "boxed.at: "},
		{name: "a deadline in the distant past", calls: "expired (100000000)", method: "Expired", source: "the clock",
			detail: "years behind"},
		{name: "time.Since within a call", calls: "budget", method: "Budget", source: "the clock", detail: "slower"},
		{name: "package initialization", calls: "roll", method: "Roll", source: "the clock"},
		{name: "New", bug: "start", method: "New", source: "the clock", detail: "started: "},
		{name: "the time zone", calls: "hour (0)", method: "Hour", source: "the time zone of the local clock"},
		{name: "a timer", calls: "expire; wait 2h; is_expired", method: "IsExpired",
			source: "the clock, through a timer",
			detail: "replays the log"},
	} {
		t.Run(c.name, func(t *testing.T) {
			checker := mixedChecker(t, c.bug)
			v, err := checker.replay(traceOf(t, checker, c.calls).Steps(), sequence.ProblemNondeterminism)
			must(t, err)
			wantAll(t, textOf(v), "app."+c.method+" depends on "+c.source+" ("+lineOf(t, c.method)+")", c.detail)
		})
	}
}

func TestOnlyElementsAndRepliesAreViolations(t *testing.T) {
	const keys = `vec {"c";;"a";;"d";;"b";;"e"}`
	for _, c := range []struct{ name, calls, warning, violation string }{
		{name: "a sum and a log line", calls: "fill (12); sum; wait 1h; sum"},
		{name: "a range that changes its map", calls: "churn (16); churn (2000)"},
		{name: "goroutines whose results are sorted", calls: "race (true); sum"},
		{name: "queries read what they like", calls: "fill (3); list; age; sum"},
		{name: "a local field, and a query that lists it", calls: "fill (3); mark_all; members"},
		{name: "a time in the local zone that is only stored", calls: "remember (5); sum"},
		{name: "a package variable", calls: "visit", warning: "has a package variable that depends on the clock"},
		{name: "a skip list", calls: "skip (" + keys + ", false)", warning: "layout depends on random numbers"},
		{name: "a treap", calls: "treap (" + keys + ", false)", warning: "layout depends on random numbers"},
		{name: "a heap", calls: "fill (5); heap", warning: "layout depends on map order"},
		{name: "a hash table", calls: "table (" + keys + ")", warning: "layout depends on a random seed"},
		{name: "an element of a skip list", calls: "skip (" + keys + ", true)", violation: ".value: "},
		{name: "an element of a treap", calls: "treap (" + keys + ", true)", violation: "tree[0].value: "},
		{name: "a tree with sizes and heights", calls: "fill (5); sized", warning: "layout depends on map order"},
		{name: "a B-tree", calls: `fill (6); pages ("")`, warning: "layout depends on map order"},
		{name: "an item of a B-tree", calls: `fill (6); pages ("item")`, violation: "other.items[0]: "},
		{name: "data in the node of a B-tree", calls: `fill (6); pages ("node")`, violation: ".mark: "},
		{name: "a priority that is data", calls: "schedule", violation: "priority: "},
		{name: "a level that is data", calls: "spawn", violation: "other.level: "},
		{name: "a seed that is data", calls: "sow", violation: "other.seed: "},
		{name: "an index that is data", calls: "misplace", violation: "queue[0].index: "},
		{name: "the edges of a graph", calls: "fill (3); graph", violation: "graph.next[1].name: "},
	} {
		t.Run(c.name, func(t *testing.T) {
			checker := mixedChecker(t, "")
			trace := traceOf(t, checker, c.calls)
			findings, err := checker.Nondeterminism(trace)
			must(t, err)
			v, err := checker.replay(trace.Steps(), sequence.ProblemNondeterminism)
			must(t, err)

			if text := textOf(v); (v == nil) != (c.violation == "") || !strings.Contains(text, c.violation) {
				t.Errorf("want the violation %q, got:\n%s", c.violation, text)
			}
			if c.violation == "" && len(findings) != min(len(c.warning), 1) {
				t.Fatalf("want the warning %q, got %v", c.warning, findings)
			}
			if c.warning != "" {
				w, err := checker.Warning(t.Context(), findings[0].Counterexample)
				must(t, err)
				wantAll(t, textOf(w), c.warning)
			}
		})
	}
}

func TestViolationIsShrunkAndSaved(t *testing.T) {
	c := mixedChecker(t, "")
	const calls = `sum; put ("long key"); wait 1h; put ("other"); put ("x"); list; range; sum`
	findings, err := c.Nondeterminism(traceOf(t, c, calls))
	must(t, err)
	if len(findings) != 1 {
		t.Fatalf("findings: %v", findings)
	}

	v, err := c.Violation(t.Context(), findings[0].Counterexample, c.engine)
	must(t, err)
	if !v.Confirmed || v.Steps > 3 || v.ShrunkFrom != 7 {
		t.Errorf("confirmed: %v, for %s", v.Confirmed, textOf(v))
	}
	wantAll(t, string(v.Text), "lockstep-fuzz 3\n", "option fail-on nondeterminism\n", "calls app.range")
}

func TestOnlyADeepCheckReachesTheEndOfALongSequence(t *testing.T) {
	c := mixedChecker(t, "")
	trace := traceOf(t, c, strings.Repeat(`put ("a"); `, usualSteps)+"coin")
	for _, c.Deep = range []bool{false, true} {
		findings, err := c.Nondeterminism(trace)
		must(t, err)
		if (len(findings) > 0) != c.Deep {
			t.Errorf("with Deep set to %v, the findings are %v", c.Deep, findings)
		}
	}
}

// A search that goes on after a violation tries the later sources too.
func TestTimerIsNotBlamedForTheClock(t *testing.T) {
	c := mixedChecker(t, "")
	trace := traceOf(t, c, "wait 1h; guarded")
	for _, want := range []int{1, 0} {
		findings, err := c.Nondeterminism(trace)
		must(t, err)
		if len(findings) != want {
			t.Fatalf("want %d findings, got %v", want, findings)
		}
	}

	r, err := c.record(traceOf(t, c, "token").Steps())
	must(t, err)
	if r.reads()[hooks.Timer] > 0 {
		t.Error("the timer of crypto/rand counts as the program's")
	}
}
