package fsm

import "testing"

// burnerWAT has "burn", which traps after 5 million units of fuel, and "fan", which queues 20 calls of it.
const burnerWAT = `(module
  (import "ic0" "canister_self_size" (func $size (result i32)))
  (import "ic0" "canister_self_copy" (func $self (param i32 i32 i32)))
  (import "ic0" "call_new" (func $new (param i32 i32 i32 i32 i32 i32 i32 i32)))
  (import "ic0" "call_perform" (func $perform (result i32)))
  (memory 1) (data (i32.const 0) "burn") (table funcref (elem $done)) (func $done (param i32))
  (func (export "canister_update burn") (local $n i32)
    (local.set $n (i32.const 1000000))
    (loop (br_if 0 (local.tee $n (i32.sub (local.get $n) (i32.const 1)))))
    (drop (i32.div_u (i32.const 1) (local.get $n))))
  (func (export "canister_update fan") (local $n i32)
    (call $self (i32.const 16) (i32.const 0) (call $size))
    (local.set $n (i32.const 20))
    (loop
      (call $new (i32.const 16) (call $size) (i32.const 0) (i32.const 4)
        (i32.const 0) (i32.const 0) (i32.const 0) (i32.const 0))
      (drop (call $perform))
      (br_if 0 (local.tee $n (i32.sub (local.get $n) (i32.const 1)))))))`

// A canister keeps the fuel counter of its installation when the cluster moves to rule set 5, also in a checkpoint.
func TestWorkBeforeATrapCountsForTheTurn(t *testing.T) {
	r := clusterUnder(t, Rules4, burnerWAT)
	check := func(when string, fuel uint64, calls int) {
		t.Helper()
		round := r.apply(&Round{Messages: []Message{update("c", "burn", "")}})
		wantStatus(t, round.Results[0], StatusTrapped)
		if got := round.Results[0].Fuel; got != fuel || round.Fuel != fuel {
			t.Errorf("%s: the message used %d units of fuel and its round %d, want %d", when, got, round.Fuel, fuel)
		}
		r.one(update("c", "fan", ""))
		r.apply(&Round{})
		ran := 20
		for _, q := range r.state.canister(1).Queue {
			if !q.Response {
				ran--
			}
		}
		if ran != calls {
			t.Errorf("%s: one round ran %d calls, want %d", when, ran, calls)
		}
		r.rest()
	}
	wantStatus(t, r.one(limits("", "TurnFuel=1000000")), StatusReplied)
	check("rule set 4", 0, 20)
	wantStatus(t, r.one(Charter{Cluster: ClusterIdentity{1}, Rules: Rules5}.Message()), StatusReplied)
	r = r.restored(r.cfg)
	check("before the upgrade", 0, 20)
	module := r.state.canister(1).live.Module().Program.Original
	wantStatus(t, r.one(Message{Kind: KindUpgrade, Canister: "c", Module: module}), StatusReplied)
	check("after the upgrade", 4_999_998, 1)
	r = r.restored(r.cfg)
	check("after a restore", 4_999_998, 1)
}
