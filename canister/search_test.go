package canister

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/sweep"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// recorder is an Observer that keeps the trace of the last execution.
type recorder struct {
	executions  int
	counters    []byte
	comparisons []program.Comparison
}

func (r *recorder) Observe(_ *Module, t program.Trace) {
	r.executions++
	r.counters, r.comparisons = slices.Clone(t.Counters), t.AppendComparisons(nil)
	clear(t.Counters)
}

// Generated modules have the same replies, traps, fuel and states with and without probes.
func TestProbesChangeNoOutcome(t *testing.T) {
	programs := sweep.Size[uint64](20, 60)
	if !longtest.Enabled() {
		programs = 8
	}
	d, seen := newDuel(t), &recorder{}
	d.configs[1].Engine, d.configs[1].Observer = testEngine(t, EngineConfig{Probes: true}), seen
	for seed := range programs {
		before := seen.executions
		if !d.program(1000 + seed) {
			return
		}
		if seen.executions == before {
			t.Fatalf("module %d ran without probes", 1000+seed)
		}
	}
}

func TestProbesRecordEdgesAndComparisons(t *testing.T) {
	c, seen := plainSetup().config(t), &recorder{}
	c.Engine, c.Observer = testEngine(t, EngineConfig{Probes: true}), seen
	m := compile(t, c, wat(t, `(module
		(import "ic0" "msg_arg_data_size" (func $size (result i32)))
		(memory 1)
		(func (export "canister_update run") (local $i i32)
			(if (i32.eq (call $size) (i32.const 1000)) (then unreachable))
			(loop $again
				(br_if $again (i32.lt_u (local.tee $i (i32.add (local.get $i) (i32.const 1))) (i32.const 3))))
			(block (block (block (br_table 0 1 2 (call $size)))))
			(drop (i64.ne (i64.const -70) (i64.const 0x1234567890))))
		(func (export "canister_update other")))`))
	if want := []int{0, 0, 8, 9}; !slices.Equal(m.Probes.FirstEdge, want) || m.Probes.Edges != 9 {
		t.Fatalf("first edges %v of %d, want %v of 9", m.Probes.FirstEdge, m.Probes.Edges, want)
	}
	if want := []int64{1000, -70, 0x1234567890}; !slices.Equal(m.Probes.Constants, want) {
		t.Errorf("constants %v, want %v", m.Probes.Constants, want)
	}
	r := &rig{t: t, config: c}
	can, _, err := Install(c, m, r.env(), nil)
	if err != nil {
		t.Fatal(err)
	}
	r.adopt(can)
	for arg, table := range map[string][]byte{"": {1, 0, 0}, "x": {0, 1, 0}, "longer": {0, 0, 1}} {
		r.update("run", arg)
		// The entry, the if not taken, the loop repeated twice and left once, the table, the other function.
		if want := slices.Concat([]byte{1, 0, 1, 2, 1}, table, []byte{0}); !slices.Equal(seen.counters, want) {
			t.Errorf("argument %q: counters %v, want %v", arg, seen.counters, want)
		}
		want := []program.Comparison{{A: uint64(len(arg)), B: 1000},
			{A: 1<<64 - 70, B: 0x1234567890, Site: 1, Wide: true}}
		if !slices.Equal(seen.comparisons, want) {
			t.Errorf("argument %q: comparisons %v, want %v", arg, seen.comparisons, want)
		}
	}
}

// A canister jumps around in a tree of states, whose memories differ in size, while unused pages are collected. Each
// message must end as on a new canister that starts from the same state.
func TestResetInATreeOfStates(t *testing.T) {
	wasm := wat(t, scribbleWAT)
	for _, tracker := range memstore.Trackers() {
		t.Run(string(tracker), func(t *testing.T) {
			s := plainSetup()
			s.limits.MemoryBytes = 40 * memstore.WasmPageSize
			reference := s
			s.tracker = tracker
			r, random := install(t, s, wasm), rand.New(rand.NewPCG(1, 2))
			r.config.Store.Branch()
			saved, shrunk := []State{r.State()}, 0
			for i := range 60 {
				from := saved[random.IntN(len(saved))]
				if from.Memory.Size < r.State().Memory.Size {
					shrunk++
				}
				if err := r.Reset(from); err != nil {
					t.Fatal(err)
				}
				fresh := r.replica(reference, from)
				for range 3 {
					arg := operations(random)
					if got, want := r.update("run", arg), fresh.update("run", arg); got.String() != want.String() ||
						r.root() != fresh.root() {
						t.Fatalf("jump %d, message %q: %v, want %v and equal roots", i, arg, got, want)
					}
				}
				saved = append(saved[max(0, len(saved)-8):], r.State())
				saved[0] = from
				collect(t, r.config.Store, saved)
				if err := r.Audit(0, r.State().Memory.Size); err != nil {
					t.Fatal(err)
				}
			}
			if shrunk < 3 {
				t.Errorf("only %d jumps shrank the memory", shrunk)
			}
		})
	}
}

// collect frees what the states do not need, and checks that little else is left.
func collect(t *testing.T, store *memstore.Store, keep []State) {
	t.Helper()
	needed := map[pagetrie.Value]bool{}
	store.Collect(func(yield func(like, v memstore.Version) bool) {
		for _, s := range keep {
			for _, v := range []memstore.Version{s.Memory, s.Stable} {
				for _, h := range v.Pages.All() {
					needed[h] = true
				}
				yield(memstore.Version{}, v)
			}
		}
	})
	const first = 2 // pages of the installation
	if live := store.Stats().Live; live < uint64(len(needed)) || live > uint64(len(needed))+first {
		t.Fatalf("%d pages are live, and the states have %d", live, len(needed))
	}
}
