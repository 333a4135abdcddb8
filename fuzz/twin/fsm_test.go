package twin

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/internal/dev/testcache"
)

var machineModule = moduleOf("testdata/machine")

// entries returns the calls for commands such as "+a -b".
func entries(commands string) string {
	return `apply (blob "` + strings.Join(strings.Fields(commands), `"); apply (blob "`) + `")`
}

func replayMachine(t *testing.T, c *Checker, calls string, problem sequence.Problem) string {
	text := ""
	for _, v := range replayWithRows(t, c, calls, problem) {
		text += textOf(v)
	}
	return text
}

func replayWithRows(t *testing.T, c *Checker, calls string, problem sequence.Problem) (found []*runner.Failure) {
	v, err := c.replay(traceOf(t, c, calls).Steps(), problem)
	if must(t, err); v != nil {
		found = append(found, v)
	}
	rows, err := c.replayFieldDiffs(found)
	must(t, err)
	return append(found, rows...)
}

func machineChecker(t *testing.T, bug string) *Checker {
	return checkerOf(t, targetOf(t, machineModule, `(opt "`+bug+`")`))
}

func TestFSMSnapshotViolations(t *testing.T) {
	for _, c := range []struct {
		name, bug, commands string
		want                []string
	}{
		{"a lost field needs no reply", "empty", "+a", []string{"into a new instance leaves counts different",
			`counts["a"]: 1 in the original, absent after Restore`}},
		{"Restore merges", "merges", "+a -a", []string{"into an instance that lags leaves counts", "must discard"}},
		{"a command is applied twice", "live", "+a +a", []string{"app.Snapshot was persisted after later commands",
			"which then applies step 2", "2 in the original, 3 after Restore"}},
		{"that command panics", "live", "+a !b", []string{"fails on the replica that restores it", "it exists"}},
		{"Persist takes no lock", "live", "=a =b", []string{"data race", "absent at Snapshot, 4 in what Persist wrote"}},
		{"a local field is replicated", "", "+a #b", []string{"changes what a later Apply stores in counts",
			"applied: 1 in the original, 0 after Restore (local)"}},
		{"Snapshot writes", "purges", "+a", []string{"app.Snapshot changes counts", "1 before, absent after"}},
		{"Snapshot keeps a token", "keeps tokens", "+a +b", []string{"blocked"}},
		{"a field that was set is nil", "loses its peer", "Ja", []string{"nil pointer"}},
		{"no snapshot", "nil", "+a", []string{"neither a snapshot nor an error"}},
		{"a canceled sink", "cancels", "+a", []string{"canceled the sink"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			text := replayMachine(t, machineChecker(t, c.bug), entries(c.commands), sequence.ProblemSnapshots)
			wantAll(t, text, c.want...)
			if strings.Contains(text, "Lockstep") || strings.Contains(text, "lockstep_") {
				t.Errorf("the adapter shows in:\n%s", text)
			}
			if strings.Contains(text, "write //lockstep:local") {
				t.Errorf("local is offered in:\n%s", text)
			}
		})
	}
}

func TestFSMSnapshotsThatPass(t *testing.T) {
	for _, c := range []struct{ name, bug, calls, gap string }{
		{name: "indexes and times go on", gap: "the insides of channels",
			calls: entries("=a @b") + "; wait 1h; skip_to_index (9 : nat64); " + entries("@c =d ?") + `; count ("d")`},
		{name: "map order is not the snapshot's fault", calls: entries("+c +b +a * +a"), gap: "Server.applied"},
		{name: "the snapshot holds a lock", bug: "locked", calls: entries("+a +a"), gap: "blocks Apply"},
		{name: "only the server reads a channel", bug: "few events", calls: entries("+a +b +c"), gap: "channels"},
		{name: "the server sets a field", bug: "needs a peer", calls: entries("+a"), gap: "calls that need Peer"},
		{name: "Persist takes a lock", bug: "live", calls: entries("=a =b"), gap: "that Raft applies again"},
	} {
		t.Run(c.name, func(t *testing.T) {
			checker := machineChecker(t, c.bug)
			checker.PersistLocks = c.bug == "live"
			if text := replayMachine(t, checker, c.calls, sequence.ProblemSnapshots); text != "" {
				t.Fatal(text)
			}
			gaps := programVerdict{Program: checker.Program, Counts: &checker.Counts}.gaps()
			wantAll(t, strings.Join(gaps, "; "), c.gap)
		})
	}
}

func TestAppendedAtIsEqualOnTwins(t *testing.T) {
	c := machineChecker(t, "")
	calls := entries("@a") + "; wait 1h; " + entries("@b")
	if text := replayMachine(t, c, calls, sequence.ProblemNondeterminism); text != "" {
		t.Fatal(text)
	}
	wantAll(t, programVerdict{Program: c.Program, Counts: &c.Counts}.twinsSentence(), "1 read the clock")
}

