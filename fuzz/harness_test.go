package fuzz

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/internal/shrink"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/internal/dev/testcache"
)

// prelude begins the test modules. They have no Candid. $x and $y are their state; $answer replies to a property;
// $ok replies to an update; $call calls the method pong of canister n, with the callbacks in the table.
const prelude = `(module
	(import "ic0" "msg_reply" (func $ok))
	(import "ic0" "msg_reject" (func $reject (param i32 i32)))
	(import "ic0" "msg_reply_data_append" (func $append (param i32 i32)))
	(import "ic0" "msg_arg_data_size" (func $size (result i32)))
	(import "ic0" "msg_arg_data_copy" (func $copy (param i32 i32 i32)))
	(import "ic0" "accept_message" (func $accept))
	(import "ic0" "debug_print" (func $print (param i32 i32)))
	(import "ic0" "time" (func $time (result i64)))
	(import "ic0" "global_timer_set" (func $timer (param i64) (result i64)))
	(import "ic0" "call_new" (func $new (param i32 i32 i32 i32 i32 i32 i32 i32)))
	(import "ic0" "call_with_best_effort_response" (func $bounded (param i32)))
	(import "ic0" "call_perform" (func $perform (result i32)))
	(memory 1)
	(data (i32.const 100) "\00\00\00\00\00\00\00\00\01\01" "pong" "<b>\1b[2J")
	(global $x (mut i32) (i32.const 0))
	(global $y (mut i32) (i32.const 0))
	(func $answer (param i32) (i32.store8 (i32.const 0) (local.get 0)) (call $append (i32.const 0) (i32.const 1)) (call $ok))
	(func $inc (global.set $x (i32.add (global.get $x) (i32.const 1))))
	(func $word (result i32) (call $copy (i32.const 8) (i32.const 0) (i32.const 4)) (i32.load (i32.const 8)))
	(func $call (param $n i32) (result i32)
		(i32.store8 (i32.const 107) (local.get $n))
		(call $new (i32.const 100) (i32.const 10) (i32.const 110) (i32.const 4)
			(i32.const 0) (i32.const 0) (i32.const 1) (i32.const 0))
		(call $bounded (i32.const 10))
		(call $perform))
`

// Parts of test modules.
const (
	pong       = `(func (export "canister_update pong") (call $ok))`
	increment  = `(func (export "canister_update inc") (call $inc) (call $ok))`
	alwaysTrue = `(func (export "canister_query invariant_true") (call $answer (i32.const 1)))`
	xIsZero    = `(func (export "canister_query invariant_zero") (call $answer (i32.eqz (global.get $x))))`
	endless    = `(loop $forever (br $forever))`
)

func watModule(t testing.TB, name string, parts ...string) runner.Canister {
	t.Helper()
	m, err := workload.ParseModule(name, []byte(prelude+strings.Join(parts, "\n")+")"))
	if err != nil {
		t.Fatal(err)
	}
	return runner.Canister{Module: m}
}

// appModule reads a module below testdata/apps.
func appModule(t testing.TB, name, path string) runner.Canister {
	t.Helper()
	file, err := os.ReadFile(filepath.Join("..", "testdata", "apps", path+".wasm.gz"))
	if err != nil {
		t.Fatal(err)
	}
	m, err := workload.ParseModule(name, file)
	if err != nil {
		t.Fatal(err)
	}
	return runner.Canister{Module: m}
}

// testConfig holds the fields of Config and Options that the tests set.
type testConfig struct {
	Outcalls  func(*fsm.HTTPRequest) []fsm.Responder
	Calls     []workload.Call
	Messages  []workload.Message
	Off       sequence.Set[sequence.Fault]
	SelfCalls bool
	FailOn    sequence.Set[sequence.Problem]

	Seed, Steps uint64
	Jobs        int
	KeepGoing   bool
	Corpus      string
	Without     sequence.Set[Technique]
}

// testTarget is a target with the options of its search.
type testTarget struct {
	*runner.Target
	options Options
}

func (t testTarget) Search(ctx context.Context, l Listener) (*runner.Result, error) {
	return Search(ctx, t.Target, t.options, l)
}

// newTestTarget completes a configuration. Its search is bounded by steps, so it is the same on every machine.
func newTestTarget(t testing.TB, cfg testConfig, canisters ...runner.Canister) testTarget {
	t.Helper()
	for i := range canisters {
		canisters[i].ID = fsm.CanisterID(i + 1)
	}
	target, err := runner.NewTarget(runner.Config{Canisters: canisters, Cache: testcache.Modules(),
		Outcalls: cfg.Outcalls,
		Calls:    cfg.Calls, Messages: cfg.Messages, Off: cfg.Off, SelfCalls: cfg.SelfCalls, FailOn: cfg.FailOn})
	if err != nil {
		t.Fatal(err)
	}
	return testTarget{target, Options{Seed: cmp.Or(cfg.Seed, 1), Jobs: cmp.Or(cfg.Jobs, 1),
		Steps: cmp.Or(cfg.Steps, 4000), KeepGoing: cfg.KeepGoing, Corpus: cfg.Corpus, Without: cfg.Without}}
}

func searched(t testing.TB, cfg testConfig, canisters ...runner.Canister) *runner.Result {
	t.Helper()
	r, err := newTestTarget(t, cfg, canisters...).Search(t.Context(), Listener{})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// replayedText replays the lines of a sequence.
func replayedText(t testing.TB, target testTarget, lines ...string) *runner.Result {
	t.Helper()
	s, err := target.Parse("test.txt", []byte("lockstep-fuzz 1\n"+strings.Join(lines, "\n")))
	if err != nil {
		t.Fatal(err)
	}
	r, err := target.Replay(t.Context(), []*sequence.Sequence{s})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func wantVerdict(t testing.TB, r *runner.Result, want verdict.Verdict, text string) {
	t.Helper()
	if r.Verdict != want || !strings.Contains(r.Summary, text) {
		scenario := ""
		if len(r.Violations) > 0 {
			scenario = strings.Join(r.Violations[0].EventLines(), "\n")
		}
		t.Fatalf("%s: %s\n%s\nwant %s with %q", r.Verdict, r.Summary, scenario, want, text)
	}
}

func wantNote(t testing.TB, r *runner.Result, text string) {
	t.Helper()
	if !strings.Contains(strings.Join(r.Notes, "\n"), text) {
		t.Errorf("notes %q lack %q", r.Notes, text)
	}
}

// minimized shrinks a failure with ample work.
func minimized(t testing.TB, r *runner.Runner, f *runner.Counterexample) *runner.Counterexample {
	t.Helper()
	small, _, err := shrink.Minimize(r, f, 12_000_000_000, func() bool { return false })
	if err != nil {
		t.Fatal(err)
	}
	return small
}
