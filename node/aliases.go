package node

import (
	"context"

	"github.com/lockstep-raft/lockstep/node/client"
	"github.com/lockstep-raft/lockstep/node/internal/membership"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
	"github.com/lockstep-raft/lockstep/node/preflight"
)

// Types of the in-process API.
type (
	// Peer holds a replica's ID and the host:port of its Raft and HTTP ports.
	Peer = wire.Peer
	// Answer is an fsm.Result with the Index, Time and Root of its round.
	Answer = wire.Answer
)

// Greeter performs the handshake between replicas. Raft messages may arrive only from peers that have passed it.
type Greeter = membership.Handshaker

// OutcomeOf returns the outcome of a failed call to a Node: OutcomeRefused if err shows that the call did not take
// effect, and otherwise OutcomeUnknown.
func OutcomeOf(err error) Outcome { return wire.OutcomeOf(err) }

// The JSON types of the HTTP API. For their fields, see package node/internal/wire.
type (
	// Response is the result of a call that reached the state machine.
	Response = wire.Response
	// Outcome says whether a failed call may have taken effect.
	Outcome = wire.Outcome
	// State is the lifecycle state of a node.
	State = wire.State
	// StatusReport is the body of GET /v1/status.
	StatusReport = wire.StatusReport
	// BusyReport names the canister methods that delay the next round.
	BusyReport = wire.BusyReport
	// CrashLoopReport describes a round in which a replica keeps dying.
	CrashLoopReport = wire.CrashLoopReport
	// CanisterReport describes one canister in a StatusReport.
	CanisterReport = wire.CanisterReport
	// CheckpointStatus describes a node's checkpoints.
	CheckpointStatus = wire.CheckpointStatus
	// DivergenceReport names the round and the roots at which a replica diverged.
	DivergenceReport = wire.DivergenceReport
	// FolderReport says up to which log entry a directory is readable.
	FolderReport = wire.FolderReport
	// LostCommitReport names a quarantined log with committed entries that the cluster no longer has.
	LostCommitReport = wire.LostCommitReport
	// WriterReport describes the writer of an archive.
	WriterReport = wire.WriterReport
	// MismatchReport says why the handshake with a peer fails.
	MismatchReport = wire.MismatchReport
	// PeerReport holds the ID and the addresses of a member.
	PeerReport = wire.PeerReport
	// RaftIndexes are Raft's positions in the log.
	RaftIndexes = wire.RaftIndexes
	// TransferReport describes a checkpoint transfer to or from a node.
	TransferReport = wire.TransferReport
	// RootsReport is the body of GET /v1/roots.
	RootsReport = wire.RootsReport
	// RootReport is the state root after one round.
	RootReport = wire.RootReport
	// ClusterReport is the body of GET /v1/cluster.
	ClusterReport = wire.ClusterReport
	// ReplicaReport is one replica's status, or the reason why it is unavailable.
	ReplicaReport = wire.ReplicaReport
	// AuditReport is the result of a memory audit that found no difference.
	AuditReport = wire.AuditReport
	// LogReport is the body of GET /v1/logs.
	LogReport = wire.LogReport
	// LogLine is a line that a node logged or a canister printed.
	LogLine = wire.LogLine
	// MemberChange asks to add, remove, replace, demote or move a member.
	MemberChange = wire.MemberChange
	// MembersReport lists the members and the change in progress.
	MembersReport = wire.MembersReport
	// MemberReport describes one member.
	MemberReport = wire.MemberReport
	// StateReport summarises a state that a replica has pinned for reading (see HeldState), with a hash of each part.
	StateReport = wire.StateReport
	// PartReport describes one part of a pinned state: a canister, or a shard of the session table.
	PartReport = wire.PartReport
	// ReadRequest selects what to read from a state that a replica has pinned (see HeldState).
	ReadRequest = wire.ReadRequest
	// ReadReply holds the parts that a ReadRequest selected.
	ReadReply = wire.ReadReply
	// CanisterState is a canister without its pages.
	CanisterState = wire.CanisterState
	// MemoryReport describes one memory of a canister.
	MemoryReport = wire.MemoryReport
	// NodeRef identifies a node of a page trie.
	NodeRef = wire.NodeRef
	// TrieNode is the JSON form of a pagetrie.View.
	TrieNode = wire.TrieNode
)

// The outcomes of a failed call.
const (
	OutcomeRefused = wire.OutcomeRefused // it did not take effect
	OutcomeUnknown = wire.OutcomeUnknown // it may have taken effect, or may still do so
)

// The states of a node. Only a running node accepts calls.
const (
	StateStarting  = wire.StateStarting  // the data directory is being opened
	StateRunning   = wire.StateRunning   // the replica is running
	StateRepairing = wire.StateRepairing // the replica is restarting inside the node
	StateDiverged  = wire.StateDiverged  // the state differs from the leader's
	StateFailed    = wire.StateFailed    // the disk or the host failed
	StateStopped   = wire.StateStopped   // the node was stopped
	StateRemoved   = wire.StateRemoved   // the node is no longer a member
)

// The types of package client, which documents their methods.
type (
	// Client calls a cluster over HTTP.
	Client = client.Client
	// ClientConfig configures a Client.
	ClientConfig = client.Config
	// CallError is the error of a call that returned no result. It says whether the call may have taken effect.
	CallError = client.CallError
	// Session sends numbered messages, each of which runs at most once however often it is retried.
	Session = client.Session
	// HeldState is the state after one round, which a replica has pinned so that a client can read it.
	HeldState = client.HeldState
	// Backup is a checkpoint that is being downloaded.
	Backup = client.Backup
)

// NewestRound is [client.NewestRound].
const NewestRound = client.NewestRound

// ErrAuditMismatch is [client.ErrAuditMismatch].
var ErrAuditMismatch = client.ErrAuditMismatch

// ErrCompacted is [client.ErrCompacted].
var ErrCompacted = client.ErrCompacted

// NewClient calls [client.New].
func NewClient(cfg ClientConfig) (*Client, error) { return client.New(cfg) }

// WithAccepted calls [client.WithAccepted].
func WithAccepted(ctx context.Context, risks ...preflight.Risk) context.Context {
	return client.WithAccepted(ctx, risks...)
}

// WithCaller calls [client.WithCaller].
func WithCaller(ctx context.Context, caller []byte) context.Context {
	return client.WithCaller(ctx, caller)
}
