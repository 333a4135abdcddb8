package fsm

import (
	"fmt"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/pagetrie"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// A checkpoint has two parts. The state table holds everything except pages, as deterministic CBOR. The pages are
// stored as named memories: "canister-<id>" is a canister's linear memory, "stable-<id>" its stable memory,
// "module-<id>" its module, and "chunks-<id>" its uploaded module chunks, if it has any. snapshots_store.go describes
// the memories of canister snapshots.

// StateTable is the part of a checkpoint that is not stored as pages. table.go lists its format versions.
type StateTable struct {
	_ struct{} `cbor:",toarray"`

	Version      uint64
	Index        uint64
	Round        RoundNumber
	Time         int64
	NextSession  SessionID
	NextCanister CanisterID
	Limits       Limits
	Sessions     []*session
	Canisters    []CanisterTable

	Rules   Rules           `cbor:"-"`
	Cluster ClusterIdentity `cbor:"-"`
	parts   []storedPart
}

// CanisterTable is one canister's part of a StateTable.
type CanisterTable struct {
	_ struct{} `cbor:",toarray"`

	Head          canisterHead
	CodeBytes     uint64
	Globals       []canister.Global
	CertifiedData []byte
	Contexts      []*callContext
	Calls         []*outCall
	Queue         []*queued

	Rules  Rules `cbor:"-"`
	chunks []chunk
	extra  *canisterExtra // nil before Rules4
}

// canisterHead holds a canister's fields other than lists and memories. It is one input to the canister's hash.
type canisterHead struct {
	_ struct{} `cbor:",toarray"`

	ID          CanisterID
	Name        string
	Module      canister.ModuleHash
	Controllers [][]byte
	Limits      canister.Limits
	Version     uint64
	Life        Life
	Timer       uint64
	NextContext contextID
	NextCall    callID
	Stops       []origin
}

func (c *canisterRecord) head() canisterHead {
	return canisterHead{ID: c.ID, Name: c.Name, Module: c.Module, Controllers: c.Controllers, Limits: c.Limits, Version: c.Version, Life: c.Life,
		Timer: c.Timer, NextContext: c.NextContext, NextCall: c.NextCall, Stops: c.Stops}
}

// Hashing returns the state machine's hash functions, for snapshot.Config.
func Hashing() snapshot.Hashing {
	return snapshot.Hashing{Page: memstore.HashPage, Pair: memstore.HashPagePair, Pages: memstore.HashPages}
}

func memoryName(id CanisterID) string { return fmt.Sprintf("canister-%d", id) }
func stableName(id CanisterID) string { return fmt.Sprintf("stable-%d", id) }
func codeName(id CanisterID) string   { return fmt.Sprintf("module-%d", id) }
func chunksName(id CanisterID) string { return fmt.Sprintf("chunks-%d", id) }

// checkpoint returns the published state as input for the checkpoint writer. It copies no pages: the writer reads them
// through iterators, so p must stay acquired until the writer is done.
func (p *published) checkpoint() (snapshot.State, error) {
	s, pages := &p.state, p.world.pages
	table := StateTable{Index: p.index, Round: s.Round, Time: s.Time, NextSession: s.NextSession,
		NextCanister: s.NextCanister, Limits: s.Limits, Sessions: s.sessions.all(), Rules: s.Rules, Cluster: s.Cluster}
	out := snapshot.State{Round: uint64(s.Round), Root: p.root}

	memories := p.world.memories(s)
	since := p.world.since()
	for _, m := range memories {
		out.Memories = append(out.Memories, describeMemory(m, since[m.name], pages))
	}
	for _, c := range s.canisters {
		entry := c.table(pages)
		out.Memories = append(out.Memories, c.describeSnapshots(&entry, pages)...)
		table.Canisters = append(table.Canisters, entry)
	}

	var err error
	if table.parts, err = s.storeParts(); err != nil {
		return out, err
	}
	out.Table, err = table.Encode()
	return out, err
}

// table converts the record to its state table entry.
func (c *canisterRecord) table(pages pagetrie.Hasher) CanisterTable {
	return CanisterTable{Head: c.head(), CodeBytes: c.CodeBytes, Globals: c.State.Globals, CertifiedData: c.State.CertifiedData,
		Contexts: c.Contexts, Calls: c.Calls, Queue: c.Queue, Rules: c.Rules, chunks: c.chunks.list, extra: c.extra(pages)}
}

// describeMemory returns the memory m as input for the checkpoint writer. The argument since is the same memory in an
// earlier checkpoint, or zero if there is none. If there is one, the result also lists the pages that differ from it.
func describeMemory(m, since namedMemory, pages *memstore.Store) snapshot.Memory {
	page := func(handle pagetrie.Value) snapshot.Page {
		return snapshot.Page{Hash: pages.HashValue(handle), Bytes: verifiedPage(pages, handle)}
	}

	out := snapshot.Memory{Name: m.name, Size: uint64(m.version.Size), Root: m.root}
	out.Pages = func(yield func(uint64, snapshot.Page) bool) {
		for key, handle := range m.version.Pages.All() {
			if !yield(key, page(handle)) {
				return
			}
		}
	}
	if since.name == "" {
		return out
	}

	// The two tries share all unchanged nodes, so Diff visits only the dirty pages.
	out.SinceRoot = since.root
	out.Changes = func(yield func(uint64, snapshot.Page) bool) {
		for c := range pagetrie.Diff(since.version.Pages, m.version.Pages) {
			changed := snapshot.Page{} // an empty Page means that the page has become zero
			if c.HasNew {
				changed = page(c.New)
			}
			if !yield(c.Key, changed) {
				return
			}
		}
	}
	return out
}

// tableOf decodes a checkpoint's state table and checks it against the manifest.
func tableOf(c *snapshot.Checkpoint) (*StateTable, error) {
	table, err := DecodeTable(c.Table)
	if err != nil {
		return nil, err
	}
	switch {
	case uint64(table.Round) != c.Round:
		return nil, fmt.Errorf("state table is of round %d, the checkpoint of round %d", table.Round, c.Round)
	case table.Index > c.Index:
		return nil, fmt.Errorf("state table is of log index %d, the checkpoint of %d", table.Index, c.Index)
	}
	if err := table.Limits.Validate(); err != nil {
		return nil, fmt.Errorf("state table: %w", err)
	}
	return table, nil
}
