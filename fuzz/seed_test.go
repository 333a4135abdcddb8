package fuzz

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
)

// gate has three updates, so that it gets walks. They refuse all calls until open has run, and count them in $x.
func gate(t *testing.T, invariant string) (runner.Canister, testConfig) {
	parts := []string{invariant, `(func (export "canister_update open") (global.set $y (i32.const 1)) (call $ok))`}
	cfg := testConfig{Messages: []workload.Message{{Canister: "app", Method: "open"}}, Off: sequence.Faults}
	for _, name := range []string{"a", "b", "c"} {
		parts = append(parts, `(func (export "canister_update `+name+`")
			(if (global.get $y) (then (call $ok)) (else (call $inc) (call $reject (i32.const 0) (i32.const 0)))))`)
		cfg.Calls = append(cfg.Calls, workload.Call{Canister: "app", Method: name, Weight: 1})
	}
	return watModule(t, "app", parts...), cfg
}

func TestSearchStaysInThePreparedState(t *testing.T) {
	app, cfg := gate(t, xIsZero)
	cfg.Steps = 20_000
	cfg.Corpus = t.TempDir()

	// The second search begins with the corpus of the first.
	for range 2 {
		wantVerdict(t, searched(t, cfg, app), verdict.Held, "")
	}
	files, _ := sequence.Files(cfg.Corpus)
	for _, file := range files {
		if text, _ := os.ReadFile(file); strings.Count(string(text), "app.open") != 1 {
			t.Errorf("want the workload once:\n%s", text)
		}
	}
	if len(files) == 0 {
		t.Error("the corpus is empty")
	}
}

func TestASeedWithoutTheWorkloadAlsoRunsAsItWasSaved(t *testing.T) {
	app, cfg := gate(t, xIsZero)
	cfg.Corpus = t.TempDir()
	seed := []byte("lockstep-fuzz 1\n1 user1 calls app.a\n")
	if err := os.WriteFile(filepath.Join(cfg.Corpus, "closed.txt"), seed, 0o600); err != nil {
		t.Fatal(err)
	}
	wantVerdict(t, searched(t, cfg, app), verdict.Violation, "after 1 step")
}
