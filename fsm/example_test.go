//go:build cgo

package fsm_test

import (
	"fmt"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/memstore"
)

const counterWAT = `(module
  (import "ic0" "msg_reply_data_append" (func $append (param i32 i32)))
  (import "ic0" "msg_reply" (func $reply))
  (memory 1)
  (func $add (i32.store8 (i32.const 0) (i32.add (i32.load8_u (i32.const 0)) (i32.const 1))))
  (func (export "canister_update add") (call $add) (call $append (i32.const 0) (i32.const 1)) (call $reply)))`

// Two replicas with different dirty-page trackers apply the same round and reach the same root.
func Example() {
	engine, err := canister.NewEngine(canister.EngineConfig{})
	check(err)
	defer engine.Close()
	wasm, err := canister.ParseWAT([]byte(counterWAT))
	check(err)
	round := &fsm.Round{Time: 1, Messages: []fsm.Message{
		{Kind: fsm.KindInstall, Canister: "counter", Module: wasm},
		{Kind: fsm.KindUpdate, Canister: "counter", Method: "add"},
		{Kind: fsm.KindUpdate, Canister: "counter", Method: "add"},
	}}

	apply := func(tracker memstore.Tracker) *fsm.RoundResult {
		machine, err := fsm.New(fsm.Config{Engine: engine, Tracker: tracker})
		check(err)
		defer machine.Close()
		result, err := machine.ApplyRound(1, round)
		check(err)
		return result
	}
	a, b := apply(memstore.TrackerAuto), apply(memstore.TrackerCompare)
	fmt.Println("last replies:", a.Results[2].Reply, b.Results[2].Reply)
	fmt.Println("same root:", a.Root == b.Root)
	// Output:
	// last replies: [2] [2]
	// same root: true
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
