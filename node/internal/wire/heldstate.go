package wire

import (
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// StateReport is the body of POST /v1/states: a held state, with a hash of each of its parts.
type StateReport struct {
	Node string `json:"node"`
	// ID names the held state in the paths below /v1/states.
	ID           uint64     `json:"id"`
	Round        uint64     `json:"round"`
	Root         string     `json:"root"`
	Index        uint64     `json:"index"`
	Time         int64      `json:"time"`
	NextSession  uint64     `json:"next_session"`
	NextCanister uint64     `json:"next_canister"`
	Limits       fsm.Limits `json:"limits"`
	// Rules are the number of the rule set, Identity tells the cluster from others. See fsm.Charter.
	Rules    fsm.Rules           `json:"rules"`
	Identity fsm.ClusterIdentity `json:"identity"`
	// Sessions are the parts of the session table that are not empty, Canisters all canisters, both ascending.
	Sessions  []PartReport `json:"sessions"`
	Canisters []PartReport `json:"canisters"`
}

// PartReport is a part of a state: one of 4096 of the session table, or a canister.
type PartReport struct {
	Number uint64 `json:"number"`
	Name   string `json:"name,omitempty"`
	Hash   string `json:"hash"`
}

// ReadRequest is the body of POST /v1/states/ID/read: which parts of the held state to answer with. Each list has at most 64
// entries, Nodes at most pagetrie.MaxRefs.
type ReadRequest struct {
	Canisters []uint64 `json:"canisters,omitempty"`
	Sessions  []uint64 `json:"sessions,omitempty"`
	// Memory is the name of a memory, as checkpoints have it; Nodes and Pages are of it.
	Memory string    `json:"memory,omitempty"`
	Nodes  []NodeRef `json:"nodes,omitempty"`
	Pages  []uint64  `json:"pages,omitempty"`
}

// NodeRef names the node of a memory's page trie at Depth on the way to Key.
type NodeRef struct {
	Key   uint64 `json:"key"`
	Depth uint8  `json:"depth"`
}

// ReadReply answers a ReadRequest, in its order. A canister that is not there is absent; a page that is all zero is empty.
type ReadReply struct {
	Canisters []CanisterState       `json:"canisters,omitempty"`
	Sessions  []fsm.SessionContents `json:"sessions,omitempty"`
	Nodes     []TrieNode            `json:"nodes,omitempty"`
	Pages     [][]byte              `json:"pages,omitempty"`
}

// CanisterState is a canister without its pages.
type CanisterState struct {
	Contents fsm.CanisterContents `json:"contents"`
	// Memories are its linear memory, its stable memory and its module.
	Memories []MemoryReport `json:"memories"`
}

// MemoryReport is a memory: its size, the pages in it that are not zero, and the root over those.
type MemoryReport struct {
	Name  string `json:"name"`
	Size  uint64 `json:"size_pages"`
	Pages uint64 `json:"pages"`
	Root  string `json:"root"`
}

// TrieNode is a pagetrie.View; Hashes are 32 bytes each, one behind the other.
type TrieNode struct {
	Kind   pagetrie.Kind `json:"kind"`
	Base   uint64        `json:"base"`
	Shift  uint8         `json:"shift"`
	Used   uint32        `json:"used"`
	Keys   []uint64      `json:"keys,omitempty"`
	Hashes []byte        `json:"hashes"`
}
