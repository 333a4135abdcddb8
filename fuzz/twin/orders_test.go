package twin

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	hooks "github.com/lockstep-raft/lockstep/goprogram/guest/twin"
)

// rangeOver returns the steps that log the keys of a map with the given number of entries.
func rangeOver(entries string) string {
	return "user1 calls app.fill (" + entries + ")\nuser1 calls app.range\n"
}

const failOnSnapshots = "option fail-on snapshots\n"

// readSaved reads lines from a file whose name is prefix and the generated one.
func readSaved(t *testing.T, target *runner.Target, prefix, lines string) []*sequence.Sequence {
	text := []byte("lockstep-fuzz 3\n" + lines)
	path := filepath.Join(t.TempDir(), prefix+sequence.GeneratedName(text))
	must(t, os.WriteFile(path, text, 0o600))
	s, err := target.ReadFile(path)
	must(t, err)
	return []*sequence.Sequence{s}
}

func TestFailureThatNeedsOneOrder(t *testing.T) {
	// The build's own order shows only one bug of each pair.
	for _, c := range []struct{ bug, option, want string }{
		{bug: "begins with a", want: "is false"},
		{bug: "begins with b", want: "is false"},
		{bug: "cannot save a", option: failOnSnapshots, want: "Snapshot fails"},
		{bug: "cannot save b", option: failOnSnapshots, want: "Snapshot fails"},
	} {
		target := mixedTarget(t, c.bug)
		result := &runner.Result{Replays: make([]runner.Replay, 1)}
		must(t, TryOrders(t.Context(), target, readSaved(t, target, "bug-", c.option+rangeOver("2")), result))
		if result.Verdict != verdict.Violation || !result.Replays[0].Failed {
			t.Fatalf("%s: got %+v, want a violation", c.bug, result.Replays[0])
		}

		text := textOf(result.Violations[0])
		wantAll(t, text, c.want, "of the 32 further orders")
		if strings.Contains(text, "lockstep-twin") {
			t.Errorf("the hooks show in:\n%s", text)
		}
	}
}

// The state differs between the orders, which is no failure.
func TestOrdersOfACorrectProgram(t *testing.T) {
	target := mixedTarget(t, "")
	for _, c := range []struct {
		name, prefix, lines string
		held                int
		unjudged            string
	}{
		{name: "a saved failure", prefix: "bug-", lines: "option fail-on traps,fuel\n" + rangeOver("12"),
			held: furtherOrders, unjudged: "fuel"},
		{name: "one entry has no order", prefix: "bug-", lines: rangeOver("1")},
		{name: "a search's file", lines: rangeOver("2")},
		{name: "a recorded log", prefix: sequence.RecordedPrefix, lines: rangeOver("2")},
	} {
		result := &runner.Result{Replays: make([]runner.Replay, 1)}
		must(t, TryOrders(t.Context(), target, readSaved(t, target, c.prefix, c.lines), result))
		got := result.Replays[0].Orders
		if got.Tried != c.held || got.Held != c.held || got.Unjudged.String() != c.unjudged {
			t.Errorf("%s: got %+v, want it to hold in %d orders without %q", c.name, got, c.held, c.unjudged)
		}
	}
}

func TestOrderHoldsOnlyIfJudgedToItsEnd(t *testing.T) {
	c := mixedChecker(t, "")
	trial := orderTrial{target: c.target, engine: c.engine, programs: []*Program{c.Program}}
	order := hooks.Settings{Source: hooks.MapOrder, Variant: hooks.SmallMap + 1}
	for _, c := range []struct {
		name, lines string
		held        bool
	}{
		{name: "snapshots", lines: failOnSnapshots + rangeOver("12") + "user1 calls app.queued\n", held: true},
		{name: "an upgrade", lines: rangeOver("12") + "upgrade app\n", held: true},
		{name: "the clock ends", lines: strings.Repeat("wait 800000h\n", 4)},
	} {
		v, held, err := trial.runIn(t.Context(), readSaved(t, trial.target, "bug-", c.lines)[0], order)
		must(t, err)
		if v != nil || held != c.held {
			t.Errorf("%s: held is %t\n%s", c.name, held, textOf(v))
		}
	}
}
