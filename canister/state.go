package canister

import (
	"encoding/binary"

	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/pagetrie"
	"github.com/lockstep-raft/lockstep/pagetrie/sha256x2"
)

const perWasmPage = memstore.WasmPageSize / memstore.PageSize

// Global is the value of a mutable global: its WebAssembly type code and its bits. Only a v128 uses the high word.
type Global struct {
	Type   byte
	Lo, Hi uint64
}

// State is the part of a canister that persists between messages. It is immutable; the pages of Memory and Stable live
// in the memstore.Store that created them.
type State struct {
	Memory  memstore.Version
	Globals []Global // every mutable global, in order of index
	Stable  memstore.Version
	// CertifiedData is the data set by ic0.certified_data_set, at most 32 bytes. It must not be changed.
	CertifiedData []byte
}

// Kept lists earlier versions of a canister's linear and stable memory that are still in use, such as those of its
// snapshots. See Canister.Keep.
type Kept struct{ Memory, Stable memstore.Shared }

// Root is the Merkle root over all of the state.
//
//	SHA-256("lockstep/canister/2\n" ‖ memory root ‖ stable memory root ‖
//	        count ‖ globals × (type, lo, hi) ‖ length ‖ certified data)
//
// with integers of 64 bits, little endian.
func (s State) Root(h pagetrie.Hasher) pagetrie.Hash {
	memory, stable := s.Memory.Root(h), s.Stable.Root(h)
	b := make([]byte, 0, 1024) // on the stack; enough for 50 globals
	b = append(b, "lockstep/canister/2\n"...)
	b = append(append(b, memory[:]...), stable[:]...)
	b = binary.LittleEndian.AppendUint64(b, uint64(len(s.Globals)))
	for _, g := range s.Globals {
		b = append(b, g.Type)
		b = binary.LittleEndian.AppendUint64(b, g.Lo)
		b = binary.LittleEndian.AppendUint64(b, g.Hi)
	}
	b = binary.LittleEndian.AppendUint64(b, uint64(len(s.CertifiedData)))
	return sha256x2.Sum(append(b, s.CertifiedData...))
}

// fits reports whether s could be a state of p: it has the same types of globals, and its memory is within p's limits.
func (s State) fits(p *program.Program) bool {
	if len(s.Globals) != len(p.Globals) {
		return false
	}
	for i, g := range s.Globals {
		if g.Type != byte(p.Globals[i]) {
			return false
		}
	}
	size := uint64(s.Memory.Size)
	return s.Stable.Size%perWasmPage == 0 && size%perWasmPage == 0 && size >= p.MemoryMin*perWasmPage && size <= p.MemoryMax*perWasmPage
}
