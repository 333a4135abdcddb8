//go:build cgo

package preflight

import (
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
)

func TestListInvariants(t *testing.T) {
	wasm, err := canister.ParseWAT([]byte(`(module (func (export "canister_query invariant_a"))
		(func (export "canister_query at_rest_b")))`))
	if err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct{ given, want []string }{
		{want: []string{"invariant_a"}},
		{given: []string{"other"}, want: []string{"other"}},
	} {
		shared := &fsm.MessageExtra{Guard: &fsm.Guard{Invariants: c.given}}
		msg := fsm.Message{Kind: fsm.KindUpgrade, Canister: "app", Module: wasm, Extra: shared}
		if err := ListInvariants(&msg); err != nil {
			t.Fatal(err)
		}
		got := msg.Extra.Guard.Invariants
		if !slices.Equal(got, c.want) || !slices.Equal(shared.Guard.Invariants, c.given) {
			t.Errorf("got %q, want %q; the sender's guard has %q", got, c.want, shared.Guard.Invariants)
		}
	}
}
