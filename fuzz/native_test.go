package fuzz

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/internal/dev/facility"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testcache"
	"github.com/lockstep-raft/lockstep/internal/host/sandbox"
)

const vouchersDir = "testdata/vouchers"

func TestNativePhase(t *testing.T) {
	longtest.Require(t, "compiles a Go module and its tests")
	_, err := sandbox.Run(t.Context(), sandbox.Command{Path: "/bin/true", Dir: t.TempDir()})
	facility.Require(t, err, facility.Sandbox)

	built, err := gobuild.Build(t.Context(), vouchersDir,
		gobuild.Options{Cache: testcache.Builds(), Twins: true, NoJSON: true})
	if err != nil {
		t.Fatal(err)
	}
	m, err := workload.ParseModule("app", built.Wasm)
	if err != nil {
		t.Fatal(err)
	}

	v := vouchers{m}
	t.Run("a find is judged in the module", v.testFind)
	t.Run("a panic is a violation on request", v.testPanic)
	t.Run("a property that fails only natively is undecided", v.testNativeOnly)
	t.Run("proposals reach the twins", v.testTwins)
	t.Run("the ordinary search is unchanged", v.testCorrect)
	t.Run("a test's own calls do not count", v.testVerbatim)
}

// vouchers is the module of vouchersDir.
type vouchers struct{ workload.Module }

func (v vouchers) target(t *testing.T, bug string, failOn ...sequence.Problem) testTarget {
	v.Arg, _ = candid.Encode(fmt.Sprintf("(%q)", bug), nil) // the installation fails without it
	v.Updates = slices.DeleteFunc(slices.Clone(v.Updates), metadata.IsForTwins)
	target := newTestTarget(t, testConfig{Steps: 300, FailOn: failOn}, runner.Canister{Module: v.Module})
	target.options.Packages = map[string]string{"app": vouchersDir}
	return target
}

func resultOf(t *testing.T, target testTarget) *runner.Result {
	t.Helper()
	r, err := target.Search(t.Context(), Listener{})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func (v vouchers) testFind(t *testing.T) {
	// The workers would not end by themselves, so this needs a turn among their steps.
	target := v.target(t, "spend")
	target.options.Steps, target.options.Duration, target.options.Jobs = 0, 5*time.Minute, 2

	r := resultOf(t, target)
	wantVerdict(t, r, verdict.Violation, "invariant_count is false after 3 steps")
	wantNote(t, r, "a seed may not repeat")
	if text := string(r.Violations[0].Text); strings.Count(text, "from 1 at 0.Ok") != 2 {
		t.Errorf("the saved sequence lacks references:\n%s", text)
	}
}

func (v vouchers) testPanic(t *testing.T) {
	wantVerdict(t, resultOf(t, v.target(t, "panic", sequence.ProblemTrap)), verdict.Violation, "frozen")
}

func (v vouchers) testNativeOnly(t *testing.T) {
	r := resultOf(t, v.target(t, "native"))
	wantVerdict(t, r, verdict.Undecided, "app.invariant_count failed in the native search only")
	wantVerdict(t, r, verdict.Undecided, "//lockstep:accept native only: InvariantCount //")
	wantNote(t, r, "New gets other arguments in TestVouchers")
	if len(r.Warnings) != 1 || r.Warnings[0].Problem != sequence.ProblemNativeOnly || r.Warnings[0].Steps != 3 {
		t.Errorf("the warnings are %+v", r.Warnings)
	}
}

func (v vouchers) testTwins(t *testing.T) {
	// The sequences begin on an old release that lacks their first call.
	target := v.target(t, "restore", sequence.ProblemSnapshots)
	k := &target.Config.Canisters[0]
	old, err := workload.ParseModule("app", bytes.ReplaceAll(v.Wasm, []byte("update_issue"), []byte("update_other")))
	if err == nil {
		old.Arg, old.Updates = k.Arg, slices.DeleteFunc(old.Updates, metadata.IsForTwins)
		k.Old = &old
		target.Target, err = runner.NewTarget(target.Config)
	}
	if err != nil {
		t.Fatal(err)
	}

	r := resultOf(t, target)
	wantVerdict(t, r, verdict.Violation, "Restore")
}

func (v vouchers) testCorrect(t *testing.T) {
	with, without := v.target(t, ""), v.target(t, "")
	with.options.Corpus, without.options.Corpus, without.options.Packages = t.TempDir(), t.TempDir(), nil
	wantVerdict(t, resultOf(t, without), verdict.Undecided, "no update succeeded in 300 steps")

	r := resultOf(t, with)
	wantVerdict(t, r, verdict.Held, "held in 300 steps")
	wantVerdict(t, r, verdict.Held, "1 of 4 updates never succeeded")
	wantVerdict(t, r, verdict.Held, "Write a unit test in which it succeeds")
	wantNote(t, r, "from 1 unit test")
	wantNote(t, r, "No test calls app.audit.")
	if other := r.UnitTests[0].OtherArgs; other != nil {
		t.Errorf("%v give New other arguments, although they are those of the search", other)
	}

	// The name of a file is the hash of its steps.
	ordinary, _ := sequence.Files(without.options.Corpus)
	for _, path := range ordinary {
		if err := os.Remove(filepath.Join(with.options.Corpus, filepath.Base(path))); err != nil {
			t.Error(err)
		}
	}
	added, _ := sequence.Files(with.options.Corpus)
	if len(ordinary) == 0 || len(added) == 0 {
		t.Fatalf("the corpus has %d ordinary files, and %d from the tests", len(ordinary), len(added))
	}
	for _, path := range added {
		if text, _ := os.ReadFile(path); strings.Contains(string(text), "app.restore") {
			t.Errorf("a sequence calls Restore:\n%s", text)
		}
	}
}

func (v vouchers) testVerbatim(t *testing.T) {
	target := v.target(t, "")
	target.Config.Off = sequence.Set[sequence.Fault]{sequence.FaultTime}
	s := newSearch(target.Target, target.options, Listener{})
	var err error
	if s.engine, err = target.NewEngine(true); err != nil {
		t.Fatal(err)
	}
	defer s.close()
	if err := s.native.open(t.Context()); err != nil {
		t.Fatal(err)
	}

	j, key := s.native.nativeWorkers[0], []byte("\x2bThe quick brown fox jumps over the lazy dog")
	calls := []wire.Call{{Method: "issue", Arg: key, Verbatim: true}, {Method: "issue", Arg: key}}
	_, err = j.play(j.jobs[0], append(calls, wire.Call{Time: int64(time.Hour)}), 1, 2)
	s.native.join()

	counted := j.Stats.Centers[target.Apps[0].Last.ByName["issue"].Center].Succeeded
	steps := strings.Join(target.Lines(j.Trace.Steps()), "\n")
	if err != nil || counted != 1 || strings.Count(steps, "upgrade app") != 2 || strings.Contains(steps, "wait") {
		t.Errorf("%d successes count, want 1, with two upgrades and no wait: %v\n%s", counted, err, steps)
	}
}
