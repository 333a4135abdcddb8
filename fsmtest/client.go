package fsmtest

import (
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/hashicorp/raft"
)

// Client describes a server's requests and their expected responses. In simulated clusters, several clients send
// requests concurrently. Their history must be linearizable: there must be an order of all operations in which the
// model returns the responses that the clients got. In that order, each operation must follow all those that completed
// before it began.
type Client struct {
	// Model returns a new model. Required.
	Model func() Model

	// Operation generates a request, such as "get k3". Include reads, even those that bypass the log. If nil,
	// Options.Command is used.
	Operation func(r *rand.Rand) []byte

	// Do performs an operation on one replica, as the server's handler would. An error means that the outcome is
	// unknown, so return application errors such as "no such key" as the response. Do may be called concurrently, on
	// any replica. If nil, the operation goes through raft.Apply and the response is the state machine's.
	Do func(r *raft.Raft, machine raft.FSM, operation []byte) (answer any, err error)
}

// Model is a simple reference implementation of the server, often a single map. It must keep all state in its fields.
// All of them count as its state, so a counter or an unseeded generator slows the search for an order.
type Model interface {
	// Do performs one operation and returns the response that a client should get.
	Do(operation []byte) (answer any)
}

// validate fails the test if the Client is invalid.
func (c *Client) validate(t testing.TB) {
	t.Helper()
	if c == nil {
		return
	}
	if c.Model == nil {
		t.Fatal("fsmtest: Options.Client needs Model, which creates the reference implementation")
	}
	m := c.Model()
	if m == nil {
		t.Fatal("fsmtest: Client.Model returned nil instead of a model")
	}
	if kind := reflect.TypeOf(m); !ruleFor(kind).HoldsState(kind) {
		t.Fatalf("fsmtest: the state of a %T cannot be seen. Keep it in the fields of a struct", m)
	}
}

// operation generates a client's next request.
func (rn *runner) operation(r *rand.Rand) []byte {
	if rn.Client.Operation == nil {
		return rn.Command(r)
	}
	return rn.Client.Operation(r)
}
