package fuzzcmd

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/story"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// gateFailure returns a field difference, or a violation with a consequence if there are no shapes.
func gateFailure(name string, check accept.Check, shapes accept.Shapes) *runner.Failure {
	f := &runner.Failure{Canister: "gate", Subject: "gate", Reason: "differs in " + string(check), Steps: 1,
		Confirmed: true, Findings: []accept.Finding{{Check: check, Subject: name, Shapes: shapes}}}
	f.Story = &story.Story{Steps: []story.Step{{Number: 1, Text: "Apply(" + name + ")", Untimed: true}}}
	if shapes != 0 {
		f.Field = &runner.Field{Name: name, Path: name, Before: "3", After: "0"}
	}
	return f
}

func gateResult(failures ...*runner.Failure) *runner.Result {
	r := &runner.Result{Verdict: verdict.Violation, WithoutModule: true, UsesLockstepFSM: true, Violations: failures}
	r.Arrange()
	return r
}

func TestTableOfFields(t *testing.T) {
	clock := gateFailure("Gate.scans", accept.Clock, accept.Changed)
	clock.Cause = "gate.go:12"
	clock.Field.Suspected = true
	keyed := gateFailure("Gate.byHall", accept.Restore, accept.Empty)
	keyed.Field.Path = `.byHall["a"]`
	r := gateResult(gateFailure("Gate.c/lru.C.n", accept.Restore, accept.Lost), keyed, clock,
		gateFailure("Gate.scans", accept.Restore, accept.Lost),
		gateFailure("Gate.scans", accept.Restore, accept.Lost|accept.Kept))
	for i, v := range r.Violations {
		v.File = fmt.Sprintf("fuzz/%d.txt", i+1)
		v.Again = "replay " + v.File
	}

	const want = `
VIOLATION: gate differs in Restore after 1 step
  1  Apply(Gate.scans)

VIOLATION: gate differs in clock after 1 step

These fields of gate differ, with no consequence found.
Your server may still read them, so you must decide which matter.
  1  Gate.scans      lost, kept in Restore; changed by clock (gate.go:12): 3 → 0
       suspected: it differed before a violation
  2  Gate.byHall     empty in Restore: byHall["a"] 3 → 0  [2.txt]
  3  Gate.c/lru.C.n  lost in Restore: 3 → 0  [3.txt]
"kept" means that Restore does not reset it on a replica that lags, so a cache may be stale.
again  replay fuzz/1.txt
       or with the [file] of another row

Fix those that matter. Paste the others beside lockstepFSM:
  //lockstep:accept Restore: lost,kept Gate.scans // REASON
  //lockstep:accept clock: changed Gate.scans // REASON
  //lockstep:accept Restore: empty Gate.byHall // REASON
  //lockstep:accept Restore: lost Gate.c/lru.C.n // REASON
`
	if got := fuzzText(io.Discard, r, ""); got != want {
		t.Errorf("got:%s\nwant:%s", got, want)
	}
}

func TestRowsFollowAConsequenceAndAreNeverCut(t *testing.T) {
	const rows = 300
	var failures []*runner.Failure
	for i := range rows {
		failures = append(failures, gateFailure(fmt.Sprint("Gate.f", i), accept.Clock, accept.Changed))
	}
	failures = append(failures, gateFailure("replies", accept.Clock, 0))
	for _, f := range failures {
		f.Cause = "gate.go:12"
	}
	r := gateResult(failures...)

	var page strings.Builder
	if err := writePage(&page, r); err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{fuzzText(io.Discard, r, "r.html"), page.String()} {
		_, rest, _ := strings.Cut(text, "Apply(replies)")
		if strings.Count(rest, "3 → 0") != rows || strings.Count(rest, "//lockstep:accept") != rows+1 {
			t.Errorf("want all rows and directives after the reply:\n%.2000s", rest)
		}
	}
}

func TestEachRowOfAReplayedFileIsACase(t *testing.T) {
	in := func(file, name string) *runner.Failure {
		f := gateFailure(name, accept.Restore, accept.Lost)
		f.File = file
		return f
	}
	r := gateResult(in("1.txt", "Gate.a"), in("1.txt", "Gate.b"), in("2.txt", "Gate.a"))

	f := &fuzzOutput{cmd: NewFuzzCommand(), opts: &fuzzOptions{replays: []string{"."}}}
	names := map[string]bool{}
	for _, c := range f.junitCases(r) {
		names[c.Name] = true
	}
	text := fuzzText(io.Discard, r, "")
	if len(names) != 3 || strings.Count(text, "//lockstep:accept") != 2 || strings.Count(text, "3 → 0") != 2 {
		t.Errorf("want three cases, two rows and two directives: %v\n%s", names, text)
	}
}

func TestALongFindingIsAbridgedOnlyWithAReport(t *testing.T) {
	const n = 40
	f := gateFailure("replies", accept.Restore, 0)
	for i := range n {
		f.Story.Steps = append(f.Story.Steps, story.Step{Number: i + 2, Text: "Apply()"})
		f.Findings = append(f.Findings, accept.In(accept.Restore, fmt.Sprint("table", i)))
	}

	for name, r := range map[string]*runner.Result{
		"violation":    gateResult(f),
		"with a table": gateResult(f, gateFailure("Gate.a", accept.Restore, accept.Lost)),
		"warning":      {Verdict: verdict.Held, WithoutModule: true, Warnings: []*runner.Failure{f}},
	} {
		text := fuzzText(io.Discard, r, "r.html")
		finding, rest, _ := strings.Cut(strings.TrimSpace(text), "\n\n")
		if strings.Count(finding, "\n")+1 != maxFindingLines {
			t.Errorf("%s: want %d lines:\n%s", name, maxFindingLines, finding)
		}
		if r.Verdict == verdict.Violation && strings.Count(rest, "//lockstep:accept Restore: table") != n {
			t.Errorf("%s: want each directive once:\n%s", name, rest)
		}
		if text := fuzzText(io.Discard, r, ""); strings.Count(text, "Apply()") != n {
			t.Errorf("%s: want all steps without a report:\n%s", name, text)
		}
	}
}
