package fsmcmd

import (
	"errors"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmcheck"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/logfile"
	"github.com/lockstep-raft/lockstep/fuzz/application"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

func TestUpgradeHasItsOwnVerdict(t *testing.T) {
	lost := fsmcheck.Result{Violations: []*fsmcheck.Violation{
		{Problem: fsmlog.Upgrades, Key: "lost", Headline: "values are lost", Generated: []int{1}}}}
	clock := fsmcheck.Result{Violations: []*fsmcheck.Violation{{Key: "clock", Headline: "Apply reads the clock"}}}
	open := fsmcheck.Result{Undecided: []string{"no entry succeeded"}}
	warnings := []*fsmcheck.Violation{{Key: "a", Headline: "a"}, {Key: "b", Headline: "b"}, {Key: "c", Headline: "c"},
		{Key: "d", Headline: "a panic", IsCrash: true}}

	for _, c := range []struct {
		name            string
		upgrade, others fsmcheck.Result
		want            verdict.Verdict
		summary, note   string
	}{
		{name: "both hold", upgrade: fsmcheck.Result{Notes: []string{"old nodes refuse \x1b"}}, want: verdict.Held,
			summary: ". The upgrade of kv from ./old held with old snapshots", note: `note: old nodes refuse \x1b`},
		{name: "caveat", upgrade: fsmcheck.Result{Caveats: []string{"no tests"}}, want: verdict.Held,
			summary: "steps, but no tests"},
		{name: "warnings", upgrade: fsmcheck.Result{Warnings: warnings}, want: verdict.Held,
			summary: "but it has 4 warnings (a panic; a; b; and 1 more)"},
		{name: "undecided with a warning", upgrade: fsmcheck.Result{Undecided: open.Undecided, Warnings: warnings[3:]},
			want: verdict.Undecided, summary: "; it also has 1 warning (a panic)"},
		{name: "undecided", upgrade: open, want: verdict.Undecided, summary: "./old is undecided: no entry succeeded",
			note: "apart from the upgrade, no check failed"},
		{name: "others undecided", others: open, want: verdict.Undecided, note: "from ./old held"},
		{name: "other violation", others: clock, want: verdict.Violation, summary: "clock", note: "from ./old held"},
		{name: "undecided and other violation", upgrade: open, others: clock, want: verdict.Violation,
			note: "./old is undecided"},
		{name: "violation", upgrade: lost, others: fsmcheck.Result{Caveats: []string{"no kills"}},
			want:    verdict.Violation,
			summary: "values are lost", note: "apart from the upgrade, no check failed in 5 steps, but no kills"},
		{name: "both fail", upgrade: lost, others: clock, want: verdict.Violation, summary: "values are lost"},
	} {
		c.upgrade.Stats = judged
		c.others.Stats = judged
		u := newUpgradeRun("kv", &Upgrade{From: &application.OldVersion{Given: "./old"}}, fsmcheck.Options{})
		u.outcome.add(&c.upgrade)
		u.isJudged = true

		r := (&Outcome{Name: "kv", Result: c.others}).Report()
		addUpgrades(r, false, u)
		r.Arrange()
		notes := strings.Join(r.Notes, "\n")
		if r.Verdict != c.want || !strings.Contains(r.Summary, c.summary) || !strings.Contains(notes, c.note) {
			t.Errorf("%s: got %s: %s\n%s", c.name, r.Verdict, r.Summary, notes)
		}
	}
}

func TestUpgradeThatCannotRunNatively(t *testing.T) {
	rollback := sequence.Set[sequence.Problem]{ProblemRollback}
	for _, c := range []struct {
		name          string
		old           application.OldVersion
		failOn        sequence.Set[sequence.Problem]
		isCopyRefused bool
		want          verdict.Verdict
		why           string
	}{
		{name: "new file", old: application.OldVersion{Path: "."}, want: verdict.Held, why: noSource},
		{name: "file", old: application.OldVersion{Path: "old.wasm"}, want: verdict.Held, why: noSource},
		{name: "rollback", old: application.OldVersion{Path: "."}, failOn: rollback, want: verdict.Undecided},
		{name: "differences", old: application.OldVersion{Path: "."}, want: verdict.Undecided,
			failOn: []sequence.Problem{ProblemUpgradeDifferences}, why: "--fail-on upgrade-differences judged nothing"},
		{name: "no copy either", old: application.OldVersion{Path: "."}, isCopyRefused: true, want: verdict.Undecided},
		{name: "no module either", old: application.OldVersion{Path: ".", Unbuilt: errors.New("cgo")},
			want: verdict.Undecided},
	} {
		s := newNativeRun("kv")
		if err := s.SetUpgrades(application.OldVersions{"kv": &c.old}, c.failOn); err != nil {
			t.Fatal(err)
		}
		s.upgrades["kv"].isCopyRefused = c.isCopyRefused

		r := s.Add(nil, &runner.Result{Verdict: verdict.Held})
		_, rest, says := strings.Cut(strings.ToLower(r.Summary), "no old snapshot was tried")
		if r.Verdict != c.want || !says || !strings.Contains(rest, c.why) || r.FSMUpgrades[0].Obstacle == "" {
			t.Errorf("%s: got %s: %s", c.name, r.Verdict, r.Summary)
		}
	}

	if err := newNativeRun("kv").SetUpgrades(application.OldVersions{"other": {}}, rollback); err == nil {
		t.Error("--fail-on rollback is accepted without the old version of a machine")
	}
}

func TestUndecidedUpgradeOfAModule(t *testing.T) {
	for want, others := range map[verdict.Verdict]fsmcheck.Result{
		verdict.Undecided: {Stats: judged},
		verdict.NotTried:  {Undecided: []string{"Apply hangs"}, Stats: fsmcheck.Stats{Lost: 3}},
	} {
		s := newNativeRun("kv")
		if err := s.SetUpgrades(application.OldVersions{"kv": {Path: "."}}, nil); err != nil {
			t.Fatal(err)
		}
		u := s.upgrades["kv"]
		u.isJudged = true
		u.outcome.Undecided = []string{"no entry succeeded"}

		s.NoUnitTests = false
		s.finishUpgrade(newMerger(nil, Outcome{Result: others}))
		if got := u.verdict(); got.Verdict != want {
			t.Errorf("got %+v, want %s", got, want)
		}

		s.NoUnitTests = true
		s.finishUpgrade(newMerger(nil, Outcome{Result: others}))
		if got := u.verdict(); got.Verdict != verdict.NotTried {
			t.Errorf("with --no-unit-tests: got %+v", got)
		}
	}
}

func TestSavedDifferenceNeedsNoFlag(t *testing.T) {
	f := new(Outcome).failure(&fsmcheck.Violation{Problem: fsmlog.Upgrades, IsUpgradeDifference: true,
		Log: fsmlog.Log{Entries: []fsmlog.Entry{{Index: 1, Term: 1, Data: []byte("a"), IsGenerated: true}}}})
	saved, err := logfile.ReadFile(testfiles.Write(t, map[string]string{"log.txt": string(f.Text)}) + "/log.txt")
	if err != nil || saved.FailOn != fsmlog.UpgradeDifferences || !saved.HasGenerated() || !f.IsUpgradeDifference {
		t.Errorf("got %v for:\n%s", err, f.Text)
	}
}

func TestDirectiveOfAnUpgradeIsStaleOnlyAfterOne(t *testing.T) {
	set := accept.NewSet([]accept.Directive{{Check: accept.Upgrade, Subject: "values"}})
	r := &runner.Result{Accepted: []*accept.Set{set}}
	if got := r.CountAccepted(true); got != "" {
		t.Errorf("without an upgrade: %q", got)
	}

	r.FSMUpgrades = []runner.FSMUpgrade{{Verdict: verdict.Held}}
	if got := r.CountAccepted(true); !strings.Contains(got, "nothing matches") {
		t.Errorf("with an upgrade: %q", got)
	}
}

func TestCorpusSkipsAnUpgradeWithoutTheOldVersion(t *testing.T) {
	dir := testfiles.Write(t, map[string]string{"log.txt": "lockstep-log 1\nproblem rollback\ncommand\n"})

	s := newNativeRun("kv")
	s.TakeCorpus(dir)
	native := &run{Search: &Search{Corpus: dir}}
	if files, err := native.readFiles(); files != nil || err != nil {
		t.Errorf("read %v, %v", files, err)
	}

	for _, r := range []*runner.Result{s.Add(nil, &runner.Result{Verdict: verdict.Held}), native.outcome.Report()} {
		if r.CorpusFiles.NotRunnable != 1 || !strings.Contains(strings.Join(r.Notes, "\n"), needsOldVersion) {
			t.Errorf("got %+v, %q", r.CorpusFiles, r.Notes)
		}
	}
}

func TestUpgradeGetsTheSearchsFurtherEntries(t *testing.T) {
	tests := []fsmlog.Log{{Name: "test", Entries: []fsmlog.Entry{{Data: []byte("a")}}}}
	searched := []fsmlog.Log{tests[0], {Name: "call", Entries: []fsmlog.Entry{{Data: []byte("b")}}},
		{Name: "generated", Entries: []fsmlog.Entry{{Data: []byte("c"), IsGenerated: true}}}}

	for canGenerate, want := range map[bool]string{true: "test call ", false: "test call generated "} {
		got := ""
		for _, log := range appendSearchLogs(tests, searched, canGenerate) {
			got += log.Name + " "
		}
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestUndecidedUpgradeSaysHowToCreateTheOldMachine(t *testing.T) {
	for want, result := range map[bool]fsmcheck.Result{
		true:  {Undecided: []string{"no entry succeeded"}},
		false: {Stats: judged},
	} {
		u := newUpgradeRun("kv", &Upgrade{From: &application.OldVersion{Given: "./old"}}, fsmcheck.Options{})
		u.creationAdvice = "Put a lockstepFSM into ./old"
		u.outcome.add(&result)
		u.isJudged = true
		if got := u.verdict().Clauses.String(); strings.HasSuffix(got, u.creationAdvice) != want {
			t.Errorf("got %q, want advice: %t", got, want)
		}
	}
}
