package fsm

import (
	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/pagetrie"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// Contents is a decoded copy of a checkpoint's state table, for tools.
type Contents struct {
	Round        RoundNumber
	Time         int64
	NextSession  SessionID
	NextCanister CanisterID
	Limits       Limits
	Rules        Rules
	Cluster      ClusterIdentity
	Sessions     []SessionContents // in the order of the table
	Canisters    []CanisterContents
	// Parts describes the rest of the cluster's state, by name. Equal parts have equal texts.
	Parts  map[string]string
	Cycles CycleTotals
}

// SessionContents is one session: its newest message and that message's result.
type SessionContents struct {
	ID           SessionID
	LastUse      uint64
	Sequence     uint64
	Result       Result
	ReplyDropped bool
}

// CanisterContents is one canister without its pages.
type CanisterContents struct {
	ID        CanisterID
	Name      string
	Module    canister.ModuleHash
	CodeBytes uint64
	Globals   []canister.Global
	// Rules are those under which its module was installed.
	Rules Rules
	// CertifiedData is the data set by ic0.certified_data_set.
	CertifiedData []byte
	// Controllers are the principals that may manage the canister.
	Controllers [][]byte
	Version     uint64
	Life        Life
	Timer       uint64
	// NextContext and NextCall are the numbers that its next call context and its next call get.
	NextContext, NextCall uint64
	// Stopping counts the requests that wait for it to stop.
	Stopping int
	// Queued, Outstanding and Contexts count the input queue's items, unanswered calls and open call contexts. Traffic
	// covers all three and the pending stop requests.
	Queued, Outstanding, Contexts int
	Traffic                       pagetrie.Hash
	// Memory, Stable and Code name the checkpoint's memories that hold its linear memory, its stable memory and its
	// module.
	Memory, Stable, Code string
	// Cycles is its balance, and InFlight the cycles of its queue, contexts and stop requests.
	Cycles, InFlight Cycles
	// Details describes its settings, history and snapshots, by name.
	Details map[string]string `json:",omitempty"`
}

// ReadContents reads the state table of a checkpoint. It reads no pages.
func ReadContents(c *snapshot.Checkpoint) (*Contents, error) {
	table, err := tableOf(c)
	if err != nil {
		return nil, err
	}
	out := &Contents{Round: table.Round, Time: table.Time, NextSession: table.NextSession, NextCanister: table.NextCanister, Limits: table.Limits,
		Rules: table.Rules, Cluster: table.Cluster}
	var state State
	if err := state.loadParts(table.parts); err != nil {
		return nil, err
	}
	out.Parts = state.describeParts()
	out.Cycles = state.cycleTotals()
	for _, s := range table.Sessions {
		if s != nil {
			out.Sessions = append(out.Sessions, s.contents())
		}
	}
	for i := range table.Canisters {
		c := table.Canisters[i].contents()
		out.Canisters = append(out.Canisters, c)
		out.Cycles.Balances, out.Cycles.InFlight = out.Cycles.Balances.Add(c.Cycles), out.Cycles.InFlight.Add(c.InFlight)
	}
	return out, nil
}

func (s *session) contents() SessionContents {
	return SessionContents{ID: s.ID, LastUse: s.LastUse, Sequence: s.Sequence, Result: s.Result, ReplyDropped: s.ReplyDropped}
}

func (t *CanisterTable) contents() CanisterContents {
	h := &t.Head
	out := CanisterContents{ID: h.ID, Name: h.Name, Module: h.Module, CodeBytes: t.CodeBytes, Globals: t.Globals, Rules: t.Rules,
		CertifiedData: t.CertifiedData, Controllers: h.Controllers, Version: h.Version, Life: h.Life, Timer: h.Timer,
		NextContext: uint64(h.NextContext), NextCall: uint64(h.NextCall), Stopping: len(h.Stops),
		Queued: len(t.Queue), Outstanding: len(t.Calls), Contexts: len(t.Contexts),
		Traffic: hashValue("lockstep/contents", []any{h.Stops, t.Contexts, t.Calls, t.Queue}),
		Memory:  memoryName(h.ID), Stable: stableName(h.ID), Code: codeName(h.ID)}
	if t.extra != nil {
		out.Cycles, out.Details = t.extra.Cycles, t.extra.describe()
		out.InFlight = (&callState{Contexts: t.Contexts, Queue: t.Queue, Stops: h.Stops}).inFlight()
	}
	return out
}
