package fsmcmd

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/logfile"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

// newNativeRun returns a judge that builds nothing, for machines with one directive each.
func newNativeRun(names ...string) *NativeRun {
	s := &NativeRun{Target: &runner.Target{}, NoUnitTests: true}
	for _, name := range names {
		canister := &runner.Canister{Name: name}
		s.Target.Apps = append(s.Target.Apps, &runner.App{Canister: canister,
			FSM: &metadata.FSM{}, Accepted: accept.NewSet(make([]accept.Directive, 1))})
	}
	return s
}

func TestReplayOfLogsCountsTheDirectivesOfAllMachines(t *testing.T) {
	s := newNativeRun("a", "b")
	s.isReplay = true
	s.files = map[string][]*logfile.File{"a": {{}}, "b": {{}}}
	if got := s.Add(nil, nil).CountAccepted(false); !strings.Contains(got, "0 of 2 directives") {
		t.Errorf("got %q", got)
	}
}

func TestBrokenLogInACorpusIsReportedWithItsLine(t *testing.T) {
	dir := testfiles.Write(t, map[string]string{"log.txt": sequence.LogFormatName + " 1\nnonsense\n"})
	s := newNativeRun("kv")
	if taken := s.TakeCorpus(dir); len(taken) != 1 {
		t.Fatalf("took %q", taken)
	}

	r := s.Add(nil, &runner.Result{Verdict: verdict.Held})
	if !strings.Contains(r.Summary, "1 of 1 files of the corpus could not be run") ||
		!strings.Contains(strings.Join(r.Notes, "\n"), "log.txt:2") {
		t.Errorf("got %q, %q", r.Summary, r.Notes)
	}
}

func TestCorpusLeavesOutSavedRacesWithoutCgo(t *testing.T) {
	t.Setenv("CGO_ENABLED", "0")
	dir := testfiles.Write(t, map[string]string{"plain.txt": sequence.LogFormatName + " 1\ncommand\n",
		"race.txt": sequence.LogFormatName + " 3\nproblem races\ncommand\n"})

	s := newNativeRun("kv")
	s.TakeCorpus(dir)
	if len(s.files["kv"]) != 1 || len(s.skipped) != 1 || !strings.Contains(s.skipped[0].Error(), "race detector") {
		t.Errorf("kept %v, skipped %v", s.files, s.skipped)
	}

	r := &run{Search: &Search{Corpus: dir}}
	if files, err := r.readFiles(); len(files) != 1 || r.outcome.CorpusFiles.NotRunnable != 1 {
		t.Errorf("got %v, %v", files, err)
	}
}

func TestAModuleLeavesOutTheGeneratedLogsOfACorpus(t *testing.T) {
	dir := testfiles.Write(t, map[string]string{"log.txt": sequence.LogFormatName + " 2\ncommand generated\n"})
	s := newNativeRun("kv")
	if taken := s.TakeCorpus(dir); len(taken) != 1 || len(s.files["kv"])+len(s.skipped) > 0 {
		t.Errorf("took %q, kept %v, skipped %v", taken, s.files, s.skipped)
	}
}
