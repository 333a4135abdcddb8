//go:build cgo

package application

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/host/usercache"
	"github.com/lockstep-raft/lockstep/internal/layout"
)

func TestTheCodeOfTwinsIsKeptBetweenCommands(t *testing.T) {
	longtest.Require(t, "builds a Go package")
	t.Setenv(usercache.Variable, filepath.Join(t.TempDir(), "cache"))

	// command calls use with the path at which an engine would keep the twins' code.
	command := func(use func(path string) error) {
		t.Helper()
		m := workload.Module{Name: "app"}
		a := &App{Spec: Spec{Modules: []string{"app=../twin/testdata/mixed"}}, Modules: []workload.Module{m}}
		defer a.Close()
		if err := a.ShareCompiled(false, nil, nil); err != nil {
			t.Fatal(err)
		}

		cfg := runner.Config{Canisters: []runner.Canister{{Module: m}},
			FailOn: sequence.Set[sequence.Problem]{sequence.ProblemSnapshots}}
		if err := a.UseTwinModules(t.Context(), &cfg); err != nil {
			t.Fatal(err)
		}
		if err := use(filepath.Join(a.Spec.Cache, layout.CompiledName(cfg.Canisters[0].Hash, [32]byte{}))); err != nil {
			t.Fatal(err)
		}
	}

	command(func(path string) error { return os.WriteFile(path, []byte("code"), 0o600) })
	command(os.Remove)
}
