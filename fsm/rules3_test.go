package fsm

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
)

// clusterUnder returns a new cluster under a rule set, with the module as canister "c".
func clusterUnder(t *testing.T, rules Rules, wat string) *replica {
	t.Helper()
	r := newReplica(t, Config{Engine: newEngine(t, canister.OptSpeed, sharedCache)})
	wantStatus(t, r.one(Charter{Cluster: ClusterIdentity{1}, Rules: rules}.Message()), StatusReplied)
	module := must(canister.ParseWAT([]byte(wat)))
	wantStatus(t, r.one(Message{Kind: KindInstall, Canister: "c", Module: module}), StatusReplied)
	return r
}

// pricedWAT does everything that Rules2 made more expensive.
const pricedWAT = `(module
  (import "ic0" "stable64_grow" (func $grow (param i64) (result i64)))
  (import "ic0" "stable64_write" (func $write (param i64 i64 i64)))
  (memory 1)
  (func (export "canister_update work")
    (drop (i32.load (i32.const 0)))
    (drop (memory.grow (i32.const 1)))
    (memory.fill (i32.const 0) (i32.const 1) (i32.const 65536))
    (drop (call $grow (i64.const 1)))
    (call $write (i64.const 0) (i64.const 0) (i64.const 65536))))`

func TestRules3_AdmitsWhatRules1Did(t *testing.T) {
	first, third := clusterUnder(t, Rules1, pricedWAT), clusterUnder(t, Rules3, pricedWAT)
	want := first.Limits()
	want.Canister.InstallFuel *= 5
	if got := third.Limits(); got != want || got.Canister.MemoryBytes != 4<<30 {
		t.Errorf("limits %+v, want %+v", got, want)
	}
	work := update("c", "work", "")
	if got, want := third.one(work), first.one(work); got.Status != StatusNoReply || got.Fuel != want.Fuel {
		t.Errorf("%s with %d units of fuel, want %d", got.Status, got.Fuel, want.Fuel)
	}
}

// A cluster that locked its operator out under Rules2 keeps its limits under Rules3, and lets them be changed.
func TestRules3_NoLockout(t *testing.T) {
	for _, low := range []string{"ArgBytes=4", "ModuleBytes=1"} {
		r := clusterUnder(t, Rules2, pricedWAT)
		wantStatus(t, r.one(Message{Kind: KindLimits, Arg: []byte(low)}), StatusReplied)
		before, change := r.Limits(), Message{Kind: KindLimits, Canister: "c", Arg: []byte("Fuel=1000")}
		wantStatus(t, r.one(change), StatusRefused)
		wantStatus(t, r.one(Charter{Cluster: ClusterIdentity{1}, Rules: Rules3}.Message()), StatusReplied)
		if r.Limits() != before {
			t.Errorf("limits %+v, want %+v", r.Limits(), before)
		}
		wantStatus(t, r.one(change), StatusReplied)
		wantStatus(t, r.one(Message{Kind: KindLimits, Arg: []byte("ArgBytes=1000")}), StatusReplied)
	}
}

func TestRules3_TrapNamesTheLimit(t *testing.T) {
	const wat = `(module
  (import "ic0" "stable64_grow" (func $grow (param i64) (result i64)))
  (memory ADDRESS 1)
  (func $heap (drop (memory.grow (ADDRESS.const 65536))))
  (func $stable (drop (call $grow (i64.const 1000000))))
  (func (export "canister_update heap") (call $heap) unreachable)
  (func (export "canister_update stable") (call $stable) unreachable)
  (func (export "canister_update cope") (call $heap) (call $stable))
  (func (export "canister_update trap") unreachable))`
	for _, address := range []string{"i32", "i64"} {
		for _, rules := range []Rules{Rules2, Rules3} {
			r := clusterUnder(t, rules, strings.ReplaceAll(wat, "ADDRESS", address))
			for method, limit := range map[string]string{
				"heap": "MemoryBytes of 4294967296", "stable": "StableBytes of 8589934592", "trap": "",
			} {
				want := "unreachable"
				if rules == Rules3 && limit != "" {
					want = "growth was refused at the limit " + limit + ": unreachable"
				}
				// The refusals of the message before must not leak: a restored replica would not know them.
				round := &Round{Messages: []Message{update("c", "cope", ""), update("c", method, "")}}
				if got := r.apply(round).Results[1].Text; got != want {
					t.Errorf("%s, rules %d, %s: %q, want %q", address, rules, method, got, want)
				}
			}
		}
	}
}
