package fsm

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/pagetrie"
)

// The setting wasm_memory_limit becomes a canister's Limits.MemoryBytes, which is whole pages up to maxMemoryBytes.
// From Rules5 on it may be any number up to maxMemorySetting, and canister_status reports it as it was given.
const (
	maxMemoryBytes   = 4 << 30
	maxMemorySetting = 1 << 48
)

// memorySetting is a canister's wasm_memory_limit as it was given, with the limit that resulted from it.
type memorySetting struct {
	_ struct{} `cbor:",toarray"`

	Canister         CanisterID
	Given, Effective uint64
}

// memorySettings is the part of the state that holds the memory settings that differ from their effective limits,
// ascending by canister. The list is immutable.
type memorySettings struct {
	list []memorySetting
	sum  pagetrie.Hash
}

func (p *memorySettings) set(list []memorySetting) {
	if *p = (memorySettings{}); len(list) > 0 {
		*p = memorySettings{list, hashValue("lockstep/memory-settings/1", list)}
	}
}

func (p *memorySettings) hash() pagetrie.Hash { return p.sum }
func (p *memorySettings) stored() any         { return p.list }
func (p *memorySettings) summary() string     { return fmt.Sprintf("%d canisters", len(p.list)) }

func (p *memorySettings) load(encoded []byte) error {
	var list []memorySetting
	if err := decMode.Unmarshal(encoded, &list); err != nil {
		return err
	}
	if !slices.IsSortedFunc(list, byCanister) {
		return errors.New("they are not in order")
	}
	p.set(list)
	return nil
}

func byCanister(a, b memorySetting) int { return cmp.Compare(a.Canister, b.Canister) }

// put replaces a canister's entry. If s.Given equals s.Effective, it only removes the entry.
func (p *memorySettings) put(s memorySetting) {
	at, found := slices.BinarySearchFunc(p.list, s, byCanister)
	before, after := p.list[:at], p.list[at:]
	if found {
		after = after[1:]
	}
	if s.Given != s.Effective {
		p.set(slices.Concat(before, []memorySetting{s}, after))
	} else if found {
		p.set(slices.Concat(before, after))
	}
}

// of returns the wasm_memory_limit to report for a canister. A later change of MemoryBytes overrides the setting.
func (p *memorySettings) of(c *canisterRecord) uint64 {
	at, found := slices.BinarySearchFunc(p.list, memorySetting{Canister: c.ID}, byCanister)
	if found && p.list[at].Effective == c.Limits.MemoryBytes {
		return p.list[at].Given
	}
	return c.Limits.MemoryBytes
}

// noteMemorySetting records the wasm_memory_limit that a request has given to a canister, if any.
func (w *roundWork) noteMemorySetting(id CanisterID, s *canisterSettings) {
	if s.memoryGiven != nil {
		w.next.memory.put(memorySetting{Canister: id, Given: *s.memoryGiven, Effective: s.limits.MemoryBytes})
	}
}
