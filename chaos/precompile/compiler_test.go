//go:build cgo

package precompile

import (
	"path/filepath"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/internal/host/usercache"
)

func TestLaterCommandGetsTheCompiledCode(t *testing.T) {
	t.Setenv(usercache.Variable, filepath.Join(t.TempDir(), "cache"))
	modules, err := workload.CompleteModules(nil, []string{"counter"})
	if err != nil {
		t.Fatal(err)
	}

	for _, isFirst := range []bool{true, false} {
		dir := t.TempDir()
		kept := Restore(dir, modules)
		r, err := Module(dir, canister.OptSpeed, modules[0].Wasm)
		if err != nil || r.Compiled != isFirst {
			t.Errorf("the first command: %t, compiled: %t (%v)", isFirst, r.Compiled, err)
		}
		kept.Save()
	}
}
