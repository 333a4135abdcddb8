package httpapi

import (
	"context"
	"io"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
	"github.com/lockstep-raft/lockstep/node/watch"
)

// Backend is the node behind a server. All methods may be called concurrently.
type Backend interface {
	// State returns the node's lifecycle state.
	State() wire.State
	// Serving returns the replica, or the reason why the node takes no requests.
	Serving() (Replica, error)
	// Current returns the open replica even if it takes no requests, or nil.
	Current() Replica
	// Machine returns the state machine, or nil. It stays readable after the replica has diverged or failed.
	Machine() Machine
	// Peers returns the current members, this node included.
	Peers() []wire.Peer
	// Peer looks up a current member.
	Peer(id string) (wire.Peer, bool)

	// Status, Audit and ChangeMembers are the methods of node.Node with the same names.
	Status() wire.StatusReport
	Audit(context.Context) (wire.AuditReport, error)
	ChangeMembers(context.Context, wire.MemberChange) (wire.MembersReport, error)
}

// Replica is one run of Raft and the state machine. A request keeps its Replica even if the node opens another.
// Errors carry an outcome; see wire.OutcomeOf.
type Replica interface {
	// IsLeader reports whether this replica believes that it is the leader.
	IsLeader() bool
	// Leader returns the leader's ID, or "" if it is unknown.
	Leader() string
	// LastContact returns when a leader was last heard.
	LastContact() time.Time
	// Members returns the membership as this replica knows it.
	Members() wire.MembersReport
	// Identity returns the cluster identity, or zero if the cluster has none yet.
	Identity() fsm.ClusterIdentity
	// Machine returns the state machine.
	Machine() Machine

	// RoundTime returns the timestamp that a round would get if it were proposed now.
	RoundTime() time.Time
	// Advance makes the leader propose a round even if no message is waiting, which brings the state's time up to date.
	// It does not wait.
	Advance()
	// AwaitBootstrap waits until the cluster's bootstrap entry is applied.
	AwaitBootstrap(context.Context) error
	// Submit proposes a message and waits for its result.
	Submit(context.Context, fsm.Message) (wire.Answer, error)
	// Enqueue proposes a message that runs after all that were enqueued before it.
	Enqueue(fsm.Message) (Ticket, error)
	// WaitLinearizable waits until all entries that were committed before the call are applied.
	WaitLinearizable(context.Context) error
	// BeginLinearizable is WaitLinearizable in two steps. It does not block, and the function that it returns waits
	// until all entries that were committed before BeginLinearizable was called are applied.
	BeginLinearizable() (wait func(context.Context) error)
	// Query runs a query on the current local state.
	Query(fsm.Query) (wire.Answer, error)
	// QueryLinearized is Query after WaitLinearizable. It may wait for a round that brings the state's time up to date.
	QueryLinearized(context.Context, fsm.Query) (wire.Answer, error)
	// Watch is watch.Hub.Await, after WaitLinearizable. HintWatches is watch.Hub.Hint.
	Watch(context.Context, watch.Poll) (watch.Answer, error)
	HintWatches(canister string, args []byte)
	// Checkpoint takes a checkpoint, and returns it as a stream together with its length in bytes. An
	// optional one replaces no older checkpoint, and cuts no log.
	Checkpoint(_ context.Context, isOptional bool) (stream io.ReadCloser, size int64, err error)
	// HoldLog keeps the log after an index for an archive's writer, for some minutes and within limits.
	HoldLog(wire.Hold) error
	// Rounds calls the callback for every round in the log after the given index, committed or not. It stops at the
	// first error.
	Rounds(after uint64, each func(wire.LogRound) error) error
}

// Ticket is the handle of a message passed to Replica.Enqueue, through which its result arrives.
type Ticket interface {
	// EndsPending waits for the message's round, and reports whether the message then still waits for other canisters.
	EndsPending(context.Context) bool
	// Wait returns the final result.
	Wait(context.Context) (wire.Answer, error)
}

// Machine is the part of *fsm.Machine that handlers use. No method changes the replicated state.
type Machine interface {
	Status() fsm.MachineStatus
	Limits() fsm.Limits
	Roots(from fsm.RoundNumber, limit int) []fsm.Attestation
	Interface(canister string) (did string, found bool)
	View(context.Context, fsm.RoundNumber) (*fsm.StateView, error)
	Inspect(*fsm.Message) (refusal string, err error)
	Refusal(fsm.Code) string
	Compile(fsm.Code) (hash canister.ModuleHash, refusal string, err error)
	// CodeOf returns the Wasm code that a message needs compiled, such as the module that it installs, so that this can
	// be done before it is proposed.
	CodeOf(*fsm.Message) (code fsm.Code, needed bool)
}
