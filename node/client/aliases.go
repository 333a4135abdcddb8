package client

import "github.com/lockstep-raft/lockstep/node/internal/wire"

// The JSON types of the HTTP API. For their fields, see package node/internal/wire.
type (
	// Response is the result of a call that reached the state machine.
	Response = wire.Response
	// Outcome says whether a failed call may have taken effect.
	Outcome = wire.Outcome
	// StatusReport is the body of GET /v1/status.
	StatusReport = wire.StatusReport
	// RootsReport is the body of GET /v1/roots.
	RootsReport = wire.RootsReport
	// AuditReport is the result of a memory audit that found no difference.
	AuditReport = wire.AuditReport
	// LogReport is the body of GET /v1/logs.
	LogReport = wire.LogReport
	// MemberChange asks to add, remove, replace, demote or move a member.
	MemberChange = wire.MemberChange
	// MembersReport lists the members and the change in progress.
	MembersReport = wire.MembersReport
	// StateReport summarises a state that a replica has pinned for reading (see HeldState), with a hash of each part.
	StateReport = wire.StateReport
	// ReadRequest selects what to read from a state that a replica has pinned (see HeldState).
	ReadRequest = wire.ReadRequest
	// ReadReply holds the parts that a ReadRequest selected.
	ReadReply = wire.ReadReply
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
