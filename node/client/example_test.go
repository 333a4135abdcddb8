package client_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/client"
)

// greeter is a canister whose update method "greet" replies "hello".
const greeter = `(module
  (import "ic0" "msg_reply_data_append" (func $append (param i32 i32)))
  (import "ic0" "msg_reply" (func $reply))
  (memory 1)
  (data (i32.const 0) "hello")
  (func (export "canister_update greet") (call $append (i32.const 0) (i32.const 5)) (call $reply)))`

// This example installs and calls a canister in a session, which makes retries safe.
func Example() {
	cluster := startCluster(1) // see the example of package node
	defer cluster.stop()

	c, err := client.New(client.Config{Addresses: []string{cluster.nodes[0].HTTPAddr()}, Timeout: time.Minute})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	session, err := c.OpenSession(ctx)
	if err != nil {
		log.Fatal(err)
	}
	install := fsm.Message{Kind: fsm.KindInstall, Module: []byte(greeter)}
	if _, err := session.Change(ctx, "greeter", install); err != nil {
		log.Fatal(err)
	}
	response, err := session.Update(ctx, "greeter", "greet", nil)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(response.Status, response.ReplyText)
	// Output: replied hello
}
