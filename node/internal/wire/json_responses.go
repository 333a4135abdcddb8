package wire

import (
	"encoding/hex"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
)

// RootReport is one line of /v1/roots.
type RootReport struct {
	Round uint64 `json:"round"`
	Root  string `json:"root"`
}

// RootReports converts attestations to their JSON form.
func RootReports(roots []fsm.Attestation) []RootReport {
	out := make([]RootReport, len(roots))
	for i, a := range roots {
		out[i] = RootReport{Round: uint64(a.Round), Root: hex.EncodeToString(a.Root[:])}
	}
	return out
}

// RootsReport is the body of /v1/roots: roots of consecutive rounds, ascending.
type RootsReport struct {
	Node  string       `json:"node"`
	State State        `json:"state"`
	Roots []RootReport `json:"roots"`
}

// AuditReport is the answer to POST /v1/audit: the replica has compared all live memory and found no difference.
type AuditReport struct {
	Node string `json:"node"`
	fsm.AuditResult
}

// ClusterReport is the body of /v1/cluster: the status of every replica.
type ClusterReport struct {
	Cluster  string          `json:"cluster"`
	Time     time.Time       `json:"time"`
	Replicas []ReplicaReport `json:"replicas"`
}

// ReplicaReport is one replica's status, or the reason why it is unavailable.
type ReplicaReport struct {
	ID     string        `json:"id"`
	HTTP   string        `json:"http"`
	Status *StatusReport `json:"status,omitempty"`
	Error  string        `json:"error,omitempty"`
}

// LogLine is a line of a node's log, or something that a canister has printed.
type LogLine struct {
	// Number counts the lines of a node's process, from 1.
	Number uint64    `json:"number"`
	Time   time.Time `json:"time"`
	// RoundTime is the time of the round that logged the line, or 0. Unlike Time, it is the same in a replay.
	RoundTime int64 `json:"-"`
	// Canister is the ID of the canister that printed the text, or 0 for the node. Name is set if the canister still
	// exists.
	Canister uint64 `json:"canister,omitempty"`
	Name     string `json:"name,omitempty"`
	Level    string `json:"level"`
	Text     string `json:"text"`
}

// LogReport is the body of /v1/logs.
type LogReport struct {
	Node string `json:"node"`
	// Leads is set if the node believes that it is the leader. Linearizable queries run there, so only its log has
	// their output.
	Leads bool `json:"leads,omitempty"`
	// Next is the line number for the next request. Lost counts requested lines that were already evicted.
	Next  uint64    `json:"next"`
	Lost  uint64    `json:"lost,omitempty"`
	Lines []LogLine `json:"lines"`
}
