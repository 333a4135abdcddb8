package page

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/fuzz"
)

func TestPageShowsEverythingAsText(t *testing.T) {
	const evil = `<script>"'`
	events := []fuzz.Event{
		{Step: 1, Text: "told " + evil, Prints: []string{"printed " + evil},
			Arrows: []fuzz.Arrow{{From: "user1", To: "app", Label: "label " + evil, Kind: "call"}}},
		{Step: 2, Arrows: []fuzz.Arrow{{From: "app", To: "user1", Kind: "reply"}, {From: "app", To: "app", Kind: "fault"}}},
	}
	var b strings.Builder
	err := Write(&b, &fuzz.Result{Verdict: fuzz.Violation, Summary: "summary " + evil, Notes: []string{"note " + evil},
		Violations: []*fuzz.Failure{{Subject: "subject " + evil, Events: events, Again: "again " + evil}},
		Warnings:   []*fuzz.Failure{{Reason: "reason " + evil, Lines: []string{"line " + evil}}},
		Timeline:   []fuzz.Progress{{Seconds: 1, Edges: 5}, {Seconds: 2, Edges: 10}},
		Canisters: []fuzz.CanisterResult{{Name: "app", Edges: 4,
			Methods:   []fuzz.NamedCounts{{Name: "method " + evil, Counts: fuzz.Counts{Calls: 3, Why: "why " + evil}}},
			Functions: []fuzz.FunctionCoverage{{Name: "function " + evil, Taken: 1, Edges: 4}}}}})
	if err != nil {
		t.Fatal(err)
	}
	html := b.String()
	if strings.Contains(html, "<script") || strings.Contains(html, "ZgotmplZ") {
		t.Errorf("the page has a script or a refused value:\n%s", html)
	}
	wants := []string{`class="arrow call right" style="margin-left: 25.00%; width: 50.00%"`, `class="arrow reply left"`,
		`class="arrow fault self" style="margin-left: 50.00%`, `points="0,200 500.0,102.0 1000.0,4.0"`, ">never<", "1 / 4"}
	for word := range strings.FieldsSeq("told printed label summary note subject again reason line method why function") {
		wants = append(wants, word+" &lt;script&gt;")
	}
	for _, want := range wants {
		if !strings.Contains(html, want) {
			t.Errorf("the page lacks %s", want)
		}
	}
}
