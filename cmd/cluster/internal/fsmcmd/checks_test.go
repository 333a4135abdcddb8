package fsmcmd

import (
	"reflect"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmcheck"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/logfile"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

func TestSavedFindingSetsOnlyTheOptionsThatItNeeds(t *testing.T) {
	for _, c := range []struct {
		found fsmcheck.Violation
		want  fsmcheck.Options
	}{
		{found: fsmcheck.Violation{Problem: fsmlog.Crashes}},
		{found: fsmcheck.Violation{Problem: fsmlog.DiskErrors}},
		{found: fsmcheck.Violation{Problem: fsmlog.Races}, want: fsmcheck.Options{Race: true, RepeatsRace: true}},
		{found: fsmcheck.Violation{Problem: fsmlog.Races, NeedsFailOn: true},
			want: fsmcheck.Options{Race: true, RepeatsRace: true, FailOnRaces: true}},
		{found: fsmcheck.Violation{Problem: fsmlog.Traps, NeedsFailOn: true},
			want: fsmcheck.Options{FailOnPanics: true}},
	} {
		f, err := logfile.Parse("f", new(Outcome).failure(&c.found).Text)
		if err != nil {
			t.Fatal(err)
		}
		if got := replayOptions(fsmcheck.Options{}, f); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%+v: got %+v", c.found, got)
		}
	}
}

func TestRequestedCheckThatJudgedNothingIsNoPass(t *testing.T) {
	for _, asked := range []fsmcheck.Options{{Race: true}, {FailOnDiskErrors: true}} {
		for count, want := range []verdict.Verdict{verdict.Undecided, verdict.Held} {
			o := Outcome{Stats: fsmcheck.Stats{Entries: 1, Raced: count, FailedWrites: count}}
			o.requireChecks(asked)
			if r := o.Report(); r.Verdict != want {
				t.Errorf("%+v, %d: got %s: %s", asked, count, r.Verdict, r.Summary)
			}
		}
	}

	for obstacle, want := range map[string]string{"": noRacedLog, "the native build failed": "build failed"} {
		r := &runner.Result{Verdict: verdict.Held}
		m := newMerger(r, Outcome{Stats: judged})
		m.obstacle = obstacle
		m.addSearch(false)
		m.requireRace()
		if r.Verdict != verdict.Undecided || !strings.Contains(r.Summary, want) {
			t.Errorf("got %s: %s", r.Verdict, r.Summary)
		}
	}
}

func TestDirectiveOfAFaultIsStaleOnlyAfterOne(t *testing.T) {
	for check, stats := range map[accept.Check]fsmcheck.Stats{
		accept.Crash:     {Kills: 1},
		accept.DiskError: {FailedWrites: 1},
	} {
		o := Outcome{accepted: accept.NewSet([]accept.Directive{{Check: check, Subject: "a"}})}
		if got := o.Report().CountAccepted(true); got != "" {
			t.Errorf("without a %s: %q", check, got)
		}

		o.Stats = stats
		if got := o.Report().CountAccepted(true); !strings.Contains(got, "nothing matches") {
			t.Errorf("with a %s: %q", check, got)
		}
	}
}
