package fsm

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
)

// greedyWAT touches memory. "forever" touches page after page until it is stopped. "grow" grows as far as it can, and
// replies with its size in 64 KiB pages. "little" uses the fuel for many pages but touches none.
const greedyWAT = `(module
  (import "ic0" "msg_reply" (func $reply))
  (import "ic0" "msg_reply_data_append" (func $append (param i32 i32)))
  (memory 2048)
  (func (export "canister_update forever") (local $at i32)
    (loop $l
      (i32.store (local.get $at) (i32.add (i32.load (local.get $at)) (i32.const 1)))
      (local.set $at (i32.and (i32.add (local.get $at) (i32.const 4096)) (i32.const 0x7ffffff)))
      (br $l)))
  (func (export "canister_update grow")
    (loop $l (br_if $l (i32.ne (memory.grow (i32.const 1024)) (i32.const -1))))
    (i64.store (i32.const 0) (i64.extend_i32_u (memory.size)))
    (call $append (i32.const 0) (i32.const 8)) (call $reply))
  (func (export "canister_update little") (local $n i32)
    (loop $l (br_if $l (i32.lt_u (local.tee $n (i32.add (local.get $n) (i32.const 1))) (i32.const 15500))))
    (call $reply)))`

// greedyCluster has a canister that touches memory, number 1, and one that calls it, under rules.
func greedyCluster(t *testing.T, rules Rules) *replica {
	t.Helper()
	r := newReplica(t, Config{Engine: newEngine(t, canister.OptSpeed, sharedCache)})
	wantStatus(t, r.one(Charter{Cluster: ClusterIdentity{1}, Rules: rules}.Message()), StatusReplied)
	wantStatus(t, r.one(Message{Kind: KindInstall, Canister: "greedy", Module: must(canister.ParseWAT([]byte(greedyWAT)))}), StatusReplied)
	wantStatus(t, r.one(Message{Kind: KindInstall, Canister: "caller", Module: puppet(t, "")}), StatusReplied)
	return r
}

// Under Rules2, a canister that touches memory until it ends is ended after 20 million units of fuel, and has no more than 128 MiB.
func TestRules2_BoundsExecutions(t *testing.T) {
	r := greedyCluster(t, Rules2)
	if got := r.one(update("greedy", "forever", "")); got.Status != StatusOutOfFuel || got.Fuel != 20_000_000 {
		t.Errorf("%s after %d units", got.Status, got.Fuel)
	}
	wantNumber(t, r.one(update("greedy", "grow", "")), 128<<20>>16)
	if got, old := r.Limits(), DefaultLimits(); got.Canister.InstallFuel != old.Canister.InstallFuel || old.Canister.Fuel != 4_000_000_000 {
		t.Errorf("limits %+v, under the oldest rules %+v", got, old)
	}
}

// Under Rules2, messages queued at a canister with much memory are spread over rounds according to the pages that they
// can touch.
func TestPagesCountInATurn(t *testing.T) {
	const calls = 12
	taken := map[Rules][]int{}
	for _, rules := range []Rules{Rules1, Rules2} {
		r := greedyCluster(t, rules)
		var s script
		for range calls {
			s += call{to: 1, method: "little"}.script()
		}
		wantStatus(t, r.one(run("caller", s+reply(""))), StatusReplied)
		before := calls
		for before > 0 {
			r.apply(&Round{})
			left := r.Status().Canisters[0].Queued
			taken[rules], before = append(taken[rules], before-left), left
		}
	}
	if got := taken[Rules1]; len(got) != 1 {
		t.Errorf("under the oldest rules rounds take %v", got)
	}
	if got := taken[Rules2]; len(got) != 6 || got[0] != 2 {
		t.Errorf("under Rules2 rounds take %v", got)
	}
}

// Real programs run within the limits of a new cluster.
func TestGuestsRunInNewClusters(t *testing.T) {
	files, err := filepath.Glob("../testdata/guest/*.wasm")
	if err != nil || len(files) == 0 {
		t.Fatal(files, err)
	}
	r := newReplica(t, Config{Engine: newEngine(t, canister.OptNone, sharedCache)})
	wantStatus(t, r.one(Charter{Cluster: ClusterIdentity{1}, Rules: NewestRules}.Message()), StatusReplied)
	for _, file := range files {
		module, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		name := strings.TrimSuffix(filepath.Base(file), ".wasm")
		if got := r.one(Message{Kind: KindInstall, Canister: name, Module: module, Arg: []byte("DIDL\x00\x00")}); got.Status != StatusReplied {
			t.Errorf("install %s: %s: %s", name, got.Status, got.Text)
		}
	}
}

// A page of stable memory that a message changes first costs 900 units more under Rules2, so that heap and stable memory together hold
// no round for long.
func TestChangedStablePagesCost(t *testing.T) {
	const pages = 500
	module := must(canister.ParseWAT([]byte(`(module
  (import "ic0" "msg_reply" (func $reply))
  (import "ic0" "stable64_grow" (func $grow (param i64) (result i64)))
  (import "ic0" "stable64_write" (func $write (param i64 i64 i64)))
  (memory 1)
  (func (export "canister_init") (drop (call $grow (i64.const 100))))
  (func (export "canister_update write") (local $at i64)
    (loop $l
      (call $write (local.get $at) (i64.const 0) (i64.const 8))
      (call $write (local.get $at) (i64.const 0) (i64.const 8))
      (br_if $l (i64.lt_u (local.tee $at (i64.add (local.get $at) (i64.const 4096))) (i64.const ` + fmt.Sprint(pages*4096) + `))))
    (call $reply)))`)))
	fuel := map[Rules]uint64{}
	for _, rules := range []Rules{Rules1, Rules2} {
		r := newReplica(t, Config{Engine: newEngine(t, canister.OptSpeed, sharedCache)})
		wantStatus(t, r.one(Charter{Cluster: ClusterIdentity{1}, Rules: rules}.Message()), StatusReplied)
		wantStatus(t, r.one(Message{Kind: KindInstall, Canister: "c", Module: module}), StatusReplied)
		got := r.one(update("c", "write", ""))
		wantStatus(t, got, StatusReplied)
		fuel[rules] = got.Fuel
	}
	if more := fuel[Rules2] - fuel[Rules1]; more < 900*pages || more > 910*pages {
		t.Errorf("%d pages cost %d units more", pages, more)
	}
}
