package fuzz

import (
	"context"
	"fmt"
	"math/big"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

func TestSeedAndStepsRepeatASearch(t *testing.T) {
	for _, variant := range []string{"buggy", "fixed"} {
		outcome := func(seed uint64) string {
			r := searched(t, testConfig{Seed: seed, Jobs: 2}, appModule(t, "app", "self-transfer/"+variant))
			if variant == "buggy" {
				return fmt.Sprint(r.Violations[0].ShrunkFrom, r.Violations[0].Lines)
			}
			return fmt.Sprint(r.Steps, r.Corpus, r.Faults, r.Canisters)
		}
		if a, b, other := outcome(7), outcome(7), outcome(8); a != b || a == other {
			t.Errorf("%s: seed 7 gave\n%s\nand then\n%s\nand seed 8\n%s", variant, a, b, other)
		}
	}
}

// magic fails for one 32-bit value, which is no constant of the module.
const magic = `(func (export "canister_update guess")
	(if (i32.eq (i32.add (i32.mul (call $word) (i32.const 77777)) (i32.const 1234567)) (i32.const 0x5eed5eed))
		(then (call $inc)))
	(call $ok))`

func TestComparisonsLeadToAMagicValue(t *testing.T) {
	app := watModule(t, "app", magic, xIsZero)
	wantVerdict(t, searched(t, testConfig{Steps: 20_000}, app), verdict.Violation, "after 1 step")
	wantVerdict(t, searched(t, testConfig{Steps: 20_000, Without: sequence.Set[Technique]{TechniqueGuidance}}, app),
		verdict.Held, "")
}

func TestSolutions(t *testing.T) {
	const want = 3_000_000_019
	for name, tc := range map[string]struct {
		wide bool
		f    func(x uint64) uint64
	}{
		"plain":    {false, func(x uint64) uint64 { return x }},
		"tagged":   {true, func(x uint64) uint64 { return x<<32 | 0x4000 }},
		"negated":  {false, func(x uint64) uint64 { return uint64(uint32(99 - x)) }},
		"multiple": {true, func(x uint64) uint64 { return 24*x + 5 }},
		"xor":      {false, func(x uint64) uint64 { return x ^ 0xdeadbeef }},
	} {
		for current, delta := range map[int64]int64{6: 1, 7: -1} {
			c := program.Comparison{A: tc.f(uint64(current)), B: tc.f(want), Wide: tc.wide}
			got := solutions(big.NewInt(current), big.NewInt(delta), c, tc.f(uint64(current+delta)))
			if !slices.ContainsFunc(got, func(n *big.Int) bool { return n.Cmp(big.NewInt(want)) == 0 }) {
				t.Errorf("%s from %d: %v, want %d among them", name, current, got, want)
			}
		}
	}
}

// An endless loop must leave most of the work to the other methods.
func TestEndlessLoopCostsABoundedShare(t *testing.T) {
	longtest.Require(t, "long searches")
	app := limited(watModule(t, "app", `(func (export "canister_update spin") `+endless+`)`, increment, alwaysTrue),
		"Fuel=100000000")
	w := newTestWorker(t, newTestTarget(t, testConfig{Steps: 20_000}, app), true)
	if err := w.run(nil); err != nil {
		t.Fatal(err)
	}
	spin := w.Apps[0].Last.ByName["spin"].Center
	spent := w.Stats.Centers[spin].Calls*100_000_000 + w.Excess(spin)
	if w.Stats.Centers[spin].Calls == 0 || spent > w.Work*55/100 {
		t.Errorf("%d calls to the end and %d cut short took %d of %d units", w.Stats.Centers[spin].Calls, w.Cut, spent,
			w.Work)
	}
}

func newTestWorker(t testing.TB, target testTarget, probes bool) *worker {
	t.Helper()
	engine, err := target.NewEngine(probes)
	if err != nil {
		t.Fatal(err)
	}
	s := newSearch(target.Target, target.options, Listener{})
	s.engine = engine
	if err := s.startWorkers(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.close(); err != nil {
			t.Error(err)
		}
	})
	return s.workers[0]
}

// Every saved state must equal the state that its steps reach on a machine without probes and without saved states, and
// the next call must use the same fuel there.
func TestSavedStatesEqualReplays(t *testing.T) {
	longtest.Require(t, "long searches")
	for _, name := range []string{"reused-ids", "self-transfer", "lost-timer"} { // Motoko, Rust and C
		t.Run(name, func(t *testing.T) {
			target := newTestTarget(t, testConfig{Steps: 3000}, appModule(t, "app", name+"/fixed"))
			w, plain := newTestWorker(t, target, true), newTestWorker(t, target, false)
			if err := w.run(nil); err != nil || len(w.corpus) < 10 {
				t.Fatalf("%d entries in the corpus: %v", len(w.corpus), err)
			}
			w.Collect()
			w.Ended, plain.Ended = nil, nil
			for i := 0; i < len(w.corpus); i += 1 + len(w.corpus)/15 {
				e := w.corpus[i]
				if err := w.Restore(e.after); err != nil {
					t.Fatal(err)
				}
				if err := plain.goTo(e.trace, nil); err != nil {
					t.Fatal(err)
				}
				w.generator.newProfile(1)
				s := w.generator.call()
				if got, want := nextOutcome(t, w, s), nextOutcome(t, plain, s); !reflect.DeepEqual(got, want) {
					t.Fatalf("after %q:\n%+v\nwant\n%+v", target.Lines(e.trace.Steps()), got, want)
				}
			}
		})
	}
}

