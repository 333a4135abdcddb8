package guestbench

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testcache"
	"github.com/lockstep-raft/lockstep/memstore"
)

func newEngine(t *testing.T) *canister.Engine {
	t.Helper()
	engine, err := canister.NewEngine(canister.EngineConfig{CacheDir: testcache.Modules()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(engine.Close)
	return engine
}

func newRun(t *testing.T, g *Guest, messages int) *run {
	return &run{RoundSizes: []int{64, 1}, Messages: messages, tracker: memstore.TrackerAuto,
		ctx: t.Context(), guest: g}
}

func TestBuiltInGuests(t *testing.T) {
	for _, name := range Names() {
		t.Run(name, func(t *testing.T) {
			if name == "go" {
				longtest.Require(t, "compiles a module of 2 MB")
			}
			const state = 1_200_000 // more than one slice
			g, err := BuiltIn(name, state)
			if err != nil {
				t.Fatal(err)
			}
			result, err := newRun(t, g, 300).measure(newEngine(t))
			if err != nil {
				t.Fatal(err)
			}
			if len(result.Rows) != 3 || result.Rows[0].Counts.Audited == 0 {
				t.Fatalf("want three rows, with the audit on: %+v", result.Rows)
			}
			for _, r := range result.Rows {
				if r.Executions != r.Messages || r.Discarded != 0 || r.MemoryBytes < state || r.StableBytes != 0 ||
					r.Counts.Dirty == 0 ||
					r.Hashing <= 0 || r.Tracked <= 0 || r.Resident <= 0 {
					t.Errorf("%+v", r)
				}
			}
		})
	}
}

// scribbler's method put stores the time and replies with nothing, so only a root shows what it wrote.
const scribbler = `(module
	(import "ic0" "msg_reply" (func $reply))
	(import "ic0" "time" (func $time (result i64)))
	(import "ic0" "stable_grow" (func $stable_grow (param i32) (result i32)))
	(memory 1)
	(func (export "canister_update stable") (drop (call $stable_grow (i32.const 1))) (call $reply))
	(func (export "canister_update grow")
		(memory.fill (i32.shl (memory.grow (i32.const 1)) (i32.const 16)) (i32.const 1) (i32.const 65536))
		(call $reply))
	(func $put (i64.store (i32.const 0) (i64.add (i64.load (i32.const 0)) (call $time))) (call $reply))
	(func (export "canister_update put") (call $put))
	(func (export "canister_query peek") (call $put))
	(func (export "canister_update fail") (call $put) unreachable))`

func scribblerGuest(t *testing.T, lines ...string) (*Guest, error) {
	t.Helper()
	module, err := workload.ParseModule("s", []byte(scribbler))
	if err != nil {
		t.Fatal(err)
	}
	return FromLoad(&workload.Load{Name: "test", Text: []byte(strings.Join(lines, "\n")), Modules: []workload.Module{module}})
}

const (
	put   = `{"canister":"s","method":"put"}`
	fail  = `{"canister":"s","method":"fail"}`
	peek  = `{"canister":"s","method":"peek"}`
	query = `{"canister":"s","method":"peek","query":true}`
)

func TestDiscardedExecutionsAreCounted(t *testing.T) {
	g, err := scribblerGuest(t, put, fail, query, peek, put)
	if err != nil {
		t.Fatal(err)
	}
	result, err := newRun(t, g, 8).measure(newEngine(t))
	if err != nil {
		t.Fatal(err)
	}
	var text strings.Builder
	if err := (Results{result}).WriteText(&text); err != nil {
		t.Fatal(err)
	}
	if want := "s: 10 of 20 executions trapped or were queries"; !strings.Contains(text.String(), want) {
		t.Errorf("no %q in\n%s", want, &text)
	}
}

// The resident side's own commits would make tracking look cheap.
func TestResidentCommitsAreDeducted(t *testing.T) {
	g, err := scribblerGuest(t, `{"canister":"s","method":"grow"}`, `{"canister":"s","method":"stable"}`)
	if err != nil {
		t.Fatal(err)
	}
	result, err := newRun(t, g, 8).measure(newEngine(t))
	if err != nil {
		t.Fatal(err)
	}
	for i := range result.Rows {
		r := &result.Rows[i]
		if r.ResidentCommit <= 0 || r.Resident <= 0 {
			t.Errorf("the commits of grown pages were not timed separately: %+v", r)
		}
	}
	var text strings.Builder
	if err := (Results{result}).WriteText(&text); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(text.String(), "s has stable memory") {
		t.Errorf("want a warning about stable memory:\n%s", &text)
	}
}

func TestDeductCommitsOnABusyMachine(t *testing.T) {
	r := Row{Resident: 1000, ResidentCPU: 100}
	if r.deductCommits(400); r.Resident != 600 || r.ResidentCPU != 60 {
		t.Errorf("got %d of wall time and %d of CPU time, want 600 and 60", r.Resident, r.ResidentCPU)
	}
}

func TestNothingToMeasure(t *testing.T) {
	if _, err := scribblerGuest(t, query); err == nil {
		t.Error("a workload of queries was accepted")
	}
	g, err := scribblerGuest(t, fail)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := newRun(t, g, 8).measure(newEngine(t)); err == nil || !strings.Contains(err.Error(), "unreachable") {
		t.Errorf("a workload of traps: %v", err)
	}
}

// A ratio means nothing unless both sides did the same work.
func TestDifferentWorkFails(t *testing.T) {
	for name, change := range map[string]func(*execution){
		"memory": func(x *execution) { x.env.Time++ },
		"fuel":   func(x *execution) { x.fuel++ },
		"reply":  func(x *execution) { x.reply = []byte{1} },
	} {
		t.Run(name, func(t *testing.T) {
			g, err := scribblerGuest(t, put)
			if err != nil {
				t.Fatal(err)
			}
			b := newRun(t, g, 8)
			b.Progress = func(string) { // between two phases, so that the next slice repeats this execution
				if _, err := b.replica.apply(b.next()); err != nil {
					t.Fatal(err)
				}
				change(&b.replica.executions[0])
			}
			if _, err := b.measure(newEngine(t)); !errors.Is(err, errDifferent) {
				t.Errorf("got %v, want %v", err, errDifferent)
			}
		})
	}
}

func TestGuestThatDoesNotFitIsSkipped(t *testing.T) {
	g, err := BuiltIn("rust", 1_000_000)
	if err != nil {
		t.Fatal(err)
	}
	results, err := Run(t.Context(), Config{RoundSizes: []int{64}, AvailableBytes: 2_000_000}, g)
	if err != nil || len(results) != 1 || results[0].Skipped == "" || results[0].Rows != nil {
		t.Errorf("got %+v, %v", results, err)
	}
}

func TestRunEndsWithItsContext(t *testing.T) {
	g, err := scribblerGuest(t, put)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	c := Config{RoundSizes: []int{1}, Messages: 8, Trackers: []memstore.Tracker{memstore.TrackerCow, memstore.TrackerProtect}}
	c.Progress = func(what string) {
		if strings.Contains(what, "protect, steady") {
			cancel()
		}
	}
	results, err := Run(ctx, c, g)
	if !errors.Is(err, context.Canceled) || len(results) != 2 || len(results[0].Rows) != 2 || len(results[1].Rows) != 1 {
		t.Fatalf("got %+v, %v; want both rows of cow, and the fill of protect", results, err)
	}
	var text strings.Builder
	if err := results.WriteText(&text); err != nil || !strings.Contains(text.String(), "s under protect is unfinished") {
		t.Errorf("got %v and\n%s", err, &text)
	}
}

func TestRatioIncludesHashing(t *testing.T) {
	if r := (Row{Resident: 2, Tracked: 5, Hashing: 3}); r.Ratio() != 4 {
		t.Errorf("got %g, want 4", r.Ratio())
	}
}

// The embedded Go module must be a build of the soak test's source.
func TestGoGuestManifest(t *testing.T) {
	const dir = "../../../../../testdata/guest/soak/go/"
	manifest, err := os.ReadFile(dir + "MANIFEST")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"build.sh", "main.go", "map.wasm.gz"} {
		data, err := os.ReadFile(dir + name)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(string(manifest), fmt.Sprintf("%x  %s\n", sha256.Sum256(data), name)) {
			t.Errorf("%s is not what the manifest says: run testdata/guest/soak/go/build.sh", name)
		}
	}
}
