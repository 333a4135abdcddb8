package chaosrun

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/report"
	"github.com/lockstep-raft/lockstep/chaos/sim"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/application"
)

// A simulation that ended without a result gets a report if it had begun recording.
func TestSimulationWithoutAnAnswer(t *testing.T) {
	p := plan.Generate(1, plan.Shape{})
	const header = `{"format":1,"replicas":3,"seed":1,"plan":"0000000000000001","layer":"sim"}` + "\n"
	for name, recorded := range map[string]bool{"recorded": true, "nothing recorded": false} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			if recorded {
				if err := os.WriteFile(filepath.Join(dir, report.HistoryFile), []byte(header), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			failed := errors.New("the simulation was ended after 2m0s")
			o := new(Simulator).conclude(Job{Plan: p, Dir: dir}, &sim.Outcome{Err: failed, Output: "stacks",
				Result: sim.Result{Verdict: check.Failed(failed)}})
			if _, err := os.Stat(filepath.Join(dir, report.PageFile)); (err == nil) != recorded || !errors.Is(o.Err, failed) {
				t.Errorf("the page: %v; the run: %v", err, o.Err)
			}
			if kept, err := os.ReadFile(filepath.Join(dir, report.OutputFile)); err != nil || string(kept) != "stacks" {
				t.Errorf("%q, %v", kept, err)
			}
		})
	}
}

// Compiling the built-in modules takes a third of a short batch.
func TestSimulatorKeepsCompiledBuiltins(t *testing.T) {
	t.Setenv("LOCKSTEP_CACHE", filepath.Join(t.TempDir(), "cache"))
	modules, err := workload.CompleteModules(nil, []string{"kv"})
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"is compiled", "was cached"} {
		s, err := NewSimulator(Config{App: new(application.App)})
		if err != nil {
			t.Fatal(err)
		}
		got := "was cached"
		if compile(t, s.Pool.Modules, modules[0].Wasm) {
			got = "is compiled"
		}
		if err := s.Close(); err != nil || got != want {
			t.Fatalf("the module %s, want %q; error %v", got, want, err)
		}
	}
}

// compile loads a module through the cache in dir, and reports whether it had to be compiled.
func compile(t *testing.T, dir string, wasm []byte) bool {
	t.Helper()
	engine, err := canister.NewEngine(canister.EngineConfig{CacheDir: dir})
	if err != nil {
		t.Fatal(err)
	}
	defer engine.Close()
	p, err := canister.Config{Limits: fsm.NewestLimits().Canister, Rules: fsm.NewestRules}.Prepare(wasm)
	if err == nil {
		_, err = engine.Compile(p)
	}
	if err != nil {
		t.Fatal(err)
	}
	return engine.Compiled() > 0
}
