package preflight

import (
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
)

func TestModuleTakesTheLargestMemory(t *testing.T) {
	wasm, err := canister.ParseWAT([]byte(`(module (memory 65536) (func (export "canister_query q")))`))
	if err != nil {
		t.Fatal(err)
	}
	p, err := ReadModule(wasm, fsm.NewestRules)
	if err != nil || !slices.Equal(p.Queries, []string{"q"}) {
		t.Fatalf("got %v, %v; want the query q", p, err)
	}
	if _, err := ReadModule(wasm[:len(wasm)-1], fsm.NewestRules); err == nil {
		t.Error("a truncated module is accepted")
	}
}