func nextOutcome(t *testing.T, w *worker, s sequence.Step) []any {
	t.Helper()
	r, err := w.Explorer.Send(fsm.Message{Kind: fsm.KindUpdate, Canister: "app", Method: s.Method, Arg: s.Arg,
		Caller: s.Caller}, fsm.Steering{})
	if err != nil {
		t.Fatal(err)
	}
	c := w.Explorer.Canisters(nil)[0]
	return []any{r.Result, c.Version, c.Timer, c.MemoryBytes, c.StableBytes, w.Explorer.Time()}
}

// Each call dirties 32 pages, and a search makes far more of those than it may keep.
func TestPagesAreCollected(t *testing.T) {
	app := watModule(t, "app", alwaysTrue, `(func (export "canister_update fill")
		(call $inc) (drop (memory.grow (i32.sub (i32.const 3) (memory.size))))
		(memory.fill (i32.const 65536) (i32.or (global.get $x) (i32.const 128)) (i32.const 131072)) (call $ok))`)
	w := newTestWorker(t, newTestTarget(t, testConfig{Steps: 3000}, app), true)
	if err := w.run(nil); err != nil {
		t.Fatal(err)
	}
	if made := w.Stats.Passed * 32; made < 3*runner.MinCollectPages ||
		w.Explorer.Pages() > runner.MinCollectPages+runner.MinCollectPages/4 {
		t.Errorf("%d of %d pages are left", w.Explorer.Pages(), made)
	}
}

func TestCorpusIsKept(t *testing.T) {
	longtest.Require(t, "long searches")
	dir, app := t.TempDir(), watModule(t, "app", magic, alwaysTrue)
	first := searched(t, testConfig{Corpus: dir, Steps: 20_000}, app)
	files, _ := sequence.Files(dir)
	if err := os.WriteFile(dir+"/old.txt", []byte("lockstep-fuzz 1\nuser1 calls app.gone\n"), 0o666); err != nil {
		t.Fatal(err)
	}
	// A search without guidance cannot find the magic value, unless the corpus has it.
	cfg := testConfig{Corpus: dir, Without: sequence.Set[Technique]{TechniqueGuidance}, Steps: 20_000}
	r := searched(t, cfg, watModule(t, "app", magic, xIsZero))
	if wantVerdict(t, r, verdict.Violation, "is false"); !strings.Contains(strings.Join(r.Notes, ""), "old.txt:2") {
		t.Errorf("notes %q do not name the file that does not fit", r.Notes)
	}
	again := searched(t, testConfig{Corpus: dir, Steps: 20_000, Seed: 2}, app)
	if more, _ := sequence.Files(dir); len(more) != len(files)+1 ||
		again.Canisters[0].Taken != first.Canisters[0].Taken {
		t.Errorf("the corpus grew from %d to %d files without new coverage", len(files)+1, len(more))
	}
}

func TestCallsNarrowAndMessagesSeed(t *testing.T) {
	app := watModule(t, "app", increment, pong, xIsZero)
	only := []workload.Call{{Canister: "app", Method: "pong", Weight: 1}}
	wantVerdict(t, searched(t, testConfig{Calls: only}, app), verdict.Held, "")
	seed := []workload.Message{{Canister: "app", Method: "inc"}}
	wantVerdict(t, searched(t, testConfig{Calls: only, Messages: seed}, app), verdict.Violation, "is false")
}

func TestInterruptedSearchIsUndecided(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	target := newTestTarget(t, testConfig{Steps: 1 << 60}, watModule(t, "app", increment, alwaysTrue))
	r, err := target.Search(ctx, Listener{Progress: func(runner.Progress) { cancel() }})
	if err != nil {
		t.Fatal(err)
	}
	wantVerdict(t, r, verdict.Undecided, "interrupted")
}

func TestShrinkingKeepsEqualValuesEqual(t *testing.T) {
	r := searched(t, testConfig{Steps: 50_000}, appModule(t, "app", "self-transfer/buggy"))
	wantVerdict(t, r, verdict.Violation, "after 2 steps")
	if got, want := r.Violations[0].Lines[1], `2 user1 calls app.transfer (principal "${user1}", 1)`; got != want {
		t.Errorf("the second step is %s, want %s", got, want)
	}
}
