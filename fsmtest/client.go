package fsmtest

import (
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/hashicorp/raft"
)

// Client says what the users of a server ask of it, and what they should be answered. In simulated clusters, several clients ask at once. Their
// answers must be linearizable: there must be one order of all operations in which the model gives the same answers. An operation that began
// after another one had been answered comes after it.
type Client struct {
	// Model makes a new model. It is needed.
	Model func() Model

	// Operation draws what a client asks for, such as "get k3". Reads belong here too, also those that never reach the log.
	// nil means Options.Command.
	Operation func(r *rand.Rand) []byte

	// Do has one replica do an operation, as the server's handler does. An error says that it may have been done or not; whatever a client is to
	// be told, such as "no such key", is an answer. Do may be called by several goroutines, on any replica.
	// nil means raft.Apply: the answer is that of the machine.
	Do func(r *raft.Raft, machine raft.FSM, operation []byte) (answer any, err error)
}

// Model is a machine that is simple enough to be right: one map will often do. Its state is in its fields.
type Model interface {
	// Do does one operation, and gives the answer that a client should get.
	Do(operation []byte) (answer any)
}

// validate ends a test whose client cannot be used.
func (c *Client) validate(t testing.TB) {
	t.Helper()
	if c == nil {
		return
	}
	if c.Model == nil {
		t.Fatal("fsmtest: Options.Client needs Model, which makes what says the right answers")
	}
	switch m := c.Model(); {
	case m == nil:
		t.Fatal("fsmtest: Client.Model returned nil instead of a model")
	case layoutOf(reflect.TypeOf(m)).blank:
		t.Fatalf("fsmtest: the state of a %T cannot be seen. Keep it in the fields of a struct", m)
	}
}

// operation draws what a client asks for.
func (rn *runner) operation(r *rand.Rand) []byte {
	if rn.Client.Operation == nil {
		return rn.Command(r)
	}
	return rn.Client.Operation(r)
}
