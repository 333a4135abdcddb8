package canister_test

import (
	"os"
	"regexp"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
)

// TestEngineVersion: the version in the cache key must be that of the linked engine.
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
