package fsmcmd

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmbuild"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmcheck"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

func newMerger(result *runner.Result, o Outcome) *merger {
	o.Name = "kv"
	app := &runner.App{Canister: &runner.Canister{Name: "kv"}, FSM: &metadata.FSM{}}
	return &merger{app: app, result: result, outcome: &o}
}

func TestNativeRunOnlyAdds(t *testing.T) {
	names := func(check accept.Check, subject string) []accept.Finding {
		return []accept.Finding{{Check: check, Subject: subject}}
	}
	clock := []*fsmcheck.Violation{{Headline: "Apply reads the clock", Key: "clock",
		Findings: names(accept.Clock, "a.b")}}
	panicAt := func(check accept.Check, stack string) []*fsmcheck.Violation {
		return []*fsmcheck.Violation{{Headline: "Apply panics", Problem: fsmlog.Traps,
			Key: "failure: Apply at " + stack, Frames: strings.Split(stack, ", "), Findings: names(check, "Apply")}}
	}
	panics := panicAt(accept.Panic, "kv/a.go:7, kv/a.go:3")
	clockOfModule := []*runner.Failure{{Canister: "kv", Confirmed: true, Findings: names(accept.Clock, "a")}}
	panicOfModule := func() []*runner.Failure {
		return []*runner.Failure{{Canister: "kv", Problem: sequence.ProblemTrap, Cause: "a.go:7",
			Findings: names(accept.Panic, "Apply")}}
	}

	for _, c := range []struct {
		name     string
		module   runner.Result
		native   Outcome
		obstacle string
		// want has the numbers of violations and warnings, and the verdict. text is in the summary.
		want, text string
	}{
		{name: "both hold", module: runner.Result{Verdict: verdict.Held},
			native: Outcome{Result: fsmcheck.Result{Caveats: []string{"local by a directive: a", "no large state"},
				MinorCaveats: []string{"local by a directive: a"}}},
			want: "0 0 held", text: ". kv also ran natively, on 2 logs, but no large state"},
		{name: "no build", module: runner.Result{Verdict: verdict.Held}, obstacle: "the native build failed",
			want: "0 0 held", text: "large states were not tried (the native build failed)"},
		{name: "undecided judge", module: runner.Result{Verdict: verdict.Held},
			native: Outcome{Result: fsmcheck.Result{Undecided: []string{"most logs were lost: Apply hangs"}}},
			want:   "0 0 held", text: "were not tried (most logs were lost)"},
		{name: "interrupt", module: runner.Result{Verdict: verdict.Held}, native: Outcome{Interrupted: true},
			obstacle: "interrupted", want: "0 0 undecided", text: "interrupted after"},
		{name: "violation over undecided", module: runner.Result{Verdict: verdict.Undecided},
			native: Outcome{Result: fsmcheck.Result{Violations: clock}},
			want:   "1 0 violation", text: "Apply reads the clock"},
		{name: "known violation", module: runner.Result{Verdict: verdict.Violation, Violations: clockOfModule},
			native: Outcome{Result: fsmcheck.Result{Violations: clock}}, want: "1 0 violation"},
		{name: "violation with the name of a warning", module: runner.Result{Verdict: verdict.Held,
			Warnings: []*runner.Failure{{Canister: "kv", Findings: names(accept.Clock, "a")}}},
			native: Outcome{Result: fsmcheck.Result{Violations: clock}}, want: "1 0 violation", text: "reads the clock"},
		{name: "known panic", module: runner.Result{Verdict: verdict.Held, Warnings: panicOfModule()},
			native: Outcome{Result: fsmcheck.Result{Warnings: panics}}, want: "0 1 held"},
		{name: "second panic in a function", module: runner.Result{Verdict: verdict.Held, Warnings: panicOfModule()},
			native: Outcome{Result: fsmcheck.Result{Warnings: panicAt(accept.Panic, "kv/a.go:9")}}, want: "0 2 held"},
		{name: "overtaken entry", module: runner.Result{Verdict: verdict.Held, Warnings: panicOfModule()},
			native: Outcome{Result: fsmcheck.Result{Violations: panicAt(accept.Overtaken, "")}}, want: "1 0 violation"},
		{name: "panic as a violation", module: runner.Result{Verdict: verdict.Held, Warnings: panicOfModule()},
			native: Outcome{Result: fsmcheck.Result{Violations: panics}}, want: "1 0 violation", text: "Apply panics"},
	} {
		c.native.Stats = judged
		r := &c.module
		m := newMerger(r, c.native)
		m.obstacle = c.obstacle
		m.addSearch(true)
		r.Arrange()

		got := fmt.Sprint(len(r.Violations), len(r.Warnings), " ", r.Verdict)
		if got != c.want || !strings.Contains(r.Headline().String(), c.text) {
			t.Errorf("%s: got %s: %s, want %s: %s", c.name, got, r.Headline(), c.want, c.text)
		}
	}
}

