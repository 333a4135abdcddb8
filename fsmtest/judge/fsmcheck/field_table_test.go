package fsmcheck_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmcheck"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

var gateLog = logOf("enter a", "leave a", "reserve b", "enter c", "grant c")

// clutterLines accept the clutter of a correct gate.
var clutterLines = []string{
	"Restore: empty gate.byHall",
	"Restore: gained guest.Note",
	"Restore: lost gate.cache",
	"Restore: lost,kept gate.last/url.URL.Path",
	"Restore: lost,kept gate.stats.hits",
	"Restore: lost,kept gate.stats.misses",
	"Restore: lost,kept turnstile.turns",
}

type gateSearch struct {
	traits string
	lines  []string
	logs   []fsmlog.Log
	// seed is 0 for a replay.
	seed      uint64
	keepGoing bool
}

// run returns the result, and the sorted lines that it offers.
func (s gateSearch) run(t *testing.T) (_ *fsmcheck.Result, lines []string) {
	t.Helper()
	longtest.Require(t, "starts many processes")
	var directives []accept.Directive
	for _, line := range s.lines {
		d, err := accept.Parse(line + " // harmless")
		if err != nil {
			t.Fatal(err)
		}
		directives = append(directives, d)
	}

	p, o := toyRun(t, "gate "+s.traits)
	p.Kinds = nil
	o.Seed = s.seed
	o.KeepGoing = s.keepGoing
	o.Accepted = accept.NewSet(directives)
	judge := fsmcheck.Search
	if s.seed == 0 {
		judge = fsmcheck.Replay
	}
	if s.logs == nil {
		s.logs = []fsmlog.Log{gateLog}
	}

	result, err := judge(t.Context(), p, s.logs, o)
	for _, v := range check(t, result, err).Violations {
		for _, f := range v.Findings {
			lines = append(lines, f.String())
		}
	}
	if _, unused := o.Accepted.Split(); lines == nil && len(unused)+len(result.Undecided)+len(result.Warnings) > 0 {
		_, text := textOf(result)
		t.Errorf("no clean pass; unused: %v\n%s", unused, text)
	}
	slices.Sort(lines)
	return result, lines
}

func TestOnePasteAcceptsAllClutter(t *testing.T) {
	result, lines := gateSearch{traits: "clutter", seed: 1}.run(t)
	if !slices.Equal(lines, clutterLines) || len(result.Violations) != len(lines) {
		t.Fatalf("got %d rows with %q", len(result.Violations), lines)
	}

	hasBothPaths := func(v *fsmcheck.Violation) bool {
		return v.Field.Name == "turnstile.turns" && len(v.Field.OtherPaths) == 1
	}
	if !slices.ContainsFunc(result.Violations, hasBothPaths) {
		t.Error("a line covers a path that its row does not show")
	}

	for seed := range uint64(2) {
		if _, more := (gateSearch{traits: "clutter", seed: 1 + seed, lines: lines}).run(t); more != nil {
			t.Errorf("seed %d needs a second paste: %q", 1+seed, more)
		}
	}
}

func TestPastedLinesHideNoOtherShape(t *testing.T) {
	for defect, want := range map[string]string{
		"drops-notes":  "Restore: changed guest.Note",
		"stale-member": "Restore: lost gate.byHall",
		"stale-cache":  "Restore: kept gate.cache",
	} {
		_, lines := gateSearch{traits: "clutter " + defect, lines: clutterLines}.run(t)
		if !slices.Equal(lines, []string{want}) {
			t.Errorf("%s: got %q, want %q", defect, lines, want)
		}
	}
}

func TestLinesWithoutShapesTakePathsAndDeclarations(t *testing.T) {
	old := []string{"Restore: byHall", "Restore: gateData.Guests", "Restore: gate.cache", "Restore: url.URL.Path",
		"Restore: stats"}
	for line, want := range map[string]int{"Restore: turnstile.turns": 0, "Restore: north": 1, "Restore: turnstile": 1} {
		if _, lines := (gateSearch{traits: "clutter", lines: append(old, line)}).run(t); len(lines) != want {
			t.Errorf("%s leaves %q", line, lines)
		}
	}
}

func TestAConsequenceComesFirstAndNamesItsField(t *testing.T) {
	for name, s := range map[string]gateSearch{
		"in no given log": {traits: "forgets-tickets", logs: []fsmlog.Log{logOf("enter a")}},
		"behind its line": {traits: "forgets-tickets", logs: []fsmlog.Log{logOf("enter a")},
			lines: []string{"Restore: lost gate.used"}},
		"beside a loss": {traits: "forgets-tickets drops-notes", logs: []fsmlog.Log{logOf("enter a")},
			lines: []string{"Restore: lost gate.used"}},
		"beside clutter": {traits: "forgets-tickets clutter"},
	} {
		result, lines := s.run(t)
		_, text := textOf(result)
		if lines == nil || strings.Contains(text, "lockstep:local") {
			t.Fatalf("%s: got %s", name, text)
		}

		first, rows := result.Violations[0], result.Violations[1:]
		isTold := strings.Contains(first.Headline, "used") && strings.Contains(fmt.Sprint(first.Differences), "turned away")
		if first.Field != nil || !isTold || (len(rows) > 0) != strings.HasPrefix(name, "beside") {
			t.Errorf("%s: got %s", name, text)
		}
	}
}

func TestOneCauseIsOneFinding(t *testing.T) {
	s := gateSearch{traits: "merges", keepGoing: true,
		logs: []fsmlog.Log{logOf("enter a", "leave a"), logOf("grant a", "revoke a")}}
	result, lines := s.run(t)
	if len(result.Violations) != 1 || !slices.Equal(lines, []string{"Restore: Data.Badges", "Restore: Data.Guests"}) {
		_, text := textOf(result)
		t.Fatal(text)
	}

	s.lines = lines
	if _, more := s.run(t); more != nil {
		t.Errorf("a second paste: %q", more)
	}
}

func TestAnAcceptedCacheOfSnapshotsMustNotBeStale(t *testing.T) {
	for defect, want := range map[string][]string{"": nil, "stale-snapshot": {"Snapshot: Data.Badges"}} {
		_, lines := gateSearch{traits: "reuses-snapshot " + defect, lines: []string{"Snapshot: gained gate.encoded"},
			logs: []fsmlog.Log{logOf("grant a", "revoke a", "enter b")}}.run(t)
		if !slices.Equal(lines, want) {
			t.Errorf("%q: got %q, want %q", defect, lines, want)
		}
	}
}

func TestRowsHideNoReasonToBeUndecided(t *testing.T) {
	p, o := toyRun(t, "counts")
	o.Steps = 1
	result, err := fsmcheck.Search(t.Context(), p, []fsmlog.Log{logOf("add a")}, o)
	if word, text := textOf(check(t, result, err)); word != "1 of snapshots" || !strings.Contains(text, "only 1 of 4") {
		t.Errorf("got %s:\n%s", word, text)
	}
}
