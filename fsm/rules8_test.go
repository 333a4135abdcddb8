package fsm

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// stableWriter returns a module whose export writes the given number of pages of stable memory. It writes zeros, which
// take no room in the store.
func stableWriter(export string, pages int) string {
	return fmt.Sprintf(`(module
  (import "ic0" "stable64_grow" (func $grow (param i64) (result i64)))
  (import "ic0" "stable64_write" (func $write (param i64 i64 i64)))
  (memory 1)
  (func (export "%s") (local $page i64)
    (drop (call $grow (i64.const 40000)))
    (loop $next
      (call $write (i64.mul (local.get $page) (i64.const 4096)) (i64.const 0) (i64.const 1))
      (local.set $page (i64.add (local.get $page) (i64.const 1)))
      (br_if $next (i64.lt_u (local.get $page) (i64.const %d))))))`, export, pages)
}

func TestRules8_UpgradesWriteMoreStableMemory(t *testing.T) {
	const (
		oldCap, newCap = 512 << 8, 2048 << 8 // in pages
		oldTrap        = "more than 512 MiB of stable memory written in one execution"
		newTrap        = "more than 2 GiB of stable memory written in one upgrade"
	)
	for name, tc := range map[string]struct {
		rules  Rules
		kind   Kind
		export string
		pages  int
		trap   string
	}{
		"older rules":    {Rules7, KindUpgrade, "canister_pre_upgrade", oldCap + 1, oldTrap},
		"saving":         {Rules8, KindUpgrade, "canister_pre_upgrade", oldCap + 1, ""},
		"loading":        {Rules8, KindUpgrade, "canister_post_upgrade", oldCap + 1, ""},
		"at the cap":     {Rules8, KindUpgrade, "canister_pre_upgrade", newCap, ""},
		"above the cap":  {Rules8, KindUpgrade, "canister_pre_upgrade", newCap + 1, newTrap},
		"installation":   {Rules8, KindReinstall, "canister_init", oldCap + 1, oldTrap},
		"a later update": {Rules8, KindUpdate, "canister_update write", oldCap + 1, oldTrap},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "saving" && name != "older rules" {
				longtest.Require(t, "it fills 0.5 to 2 GiB")
			}

			// The canister keeps the rules of its installation, which must not matter.
			writer, first := stableWriter(tc.export, tc.pages), "(module)"
			if tc.export == "canister_pre_upgrade" {
				first = writer
			}
			r := clusterUnder(t, Rules7, first)
			r.moveTo(tc.rules)

			msg := Message{Kind: tc.kind, Canister: "c", Module: must(canister.ParseWAT([]byte(writer)))}
			if tc.kind == KindUpdate {
				msg.Kind = KindUpgrade
				wantStatus(t, r.one(msg), StatusReplied)
				msg = update("c", "write", "")
			}
			got, want := r.one(msg), StatusReplied
			if tc.trap != "" {
				want = StatusTrapped
			}
			if got.Status != want || !strings.HasSuffix(got.Text, tc.trap) {
				t.Errorf("%s %q, want the trap %q", got.Status, got.Text, tc.trap)
			}
		})
	}
}
