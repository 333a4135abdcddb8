package fuzz

import (
	"runtime"
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/fuzz/runner"
)

// counted wraps a heuristic, and counts how often it is consulted.
type counted struct {
	heuristic
	calls int
}

func (c *counted) apply(w *walker, sc *stageContext) (bool, error) {
	c.calls++
	return c.heuristic.apply(w, sc)
}

// threeUpdates returns a module on which walks run. One of its updates succeeds only after another.
func threeUpdates(t *testing.T) runner.Canister {
	app := watModule(t, "app", increment, pong, alwaysTrue,
		`(func (export "canister_update late") (if (i32.eqz (global.get $x)) (then unreachable)) (call $ok))`)
	return described(t, app, "service : { inc : (nat) -> (); pong : (nat) -> (); late : (nat) -> () }")
}

func TestWalksConsultEveryHeuristic(t *testing.T) {
	w := newTestWalker(t, threeUpdates(t))
	for i, h := range w.heuristics {
		w.heuristics[i].heuristic = &counted{heuristic: h.heuristic}
	}
	for range 60 {
		if err := w.walk(); err != nil {
			t.Fatal(err)
		}
	}
	for _, h := range w.heuristics {
		if c := h.heuristic.(*counted); c.calls == 0 {
			t.Errorf("%T was never consulted", c.heuristic)
		}
	}
}

// No heuristic may depend on another: walks make successful calls with any one of them alone, and without any one.
func TestHeuristicsCanBeSwitchedOff(t *testing.T) {
	w := newTestWalker(t, threeUpdates(t))
	for i, h := range newHeuristics() {
		for _, list := range [][]stagedHeuristic{{h}, slices.Delete(newHeuristics(), i, i+1)} {
			w.heuristics = list
			before := w.Stats.Passed
			for range 3 {
				if err := w.walk(); err != nil {
					t.Fatalf("%T, in a list of %d: %v", h.heuristic, len(list), err)
				}
			}
			if w.Stats.Passed == before {
				t.Errorf("%T, in a list of %d: no call succeeded", h.heuristic, len(list))
			}
		}
	}
}

// A strategy that cannot run yet must not be chosen, even if it is the first.
func TestStrategiesCanBeSwitchedOff(t *testing.T) {
	w := newTestWorker(t, newTestTarget(t, testConfig{}, threeUpdates(t)), false) // no probes, so no corpus
	all := w.strategies
	w.strategies = all[1:]
	if s := w.nextStrategy(); s == nil || s.strategy != (repeatCall{}) {
		t.Errorf("without fresh, the next strategy is %+v, want repeatCall", s)
	}
	w.strategies = all[1:2]
	if err := w.run(nil); err != nil || w.done() {
		t.Errorf("with only extend, the worker ran %d steps: %v", w.Executed, err)
	}
}

func TestSideTableForgetsUnusedObjects(t *testing.T) {
	var table sideTable[milestone, int]
	kept := new(milestone)
	*table.of(kept) = 7
	for i := range 2000 {
		*table.of(new(milestone)) = 1
		if i%200 == 0 {
			runtime.GC()
		}
	}
	if got := *table.of(kept); got != 7 || len(table.values) > 1000 {
		t.Errorf("the kept object has %d, and the table %d entries; want 7, and at most 1000", got, len(table.values))
	}
}
