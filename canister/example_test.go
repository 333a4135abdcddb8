//go:build cgo

package canister_test

import (
	"fmt"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/memstore"
)

const counterWAT = `(module
  (import "ic0" "msg_reply_data_append" (func $append (param i32 i32)))
  (import "ic0" "msg_reply" (func $reply))
  (memory 1)
  (func $add (i32.store8 (i32.const 0) (i32.add (i32.load8_u (i32.const 0)) (i32.const 1))))
  (func (export "canister_update add") (call $add) (call $append (i32.const 0) (i32.const 1)) (call $reply))
  (func (export "canister_update add_and_trap") (call $add) unreachable))`

// Each message is a transaction: a trap undoes its writes.
func Example() {
	engine, err := canister.NewEngine(canister.EngineConfig{})
	check(err)
	defer engine.Close()
	store, err := memstore.OpenStore(memstore.StoreConfig{})
	check(err)
	defer store.Close()
	config := canister.Config{
		Engine: engine, Store: store, Tracker: memstore.TrackerAuto, Limits: canister.DefaultLimits(),
	}

	wasm, err := canister.ParseWAT([]byte(counterWAT))
	check(err)
	program, err := config.Prepare(wasm)
	check(err)
	module, err := engine.Compile(program)
	check(err)
	counter, outcome, err := canister.Install(config, module, canister.Env{}, nil)
	check(err)
	if outcome.Status != canister.Replied {
		panic(outcome.Text)
	}
	defer counter.Close()

	for _, method := range []string{"add", "add_and_trap", "add"} {
		outcome, err := counter.Update(canister.Env{}, canister.Message{Method: method})
		check(err)
		fmt.Println(method, outcome.Status, outcome.Reply)
	}
	// Output:
	// add replied [1]
	// add_and_trap trapped []
	// add replied [2]
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
