package twin

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/fuzzer/runner"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/sequence"
)

// rangeOver returns a sequence that logs the keys of a map with the given number of entries.
func rangeOver(t *testing.T, target *runner.Target, entries string) *sequence.Sequence {
	s, err := target.Parse("saved",
		[]byte("lockstep-fuzz 1\nuser1 calls app.fill ("+entries+")\nuser1 calls app.range\n"))
	must(t, err)
	return s
}

func TestFailureThatNeedsOneOrder(t *testing.T) {
	// The build's own order shows only one of these bugs.
	for _, bug := range []string{"begins with a", "begins with b"} {
		target := mixedTarget(t, bug)
		sequences := []*sequence.Sequence{rangeOver(t, target, "2")}
		result, err := Replay(t.Context(), target, sequences)
		must(t, err)
		if result.Verdict != runner.Held {
			continue
		}

		must(t, TryOrders(t.Context(), target, sequences, result))
		if result.Verdict != runner.Violation || !result.Replays[0].Failed {
			t.Fatalf("%s: %s", result.Verdict, result.Summary)
		}
		text := textOf(result.Violations[0])
		wantAll(t, text, "is false", "of the 32 further orders")
		if strings.Contains(text, "lockstep-twin") {
			t.Errorf("the hooks show in:\n%s", text)
		}
		return
	}
	t.Fatal("both bugs occur in one order")
}

// The state differs between the orders, which is no failure.
func TestOrdersOfACorrectProgram(t *testing.T) {
	target := mixedTarget(t, "")
	generated, recorded := rangeOver(t, target, "2"), rangeOver(t, target, "2")
	generated.Generated = true
	recorded.Recorded = true

	for _, c := range []struct {
		name     string
		sequence *sequence.Sequence
		want     int
	}{
		{name: "a saved failure", sequence: rangeOver(t, target, "12"), want: furtherOrders},
		{name: "one entry has no order", sequence: rangeOver(t, target, "1")},
		{name: "a search's file", sequence: generated},
		{name: "a recorded log", sequence: recorded},
	} {
		result := &runner.Result{Replays: make([]runner.Replay, 1)}
		must(t, TryOrders(t.Context(), target, []*sequence.Sequence{c.sequence}, result))
		if got := result.Replays[0]; got.Failed || got.Orders != c.want {
			t.Errorf("%s: got %+v, want it to hold in %d orders", c.name, got, c.want)
		}
	}
}
