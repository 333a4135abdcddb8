package node_test

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/node/client"
)

// greeter is a canister whose update method "greet" replies "hello".
const greeter = `(module
  (import "ic0" "msg_reply_data_append" (func $append (param i32 i32)))
  (import "ic0" "msg_reply" (func $reply))
  (memory 1)
  (data (i32.const 0) "hello")
  (func (export "canister_update greet") (call $append (i32.const 0) (i32.const 5)) (call $reply)))`

// This example starts a cluster of one node, installs a canister over HTTP, and calls it in process.
func Example() {
	dir, err := os.MkdirTemp("", "lockstep-example-")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	port, err := node.Reserve()
	if err != nil {
		log.Fatal(err)
	}
	defer port.Close()

	n, err := node.Start(node.Config{
		ID:              "n1",
		ClusterID:       "example",
		DataDir:         dir,
		Peers:           []node.Peer{{ID: "n1", Raft: port.Addr, HTTP: "127.0.0.1:0"}},
		ElectionTimeout: 100 * time.Millisecond,
	})
	if err != nil {
		log.Fatal(err)
	}
	defer n.Stop()

	// The client retries until the node has elected itself.
	c, err := client.New(client.Config{Addresses: []string{n.HTTPAddr()}, Timeout: time.Minute})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if _, err := c.Install(ctx, "greeter", []byte(greeter), nil); err != nil {
		log.Fatal(err)
	}

	answer, err := n.Submit(ctx, fsm.Message{Kind: fsm.KindUpdate, Canister: "greeter", Method: "greet"})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(n.Status().Role, string(answer.Reply))
	// Output: leader hello
}
