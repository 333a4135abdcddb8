package diagnose

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
)

var add, noise = update("add"), update("noise")

func TestOnlyAFalsePropertyOfAGoProgramApplies(t *testing.T) {
	app, other := moduleOf(t, counter), moduleOf(t, strings.Replace(counter, goMark, "", 1))
	for _, c := range []struct {
		name   string
		change func(*Config)
		want   bool
	}{
		{"a false invariant", func(*Config) {}, true},
		{"a canister that only the log has", func(c *Config) { c.Modules = nil }, true},
		{"a canister in another language", func(c *Config) { c.Modules[0] = other }, false},
		{"another check", func(c *Config) { c.Findings[0].Checker = "root-agreement" }, false},
		{"no violation", func(c *Config) { c.Findings[0].Violation = nil }, false},
		{"no evidence", func(c *Config) { c.Findings[0].Violation.Evidence = nil }, false},
		{"no property", func(c *Config) { c.Findings[0].Violation.Evidence[0].Text = "app.add trapped" }, false},
	} {
		config := failedAt(app, "invariant_small", 4)
		c.change(&config)
		if config.Applies() != c.want {
			t.Errorf("%s: want Applies to be %t", c.name, c.want)
		}
		if !c.want && Run(t.Context(), config, nil) != nil {
			t.Errorf("%s has a diagnosis", c.name)
		}
	}
}

func TestCallsThatFailAloneAreShrunk(t *testing.T) {
	app := moduleOf(t, counter)
	entries := logWith(t, install("app", app), noise, add, noise, add, noise, add, noise)

	// A run only samples invariants, so its verdict may come some rounds late.
	d := Run(t.Context(), failedAt(app, "invariant_small", 8), Entries(nil, entries))
	wantStory(t, d, "It needs no faults. Shrunk from 6 calls to 3:",
		"1 add()", "2 add()", "3 add()", "invariant_small()")
	if d.Obstacle != "" || len(d.Scenario.Calls) != 3 {
		t.Errorf("a native test gets %d calls, and the obstacle %q", len(d.Scenario.Calls), d.Obstacle)
	}
}

func TestCallsAreReplayedAtTheirTimes(t *testing.T) {
	app := moduleOf(t, counter)
	entries := logWith(t, install("app", app), noise, noise, noise, update("add_age"))

	d := Run(t.Context(), failedAt(app, "invariant_small", 5), Entries(nil, entries))
	wantStory(t, d, "It needs no faults. Shrunk from 4 calls to 1:", "1 add_age()", "invariant_small()")
	if at := d.Story.Steps[0].Time; at < 3*time.Second {
		t.Errorf("the call is shown after %v, when it would not fail", at)
	}
}

func TestCallsThatHoldAloneGiveTheLastRounds(t *testing.T) {
	app := moduleOf(t, counter)
	entries := logWith(t, install("first", app), install("app", app), update("add_id"), update("add_id"))

	d := Run(t.Context(), failedAt(app, "invariant_small", 4), Entries(nil, entries))
	wantStory(t, d, "Without Raft, its calls do not fail in the same way. "+
		"The rounds up to 4, each with its changes after its last call:",
		"3 add_id()", "4 add_id()", "invariant_small()")
	if d.Obstacle == "" {
		t.Error("the calls are offered for a native test")
	}
}

func TestCallsThatFailWithAnotherTextGiveTheLastRounds(t *testing.T) {
	app := moduleOf(t, counter)
	entries := logWith(t, install("first", app), install("app", app), update("add_id"))

	wantStory(t, Run(t.Context(), failedAt(app, "invariant_empty", 3), Entries(nil, entries)),
		"Without Raft, its calls do not fail in the same way. "+
			"The rounds up to 3, each with its changes after its last call:",
		"3 add_id()", "invariant_empty()")
}

func TestSummaryNamesANeededUpgrade(t *testing.T) {
	app := moduleOf(t, counter)
	upgrade := fsm.Message{Kind: fsm.KindUpgrade, Canister: "app", Module: app.Wasm}
	entries := logWith(t, install("app", app), upgrade)

	d := Run(t.Context(), failedAt(app, "invariant_small", 2), Entries(nil, entries))
	if want := "It needs no faults but an upgrade:"; d.Story.Summary != want {
		t.Errorf("got %q, want the summary %q", d.Story.Lines(), want)
	}
}