func TestSearchShrinksAnOverlap(t *testing.T) {
	requireLongRule(t)
	c := machineChecker(t, "live")
	findings := searchSnapshots(t, c, entries("+a +b +c +a +b +c"), entries("+a"))
	if len(findings) != 1 {
		t.Fatalf("findings: %v", findings)
	}
	v, err := c.Violation(t.Context(), findings[0].Counterexample, c.engine)
	must(t, err)
	wantAll(t, textOf(v), "after 2 steps", "Persist(…) of that snapshot")
}

func TestLostVariableIsNoPass(t *testing.T) {
	c := machineChecker(t, "")
	searchSnapshots(t, c, entries("+a $"), `count ("a")`)
	wantAll(t, programVerdict{Program: c.Program, Counts: &c.Counts}.whyNoRestores(), "the package variable Main.total")
}

func TestWritesAfterApply(t *testing.T) {
	for commands, want := range map[string]string{
		"+a &a":    "A goroutine changes the state after Apply has returned",
		"+a ~a +b": "depends on the clock, through a timer (machine.go:",
		"+a %":     "", // a panic has no effect, whatever its text
		"+a >a +b": "", // a notification changes no state
	} {
		text := replayMachine(t, machineChecker(t, ""), entries(commands), sequence.ProblemNondeterminism)
		if !strings.Contains(text, want) || want == "" && text != "" {
			t.Errorf("%s: want %q, got:\n%s", commands, want, text)
		}
	}
}

func TestSearchSavesSmallStates(t *testing.T) {
	// JSON replaces the invalid byte in a key. The sequence has none, and a call after Restore cannot show that.
	c := machineChecker(t, "")
	searchSnapshots(t, c, entries("+a +b"), entries(`+\ff`))
	wantAll(t, fieldDiffsText(t, c), "leaves counts different")
}

func TestKnownLossIsNotBlamedOnAnOverlap(t *testing.T) {
	c := machineChecker(t, "")
	for _, want := range []int{1, 0} {
		if findings := searchSnapshots(t, c, entries("#a #b #c"), entries("#a")); len(findings) != want {
			t.Fatalf("want %d findings, got %v", want, findings)
		}
	}
}

// Releases up to 0.11.0 offer a getter that writes as a query, so saved sequences may call it.
func TestSavedCallOfAGetterThatWrites(t *testing.T) {
	c := machineChecker(t, "")
	if m := c.app.Last.ByName["visits"]; m != nil {
		t.Fatalf("got %v, want no such query", m)
	}

	s, err := c.target.Parse("saved.txt", []byte(`lockstep-fuzz 1
		1 user1 calls app.visits ()
		2 user1 calls app.apply (blob "+a")`))
	must(t, err)
	result, err := c.target.Replay(t.Context(), []*sequence.Sequence{s})
	must(t, err)
	if got := result.Replays[0]; got.Steps != 2 || got.Skipped != 1 || got.Failed {
		t.Errorf("got %+v, want that only the getter's step does not apply", got)
	}

	// The file's violation may have been that getter's reply, so its replay must not pass.
	if result.Verdict != verdict.Undecided || !strings.Contains(result.Summary, "app.visits") {
		t.Errorf("got the verdict %v: %s", result.Verdict, result.Summary)
	}
	if _, gap, err := c.target.Judge(t.Context(), c.engine, s); err != nil || !strings.Contains(gap, "app.visits") {
		t.Errorf("as a file of a corpus, it has the gap %q: %v", gap, err)
	}

	// The other steps still show a bug.
	calls := "visits; " + entries("+a") + "; visits"
	for _, problem := range []sequence.Problem{sequence.ProblemNondeterminism, sequence.ProblemSnapshots} {
		if text := replayMachine(t, c, calls, problem); text != "" {
			t.Errorf("a correct machine fails:\n%s", text)
		}
	}
	buggy := machineChecker(t, "empty")
	wantAll(t, replayMachine(t, buggy, calls, sequence.ProblemSnapshots), "leaves counts different")
}

func TestGetterThatWritesIsNotCoverable(t *testing.T) {
	options := gobuild.Options{Cache: testcache.Builds(), Twins: true, Cover: true} // those of machineModule
	built, err := gobuild.Build(t.Context(), "testdata/machine", options)
	must(t, err)
	for _, f := range built.Source {
		for _, b := range f.Blocks {
			if text := string(f.Text[b.Start:b.End]); strings.Contains(text, "increment(") {
				t.Errorf("no generated call reaches %q", text)
			}
		}
	}
}
