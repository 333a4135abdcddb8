package fsmcmd

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmbuild"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmcheck"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/internal/host/sandbox"
)

var judged = fsmcheck.Stats{Judged: 2, Entries: 5}

func TestVerdicts(t *testing.T) {
	lost := []*fsmcheck.Violation{{Headline: "Restore loses a"}}
	for want, o := range map[string]Outcome{
		"held: no check failed in 5 steps, but a, and b. kv.FSM ran natively, on 2 logs": {
			Result: fsmcheck.Result{Machine: "kv.FSM", Stats: judged, Caveats: []string{"a", "b"}}},
		"held: 1 property held in 5 steps": {
			Result: fsmcheck.Result{Stats: judged, Properties: []string{"InvariantA"}, Warnings: lost}},
		"undecided: no entry was judged": {},
		`undecided: a; b\nHELD`:          {Result: fsmcheck.Result{Stats: judged, Undecided: []string{"a", "b\nHELD"}}},
		"undecided: interrupted after 5 steps without a violation": {
			Result: fsmcheck.Result{Stats: judged}, Interrupted: true},
		"violation: Restore loses a": {
			Result: fsmcheck.Result{Violations: lost, Undecided: []string{"a"}}, Interrupted: true},
	} {
		r := o.Report()
		if got := string(r.Verdict) + ": " + r.Summary; !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestTheBuildQualifiesTheVerdict(t *testing.T) {
	o := Outcome{Stats: judged}
	o.addBuild(&fsmbuild.Built{Caveats: []string{"a was not compared"}, Warnings: []string{"b was left out"}})

	r := o.Report()
	if !strings.Contains(r.Summary, "but a was not compared, and the build gave 1 warning.") ||
		fmt.Sprint(r.Notes) != "[warning: b was left out]" {
		t.Errorf("got %q, %q", r.Summary, r.Notes)
	}
}

func TestAViolationHidesNoKindsWithKeepGoing(t *testing.T) {
	for _, keptGoing := range []bool{false, true} {
		o := Outcome{keptGoing: keptGoing, Violations: []*fsmcheck.Violation{{}},
			Kinds: []fsmcheck.Kind{{Name: "put", Applied: 2}, {Name: "drop"}}}
		notes := fmt.Sprint(o.Report().Notes)
		if strings.Contains(notes, "never succeeded: put") != keptGoing || strings.Contains(notes, "drop") != keptGoing {
			t.Errorf("with --keep-going=%t: %s", keptGoing, notes)
		}
	}
}

func TestEachReplayedFileGetsItsAnswer(t *testing.T) {
	var o Outcome
	replay := func(r fsmcheck.Result, names ...string) *runner.Result {
		var logs []fsmlog.Log
		for _, name := range names {
			logs = append(logs, fsmlog.Log{Name: name})
		}
		r.Stats = judged
		o.addReplay(logs, &r, false)
		return o.Report()
	}
	failing := func(name string) fsmcheck.Result {
		return fsmcheck.Result{Violations: []*fsmcheck.Violation{{Key: "same", Log: fsmlog.Log{Name: name}}}}
	}

	if r := replay(fsmcheck.Result{}, "a", "b"); !strings.Contains(r.Summary, "failed in 2 replayed sequences") {
		t.Errorf("got %q", r.Summary)
	}
	if r := replay(fsmcheck.Result{Undecided: []string{"it hung"}}, "c"); r.Summary != "c: it hung" {
		t.Errorf("got %q", r.Summary)
	}

	replay(failing(""), "d")
	r := replay(failing("f"), "e", "f")
	var got string
	for _, p := range r.Replays {
		got += fmt.Sprint(p.File, " ", p.Failed, ", ")
	}
	for _, v := range r.Violations {
		got += v.File
	}
	if got != "a false, b false, d true, f true, df" {
		t.Errorf("got %q", got)
	}
}

func TestALongStoryKeepsItsSnapshot(t *testing.T) {
	v := &fsmcheck.Violation{Differences: []string{"a differs"}}
	for n := 1; n <= 100; n++ {
		v.Steps = append(v.Steps, session.Step{Number: n, Text: "Apply"})
		if n == 50 {
			v.Steps = append(v.Steps, session.Step{Text: "Snapshot()"})
		}
	}

	got := strings.Join(strings.Fields(storyOf(v).Text()), " ")
	if !strings.Contains(got, "20 Apply … 30 more steps Snapshot() … 30 more steps 81 Apply") ||
		!strings.HasSuffix(got, "100 Apply a differs") {
		t.Errorf("got %s", got)
	}
}

func TestErrorsSayWhatToDo(t *testing.T) {
	interrupted, cancel := context.WithCancel(t.Context())
	cancel()

	for want, err := range map[string]error{
		"package fsmtest":     commandError(t.Context(), fmt.Errorf("%w (Landlock)", sandbox.ErrUnavailable), ""),
		"listener is free":    commandError(t.Context(), errors.Join(sandbox.ErrUnavailable, syscall.EBUSY), ""),
		"failed\nSee the log": commandError(t.Context(), errors.New("lockstepFSM failed"), "See the log"),
		"there is no verdict": commandError(interrupted, errors.New("signal: killed"), ""),
	} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
