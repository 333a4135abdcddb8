package inprocess

import (
	"context"
	"net/http"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/watch"
)

// Config connects a handler to its simulation.
type Config struct {
	// Life ends the handler's streams, and frees what it holds.
	Life context.Context
	// Peers carries the requests to other nodes. node.MachineHandler ignores it.
	Peers http.RoundTripper
	// Queried is called with each answered query, before the client gets it. An error refuses the query. ctx is that
	// of the request, unless the query is stale or in a stream.
	Queried func(ctx context.Context, q fsm.Query, a fsm.Answer, stale bool) error
	// WatchObserver sees the polls of watches. It may be nil. Queried gets their new answers.
	WatchObserver watch.Observer
}

// Machine is a state machine without Raft. Its methods are safe for concurrent use.
type Machine interface {
	// Submit runs a message. wait returns its answer, which is late only if isPending is set.
	Submit(fsm.Message) (wait func(context.Context) (fsm.Answer, error), isPending bool)
	Query(q fsm.Query, stale bool) (fsm.Answer, error)
	// Status needs only the rules, and the ID and name of each canister.
	Status() fsm.MachineStatus
	Interface(canister string) (did string, found bool)
	// WatchSource returns the machine as a hub of watches needs it.
	WatchSource() watch.Source
}