func TestBriefStoryHasTheLastRoundsOfTheCanister(t *testing.T) {
	app := moduleOf(t, counter)
	elsewhere := add
	elsewhere.Canister = "other"
	entries := logWith(t, install("app", app), install("other", app),
		add, noise, noise, add, elsewhere, noise, add, noise)

	// An invariant is checked after each round. A property at rest may be false until the verdict's round.
	c := failedAt(app, "invariant_small", 10)
	c.Brief = true
	wantStory(t, Run(t.Context(), c, Entries(nil, entries)),
		"The rounds up to 9, each with its changes after its last call:",
		"4 noise()", "5 noise()", "6 add()", "8 noise()", "9 add()", "invariant_small()")

	c = failedAt(app, "at_rest_small", 10)
	c.Brief = true
	wantStory(t, Run(t.Context(), c, Entries(nil, entries)),
		"The rounds up to 10, each with its changes after its last call:",
		"5 noise()", "6 add()", "8 noise()", "9 add()", "10 noise()", "at_rest_small()")
}

func TestRetryInASessionCountsOnce(t *testing.T) {
	app := moduleOf(t, counter)
	first := add
	first.Session, first.Sequence = 1, 1
	entries := logWith(t, install("app", app), fsm.Message{Kind: fsm.KindOpenSession}, first, first, noise, add, add)

	wantStory(t, Run(t.Context(), failedAt(app, "invariant_small", 7), Entries(nil, entries)),
		"It needs no faults. Shrunk from 4 calls to 3:", "1 add()", "2 add()", "3 add()", "invariant_small()")
}

func TestCallsBeforeTheRunAreNotShown(t *testing.T) {
	app := moduleOf(t, counter)
	entries := logWith(t, install("app", app), add, add, noise, add, noise)

	c := failedAt(app, "invariant_small", 6)
	c.Since = 3
	wantStory(t, Run(t.Context(), c, Entries(nil, entries)),
		"From the state after round 3 on, it needs no faults. Shrunk from 2 calls to 1:",
		"1 add()", "invariant_small()")

	c.Since = 5
	wantStory(t, Run(t.Context(), c, Entries(nil, entries)),
		"Its calls cannot be replayed without Raft: no log reaches back beyond round 5. "+
			"It is already false after round 5, where the replay begins:", "invariant_small()")
}

// A replica's log may end in rounds that were never committed.
func TestOnlyALogThatFailsAtTheVerdictsRoundIsUsed(t *testing.T) {
	app := moduleOf(t, counter)
	c := failedAt(app, "invariant_small", 5)
	c.Brief = true
	holds := Entries(nil, logWith(t, install("app", app), add, add, noise, noise, add))
	short := Entries(nil, logWith(t, install("app", app), add, add, add))
	recovers := Entries(nil, logWith(t, install("app", app), add, add, add, update("reset")))
	fails := Entries(nil, logWith(t, install("app", app), add, noise, add, add))

	const mismatch = "a replay of the log does not fail after round 5"
	for _, unusable := range []struct {
		name   string
		source Source
		want   string
	}{
		{"it fails later", holds, mismatch},
		{"it fails only earlier", recovers, mismatch},
		{"it ends earlier", short, mismatch},
		{"it is empty", Entries(nil, nil), "no log is left that reaches round 5"},
	} {
		d := Run(t.Context(), c, unusable.source)
		want := []string{"The fields that the calls changed cannot be shown: " + unusable.want + "."}
		if d.Story.HasSteps() || !slices.Equal(d.Story.Notes, want) {
			t.Errorf("%s: got %q, want only %q", unusable.name, d.Story.Lines(), want)
		}
	}

	all := func(round fsm.RoundNumber) []log { return slices.Concat(holds(round), short(round), fails(round)) }
	wantStory(t, Run(t.Context(), c, all), "The rounds up to 5, each with its changes after its last call:",
		"2 add()", "3 noise()", "4 add()", "5 add()", "invariant_small()")
}

func TestNoDiagnosisOfAnotherLanguageOrAfterAnInterrupt(t *testing.T) {
	app, other := moduleOf(t, counter), moduleOf(t, strings.Replace(counter, goMark, "", 1))
	c := failedAt(app, "invariant_small", 4)
	if d := Run(t.Context(), c, Entries(nil, logWith(t, install("app", other), add, add, add))); d != nil {
		t.Errorf("a log without a Go program gives %q", d.Story.Lines())
	}

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if d := Run(ctx, c, Entries(nil, logWith(t, install("app", app), add, add, add))); d != nil {
		t.Errorf("an interrupted diagnosis gives %q", d.Story.Lines())
	}
}

// A native test would be made for the given source, which is not what has failed.
func TestAnotherVersionGetsNoNativeTest(t *testing.T) {
	app := moduleOf(t, counter)
	c := failedAt(app, "invariant_small", 4)
	c.Modules = []workload.Module{moduleOf(t, strings.Replace(counter, "noise", "other", 1))}

	d := Run(t.Context(), c, Entries(nil, logWith(t, install("app", app), add, add, add)))
	wantStory(t, d, "It needs no faults:", "1 add()", "2 add()", "3 add()", "invariant_small()")
	if want := "the cluster ran another version of the package"; d.Obstacle != want {
		t.Errorf("got the obstacle %q, want %q", d.Obstacle, want)
	}
}
