package record

import (
	"slices"
	"testing"
)

func TestEntriesAreThoseOfOneMachine(t *testing.T) {
	taps := &Taps{Methods: []Tap{{Label: "a.outer"}, {Label: "a.inner"}}}
	const inner, outer = `{"Label":"a.inner","Index":1}` + "\n", `{"Label":"a.outer","Machine":1,"Index":2}` + "\n"

	var e entryLogs
	e.add("TestA", []byte(inner+outer))
	if got := taps.selectMachine(&e); len(got.Logs) != 1 || got.Logs[0].Machine != "a.outer" || got.Problems != nil {
		t.Errorf("with entries of both, got %+v", got)
	}

	e = entryLogs{}
	e.add("TestA", []byte(inner))
	want := []string{"the entries are those of a.inner, since a.outer got none"}
	if got := taps.selectMachine(&e); len(got.Logs) != 1 || !slices.Equal(got.Problems, want) {
		t.Errorf("with entries of the inner machine, got %+v", got)
	}
}

func TestProblemsAreBrief(t *testing.T) {
	got := problemClauses(map[string][]string{"a": {"A"}, "b": {"B"}, "c": {"C"}, "d": {"D"}, "failed": {"X", "Y", "Z"}})
	want := []string{"X and 2 more failed", "A a", "B b", "C c", "further tests had other problems (1)"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
