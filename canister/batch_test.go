package canister

import (
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/lockstep-raft/lockstep/memstore"
)

// Each method first changes memory, a global and the certified data, and prints. Then it does what its name says.
const batchWAT = `(module
  (import "ic0" "msg_reply_data_append" (func $append (param i32 i32)))
  (import "ic0" "msg_reply" (func $reply))
  (import "ic0" "debug_print" (func $print (param i32 i32)))
  (import "ic0" "certified_data_set" (func $certify (param i32 i32)))
  (import "ic0" "stable_grow" (func $more (param i32) (result i32)))
  (import "ic0" "stable_write" (func $write (param i32 i32 i32)))
  (memory 2)
  (global $n (mut i32) (i32.const 1))
  (func $touch
    (global.set $n (i32.add (i32.mul (global.get $n) (i32.const 31)) (i32.add (i32.load (i32.const 0)) (memory.size))))
    (i32.store (i32.and (global.get $n) (i32.const 0x1fff0)) (global.get $n))
    (i32.store (i32.const 0) (i32.rotl (global.get $n) (i32.const 7)))
    (call $print (i32.const 0) (i32.const 4))
    (call $append (i32.const 0) (i32.const 4)) (call $reply))
  (func $change (export "canister_update change") (call $touch) (call $certify (i32.const 0) (i32.const 4)))
  (func (export "canister_query query") (call $touch))
  (func (export "canister_update trap") (call $change) unreachable)
  (func (export "canister_update spin") (call $change) (loop (br 0)))
  (func (export "canister_update grow") (call $change) (drop (memory.grow (i32.const 1))))
  (func (export "canister_update growtrap") (call $change) (drop (memory.grow (i32.const 1))) unreachable)
  (func (export "canister_update more") (call $change) (i32.store (i32.const 0) (call $more (i32.const 1))))
  (func (export "canister_update stable") (call $change) (call $write (i32.const 0) (i32.const 0) (i32.const 4))))`

// A shared transaction changes no outcome, no printed line and no root, under any tracker.
func TestTogetherChangesNothing(t *testing.T) {
	seldom := []string{"query", "trap", "spin", "grow", "growtrap", "more", "stable", "stable", "absent"}
	for seed, tracker := range []memstore.Tracker{memstore.TrackerCompare, memstore.TrackerPrefetch, memstore.Probe().Tracker} {
		s, r := plainSetup(), rand.New(rand.NewPCG(uint64(seed), 0))
		s.tracker, s.rules, s.limits.Fuel = tracker, copyingRules, 50_000
		alone, batched := install(t, s, wat(t, batchWAT)), install(t, s, wat(t, batchWAT))
		redone := 0
		for round := range 100 {
			err := batched.Together(func() error {
				for range r.IntN(40) {
					msg, open := Message{Method: "change"}, len(batched.shared.kept)
					if r.IntN(8) == 0 {
						msg.Method = seldom[r.IntN(len(seldom))]
					}
					want, _ := alone.Update(alone.env(), msg)
					got, err := batched.Update(batched.env(), msg)
					if err != nil || !reflect.DeepEqual(got, want) {
						t.Errorf("%s, round %d, %s: %+v, %v; alone %+v", tracker, round, msg.Method, got, err, want)
					}
					if got.Status == Trapped {
						redone += open
					}
				}
				return nil
			})
			if err != nil || t.Failed() || batched.State().Root(batched.config.Store) != alone.State().Root(alone.config.Store) {
				t.Fatalf("%s: round %d ends differently (%v)", tracker, round, err)
			}
		}
		if redone == 0 || !reflect.DeepEqual(batched.log, alone.log) {
			t.Errorf("%s: %d executions ran again; %d lines were printed, and %d alone", tracker, redone, len(batched.log), len(alone.log))
		}
	}
}

// A round of updates as costly as Motoko's shares one transaction, but the work that a trap repeats stays bounded.
func TestTogetherSharesUpToALimit(t *testing.T) {
	r := install(t, plainSetup(), wat(t, `(module
	  (memory 1)
	  (func (export "canister_update work") (local $i i32)
	    (loop (br_if 0 (i32.lt_u (local.tee $i (i32.add (local.get $i) (i32.const 1))) (i32.const 7000))))))`))
	most := 0
	err := r.Together(func() error {
		for range 300 {
			out, err := r.Update(r.env(), Message{Method: "work"})
			if err != nil || out.Fuel < 40_000 || out.Fuel > 60_000 {
				t.Fatalf("%v, %v: want about 50 000 units of fuel", out, err)
			}
			most = max(most, len(r.shared.kept))
		}
		return nil
	})
	if err != nil || most < 64 || most > 100 {
		t.Errorf("at most %d executions shared a transaction, want 64 to 100 (%v)", most, err)
	}
}
