package fuzzcmd

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
)

func TestPageShowsEverythingAsText(t *testing.T) {
	const evil = `<script>"'`
	events := []runner.Event{
		{Step: 1, Text: "told " + evil, Prints: []string{"printed " + evil},
			Arrows: []runner.Arrow{{From: "user1", To: "app", Label: "label " + evil, Kind: "call"}}},
		{Step: 2, Arrows: []runner.Arrow{{From: "app", To: "user1", Kind: "reply"},
			{From: "app", To: "app", Kind: "fault"}}},
	}
	var b strings.Builder
	err := writePage(&b, &runner.Result{Verdict: verdict.Violation, Clauses: runner.Say("summary %s", evil),
		Notes:      []string{"note " + evil},
		Violations: []*runner.Failure{{Subject: "subject " + evil, Events: events, Again: "again " + evil}},
		Warnings:   []*runner.Failure{{Reason: "reason " + evil, Lines: []string{"line " + evil}}},
		Timeline:   []runner.Progress{{Seconds: 1, Edges: 5}, {Seconds: 2, Edges: 10}},
		Canisters: []runner.CanisterResult{{Name: "app", Edges: 4,
			Statements: &runner.StatementCoverage{Reached: 1, Total: 8, Percent: 12.5},
			Files: []runner.FileCoverage{{Name: "file " + evil,
				Lines: []runner.Line{{Number: 7, Text: "source " + evil, Unreached: true}}}},
			Methods: []runner.NamedCounts{{Name: "method " + evil, Calls: 3,
				Errors: []runner.ErrorCount{{Text: "why " + evil, Calls: 3}}}},
			Functions: []runner.FunctionCoverage{{Name: "mangled", Taken: 1, Edges: 4}}}, {Name: "other", Edges: 4,
			Functions: []runner.FunctionCoverage{{Name: "function " + evil, Taken: 1, Edges: 4}}}}})
	if err != nil {
		t.Fatal(err)
	}
	html := b.String()
	if strings.Contains(html, "<script") || strings.Contains(html, "ZgotmplZ") {
		t.Errorf("the page has a script or a refused value:\n%s", html)
	}
	if strings.Contains(html, "mangled") {
		t.Error("the page lists the functions of a canister whose source it shows")
	}
	wants := []string{`class="arrow call right" style="margin-left: 25.00%; width: 50.00%"`, `class="arrow reply left"`,
		`class="arrow fault self" style="margin-left: 50.00%`, `points="0,200 500.0,102.0 1000.0,4.0"`, ">never<",
		"1 / 4",
		"12.5% of statements reached (1 of 8)", `class="unreached" data-line="7">source`,
		`<table class="methods">`, ".methods tr > :last-child { padding-left:"}
	for word := range strings.FieldsSeq("told printed label summary note subject again reason line method why function file source") {
		wants = append(wants, word+" &lt;script&gt;")
	}
	for _, want := range wants {
		if !strings.Contains(html, want) {
			t.Errorf("the page lacks %s", want)
		}
	}
}

func TestPageNamesEachViolationOnce(t *testing.T) {
	first := &runner.Failure{Subject: "Apply", Reason: "depends on the clock"}
	second := &runner.Failure{Subject: "Restore", Reason: "loses keys"}
	for _, summary := range []string{first.Sentence(), first.Sentence() + ", but only once", "interrupted"} {
		var page strings.Builder
		r := &runner.Result{Violations: []*runner.Failure{first, second}}
		r.Conclude(verdict.Violation, runner.Say("%s", summary))
		if err := writePage(&page, r); err != nil {
			t.Fatal(err)
		}
		for _, f := range r.Violations {
			if n := strings.Count(page.String(), f.Sentence()); n != 1 {
				t.Errorf("with the summary %q, the page has %q %d times", summary, f.Sentence(), n)
			}
		}
	}
}
