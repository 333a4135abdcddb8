package canister_test

import (
	"os"
	"regexp"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
)

// TestEngineVersion: compiled modules are told apart by the engine's version, so it must be the one that is linked.
func TestEngineVersion(t *testing.T) {
	mod, err := os.ReadFile("../go.mod")
	if err != nil {
		t.Fatal(err)
	}
	linked := regexp.MustCompile(`bytecodealliance/wasmtime-go/v\d+ v(\S+)`).FindSubmatch(mod)
	if linked == nil {
		t.Fatal("go.mod names no wasmtime-go")
	}
	if got, want := canister.EngineVersion(), "wasmtime-"+string(linked[1]); got != want {
		t.Errorf("EngineVersion is %q, go.mod has %q", got, want)
	}
}
