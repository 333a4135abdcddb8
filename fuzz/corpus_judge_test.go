package fuzz

import (
	"context"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

// corpusOf returns a folder with a file for each text of steps.
func corpusOf(t *testing.T, texts ...string) string {
	dir := t.TempDir()
	for i, text := range texts {
		succeeds(t, os.WriteFile(filepath.Join(dir, strconv.Itoa(i)+".txt"), []byte("lockstep-fuzz 3\n"+text), 0o600))
	}
	return dir
}

func TestACorpusIsJudgedAsInAReplay(t *testing.T) {
	const filler, notRun = "user1 calls app.pong times 30", "1 of 2 files of the corpus could not be run"
	app := watModule(t, "app", pong, increment, xIsZero, caller("1", "", "", "(call $inc)"),
		`(func (export "canister_update boom") unreachable)`)
	onlyPong := []workload.Call{{Canister: "app", Method: "pong", Weight: 1}}

	for _, tc := range []struct {
		name, file string
		want       verdict.Verdict
		text       string
	}{
		{"beyond the steps", filler + "\nuser1 calls app.inc", verdict.Violation, "is false after 1 step"},
		{"option fail-on", "option fail-on traps\nuser1 calls app.boom", verdict.Violation, "app.boom traps"},
		{"option self-calls", "option self-calls\n1 user1 calls app.ping\nreject app.pong of 1",
			verdict.Violation, "false"},
		{"all have run", "user1 calls app.pong", verdict.Held, "held"},
		{"unknown method", "user1 calls app.gone", verdict.Undecided, notRun},
		{"no step applies", "timer app", verdict.Undecided, notRun},
		{"no twins", "option fail-on snapshots\n" + filler, verdict.Undecided, notRun},
	} {
		t.Run(tc.name, func(t *testing.T) {
			cfg := testConfig{Steps: 20, Jobs: 2, Calls: onlyPong, Corpus: corpusOf(t, filler, tc.file)}
			r := searched(t, cfg, app)
			r.RequireCorpus()
			wantVerdict(t, r, tc.want, tc.text)
		})
	}

	t.Run("a generated file whose steps are switched off", func(t *testing.T) {
		text := "lockstep-fuzz 1\n1 timer app\n"
		corpus := testfiles.Write(t, map[string]string{sequence.GeneratedName([]byte(text)): text})
		r := searched(t, testConfig{Steps: 20, Calls: onlyPong, Corpus: corpus}, app)
		r.RequireCorpus()
		wantVerdict(t, r, verdict.Held, "did not finish 1 of 1 files")
	})

	t.Run("no time left", func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		target := newTestTarget(t, testConfig{Calls: onlyPong, Corpus: corpusOf(t, filler)}, app)
		r, err := target.Search(ctx, Listener{})
		succeeds(t, err)
		if want := (runner.CorpusFiles{Total: 1, NotReached: 1}); r.CorpusFiles != want || r.OwnNotReached != 1 {
			t.Errorf("got %+v, want %+v", r.CorpusFiles, want)
		}
	})
}

func TestOnlyGeneratedFilesHaveAWorkLimit(t *testing.T) {
	for _, c := range []struct {
		generated          bool
		calls              int
		steps, spent, want uint64
	}{
		{calls: 1000, steps: 1, spent: 2 * minCorpusWork, want: math.MaxUint64},
		{generated: true, calls: longFile, want: math.MaxUint64},
		{generated: true, calls: longFile + 1, want: generatedFileWork},
		{generated: true, calls: 1, steps: 1, spent: minCorpusWork - 5, want: 5},
		{generated: true, calls: 1, steps: 1, spent: minCorpusWork + 5, want: 0},
		{generated: true, calls: 1, steps: 1e6, want: 1e6 * corpusWorkPerStep},
	} {
		f := corpusFile{generated: c.generated, saved: &sequence.Sequence{Steps: []sequence.Step{{Times: c.calls}}}}
		if got := f.workLimit(c.steps, c.spent); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}