func TestLogThatWasNotReplayedIsNoPass(t *testing.T) {
	for _, before := range []*runner.Result{nil, {Verdict: verdict.Held}} {
		m := newMerger(before, Outcome{})
		m.fileCount = 1
		m.obstacle = "the native build failed"
		m.cause = errors.New("undefined: raft.FSM")

		r := m.addReplay()
		if r.Verdict != verdict.Undecided || !strings.Contains(r.Summary, "1 log of kv could not be replayed") ||
			!strings.Contains(fmt.Sprint(r.Notes), "undefined: raft.FSM") {
			t.Errorf("got %s: %s, %q", r.Verdict, r.Summary, r.Notes)
		}
	}
}

func TestShardsNoticeHasTheCaveats(t *testing.T) {
	r := &runner.Result{Verdict: verdict.Held}
	newMerger(r, Outcome{Stats: judged, Caveats: []string{"no large state"}}).addSearch(false)
	if got := r.NativeRunNotice(); got != "kv also ran natively, but no large state" {
		t.Errorf("got %q", got)
	}
}

func TestVerdictHasWhatTheNativeBuildLeftOut(t *testing.T) {
	o := Outcome{Stats: judged}
	o.addBuild(&fsmbuild.Built{Warnings: []string{"no getters"}, Caveats: []string{"no variables"}})
	r := &runner.Result{Verdict: verdict.Held}
	newMerger(r, o).addSearch(false)

	if !strings.Contains(r.Summary, "but no variables, and the build gave 1 warning") ||
		!strings.Contains(fmt.Sprint(r.Notes), "the native run of kv: no getters") {
		t.Errorf("got %q, %q", r.Summary, r.Notes)
	}
}

func TestTheJudgesNotesAccompanyEveryVerdict(t *testing.T) {
	for _, result := range []fsmcheck.Result{{}, {Undecided: []string{"a"}}, {Violations: []*fsmcheck.Violation{{}}}} {
		result.Stats = judged
		result.Notes = []string{"Apply is slow"}
		var o Outcome
		o.add(&result)

		ofModule := &runner.Result{Verdict: verdict.Held}
		newMerger(ofModule, o).addSearch(false)
		for _, r := range []*runner.Result{o.Report(), ofModule} {
			if strings.Count(fmt.Sprint(r.Notes), "Apply is slow") != 1 {
				t.Errorf("%s has the notes %q", r.Verdict, r.Notes)
			}
		}
	}
}

func TestNativeRunAddsEveryDifferenceInMemory(t *testing.T) {
	in := func(subject string, shapes accept.Shapes) *fsmcheck.Violation {
		v := &fsmcheck.Violation{Key: subject,
			Findings: []accept.Finding{{Check: accept.Restore, Subject: subject, Shapes: shapes}}}
		if shapes != 0 {
			v.Field = &fsmcheck.Field{Name: subject}
		}
		return v
	}
	var o Outcome
	o.add(&fsmcheck.Result{Violations: []*fsmcheck.Violation{in("T.a", accept.Lost), in("replies", 0), in("rows", 0)}})
	o.add(&fsmcheck.Result{Violations: []*fsmcheck.Violation{in("T.a", accept.Kept), in("T.b", accept.Lost)}})
	r := &runner.Result{Verdict: verdict.Held}
	newMerger(r, o).addSearch(false)

	var got []accept.Finding
	for _, v := range r.Violations {
		got = accept.Union(got, v.Findings...)
	}
	if want := "[Restore: lost,kept T.a Restore: replies Restore: lost T.b]"; fmt.Sprint(got) != want {
		t.Errorf("got %v, want %s", got, want)
	}
}
