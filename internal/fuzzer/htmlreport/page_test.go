package htmlreport

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/fuzzer"
)

func TestPageShowsEverythingAsText(t *testing.T) {
	const evil = `<script>"'`
	events := []fuzzer.Event{
		{Step: 1, Text: "told " + evil, Prints: []string{"printed " + evil},
			Arrows: []fuzzer.Arrow{{From: "user1", To: "app", Label: "label " + evil, Kind: "call"}}},
		{Step: 2, Arrows: []fuzzer.Arrow{{From: "app", To: "user1", Kind: "reply"}, {From: "app", To: "app", Kind: "fault"}}},
	}
	var b strings.Builder
	err := Write(&b, &fuzzer.Result{Verdict: fuzzer.Violation, Summary: "summary " + evil, Notes: []string{"note " + evil},
		Violations: []*fuzzer.Failure{{Subject: "subject " + evil, Events: events, Again: "again " + evil}},
		Warnings:   []*fuzzer.Failure{{Reason: "reason " + evil, Lines: []string{"line " + evil}}},
		Timeline:   []fuzzer.Progress{{Seconds: 1, Edges: 5}, {Seconds: 2, Edges: 10}},
		Canisters: []fuzzer.CanisterResult{{Name: "app", Edges: 4, Statements: &fuzzer.StatementCoverage{Reached: 1, Total: 8, Percent: 12.5},
			Files:     []fuzzer.FileCoverage{{Name: "file " + evil, Lines: []fuzzer.Line{{Number: 7, Text: "source " + evil, Unreached: true}}}},
			Methods:   []fuzzer.NamedCounts{{Name: "method " + evil, Counts: fuzzer.Counts{Calls: 3}, Errors: []fuzzer.ErrorCount{{Text: "why " + evil, Calls: 3}}}},
			Functions: []fuzzer.FunctionCoverage{{Name: "mangled", Taken: 1, Edges: 4}}}, {Name: "other", Edges: 4,
			Functions: []fuzzer.FunctionCoverage{{Name: "function " + evil, Taken: 1, Edges: 4}}}}})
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
		`class="arrow fault self" style="margin-left: 50.00%`, `points="0,200 500.0,102.0 1000.0,4.0"`, ">never<", "1 / 4",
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
