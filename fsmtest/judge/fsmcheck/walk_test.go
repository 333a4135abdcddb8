package fsmcheck_test

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmcheck"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

func safeRun(t *testing.T, traits string) (*fsmprogram.Program, fsmcheck.Options) {
	t.Helper()
	longtest.Require(t, "starts many processes")
	p, o := toyRun(t, "safe "+traits)
	p.Blocks = slices.Repeat([]fsmprogram.Block{{Statements: 1}}, safeBlocks)
	p.NewGenerator = toyGenerator()
	return p, o
}

// expect searches, and demands the word of a verdict and a part of its text.
func expect(t *testing.T, p *fsmprogram.Program, logs []fsmlog.Log, o fsmcheck.Options,
	word, part string) *fsmcheck.Result {
	t.Helper()
	result, err := fsmcheck.Search(t.Context(), p, logs, o)
	if got, text := textOf(check(t, result, err)); got != word || !strings.Contains(text, part) {
		t.Fatalf("got %s, want %s with %q:\n%s\nreached: %v", got, word, part, text, result.Reached)
	}
	return result
}

func TestWalksReachDeepCode(t *testing.T) {
	for _, c := range []struct{ traits, word, text string }{
		{"must-stay-shut", "1 of invariant", "it is open"},
		{"stamps", "1 of nondeterminism", "two machines that applied the same entries differ"},
		{"must-stay-shut panics", "1 of invariant", "it is open"},
		{"must-stay-shut panics keeps-lock", "1 of invariant", "it is open"},
	} {
		t.Run(c.traits, func(t *testing.T) {
			p, o := safeRun(t, c.traits)
			o.Steps = 20_000 // the violation ends it
			expect(t, p, nil, o, c.word, c.text)
		})
	}
}

// A walk gets stuck on each of these, which no server would.
func TestTheLibertiesOfWalksAccuseNobody(t *testing.T) {
	for _, traits := range []string{"panics keeps-lock shares-lock", "notifies"} {
		t.Run(traits, func(t *testing.T) {
			p, o := safeRun(t, traits)
			o.Steps = 60
			if traits == "notifies" {
				o.Steps = 400
			}
			expect(t, p, []fsmlog.Log{logOf("add a", "own a")}, o, "held", "")
		})
	}
}

func TestASeedRepeatsASearchAndTheCorpusKeepsIt(t *testing.T) {
	p, o := safeRun(t, "")
	o.Steps = 200
	var kept []fsmlog.Log
	o.Keep = func(log fsmlog.Log) { kept = append(kept, log) }

	first := expect(t, p, nil, o, "held", "")
	corpus := kept
	if !first.Reached[2] || first.Reached[unreachableBlock] || first.Stats.Walked < 4*first.Stats.Entries {
		t.Errorf("reached %v with %+v", first.Reached, first.Stats)
	}
	for _, e := range corpus[0].Entries {
		if e.IsGenerated == e.IsConfiguration {
			t.Errorf("the corpus got %+v", e)
		}
	}

	kept = nil
	second := expect(t, p, nil, o, "held", "")
	first.Stats.Elapsed, second.Stats.Elapsed = 0, 0
	if first.Stats != second.Stats || !reflect.DeepEqual(corpus, kept) {
		t.Errorf("two searches differ: %+v and %+v", first.Stats, second.Stats)
	}

	// Without a generator, only the corpus leads there.
	kept, p.NewGenerator = nil, nil
	third := expect(t, p, append(corpus, logOf("add a", "add a")), o, "held", "")
	if !slices.Equal(first.Reached, third.Reached) || third.Stats.Given != 1 || kept != nil {
		t.Errorf("reached %v, not %v, with %+v and %d new files", third.Reached, first.Reached, third.Stats, len(kept))
	}
}

func TestGenerationComesOnTopOfRecordedLogs(t *testing.T) {
	longtest.Require(t, "starts many processes")
	p, o := toyRun(t, "loses-field")
	p.NewGenerator = toyGenerator()
	o.Steps, o.KeepGoing = 8, true
	logs := slices.Repeat([]fsmlog.Log{logOf("add a")}, 10)
	if result := expect(t, p, logs, o, "1 of snapshots", `Apply("own `); result.Stats.GivenBegun != 8 {
		t.Errorf("%d recorded logs were judged, want one for each step", result.Stats.GivenBegun)
	}
}

func TestStaleLogs(t *testing.T) {
	longtest.Require(t, "starts many processes")
	staleOf := func(commands ...string) []fsmlog.Log {
		log := logOf(commands...)
		log.IsStale = true
		return []fsmlog.Log{log}
	}
	// The recording ends once the stale log has been judged.
	recordLater := func(o *fsmcheck.Options, fresh fsmlog.Log) {
		recording, isSent := make(chan []fsmlog.Log, 1), false
		o.Recording = recording
		o.Progress = func(s fsmcheck.Stats) {
			if s.Judged > 0 && !isSent {
				recording <- []fsmlog.Log{fresh}
				isSent = true
			}
		}
	}

	t.Run("a violation does not wait", func(t *testing.T) {
		p, o := toyRun(t, "invariant")
		o.Recording, o.Jobs = make(chan []fsmlog.Log), 2
		v := expect(t, p, staleOf("add a", "add a", "add a"), o, "1 of invariant", "").Violations[0]
		if v.Generated == nil {
			t.Error("the entries pass for recorded")
		}
	})
	t.Run("a pass waits", func(t *testing.T) {
		p, o := toyRun(t, "invariant")
		recordLater(&o, logOf("add a", "add a", "add a"))
		if v := expect(t, p, staleOf("add a", "own a"), o, "1 of invariant", "").Violations[0]; v.Generated != nil {
			t.Error("the entries pass for generated")
		}
	})
	t.Run("an outdated entry costs no pass", func(t *testing.T) {
		p, o := toyRun(t, "denied-fails")
		recordLater(&o, logOf("add a", "freeze"))
		expect(t, p, staleOf("add a", "own a"), o, "held", "")
	})
}

func TestOneRepeatedEntry(t *testing.T) {
	longtest.Require(t, "starts many processes")
	for _, c := range []struct {
		name, trait string
		kinds       int
		log         fsmlog.Log
		word, text  string
	}{
		{"has no further effect", "sets", 2, logOf("add a"), "undecided", "all logs repeat one entry"},
		{"is of the only kind", "sets", 1, logOf("add a"), "held", ""},
		{"has a neighbour", "sets", 2, logOf("add a", "add b"), "held", ""},
		{"counts up", "correct", 2, logOf("add a"), "held", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			p, o := toyRun(t, c.trait)
			p.Kinds, o.Steps = toyKinds[:c.kinds], 3
			expect(t, p, []fsmlog.Log{c.log}, o, c.word, c.text)

			result, err := fsmcheck.Replay(t.Context(), p, []fsmlog.Log{c.log}, o)
			if word, text := textOf(check(t, result, err)); word != "held" {
				t.Errorf("the replay is %s:\n%s", word, text)
			}
		})
	}
}

func TestAnEntryThatPanicsCountsForItsKind(t *testing.T) {
	p, o := toyRun(t, "panics")
	result, err := fsmcheck.Replay(t.Context(), p, []fsmlog.Log{logOf("add a", "delete b")}, o)
	if got := check(t, result, err).Kinds[1]; got != (fsmcheck.Kind{Name: "delete", Applied: 1}) {
		t.Errorf("got %+v, want one entry without success", got)
	}
}
