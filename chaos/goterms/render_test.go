package goterms

import (
	"encoding/json"
	"testing"

	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

var locks = Terms{"my.locks": metadata.NamesOfInterface("\n// Go methods: AddIDs InvariantOneHolder Invariants\n")}

func TestRender(t *testing.T) {
	const own = `my.locks.add_ids: canister trapped: there is no canister "my.locks"`
	for _, tc := range []struct {
		name string
		text wording.Text
		want string
	}{
		{"a property", wording.Property("my.locks.invariant_one_holder failed: " + own),
			"my.locks.InvariantOneHolder failed: " + own},
		{"an irregular property", wording.Method("my.locks.invariant_all"), "my.locks.Invariants"},
		{"another program", wording.Method("other.add_ids"), "other.add_ids"},
		{"our words", wording.Format("install canister %s: %s", "canister", own), "install program canister: " + own},
		{"a trap", wording.Outcome("trapped", "canister trapped: "+own), own},
	} {
		if got := locks.Render(tc.text); got != tc.want {
			t.Errorf("%s: got %s, want %s", tc.name, got, tc.want)
		}
		if got := Terms(nil).Render(tc.text); got != tc.text.String() {
			t.Errorf("%s: got %s without a Go program", tc.name, got)
		}
	}
}

func TestJSON(t *testing.T) {
	sentence := wording.Property(`my.locks.invariant_one_holder failed: "method":"my.locks.add_ids"`)
	got, err := json.Marshal(locks.JSON(map[string]any{"method": "my.locks.add_ids", "own": "my.locks.add_ids",
		"texts": []string{sentence.String()}}, sentence))

	const want = `{"method":"my.locks.AddIDs","own":"my.locks.add_ids",` +
		`"texts":["my.locks.InvariantOneHolder failed: \"method\":\"my.locks.add_ids\""]}`
	if err != nil || string(got) != want {
		t.Errorf("got %s, %v", got, err)
	}
}

func TestTrapLine(t *testing.T) {
	const text = "panic: no\nat canister_x\nat f"
	got := locks.TrapLine("my.locks",
		"trapped in canister_update_add_ids: canister trapped: "+text+"\nat canister_update_add_ids")
	if want := "trapped in AddIDs: " + text; got != want {
		t.Errorf("got %q, want %q", got, want)
	}

	got = locks.TrapLine("my.locks", "out of fuel in canister_query_add_ids: spent\nat canister_query_add_ids")
	if want := "out of fuel in AddIDs: spent"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
