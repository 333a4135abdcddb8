package fsm

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// The setting wasm_memory_limit becomes a canister's Limits.MemoryBytes, which is whole pages up to maxMemoryBytes.
// From Rules5 on it may be any number up to maxMemorySetting, and canister_status reports it as it was given.
//
// It may then also be less than the memory's size. Such a canister is over its limit: it keeps its MemoryBytes, and
// rejects calls of update methods. That ends with a higher limit, or with new code or a snapshot that fits the setting.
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

// bound returns the MemoryBytes that a canister's setting asks for. It is less than c.Limits.MemoryBytes if and only if
// the canister is over its limit.
func (p *memorySettings) bound(c *canisterRecord) uint64 {
	given := p.of(c)
	if given == 0 {
		return c.Limits.MemoryBytes
	}
	return min(given-given%memstore.WasmPageSize, c.Limits.MemoryBytes)
}

// limitsForNewCode returns the limits under which a canister gets its next module.
func (p *memorySettings) limitsForNewCode(c *canisterRecord) canister.Limits {
	l := c.Limits
	l.MemoryBytes = p.bound(c)
	return l
}

// enforce lowers a canister's MemoryBytes to its setting. Its instance must have been created with limitsForNewCode.
func (p *memorySettings) enforce(c *canisterRecord) {
	if bound := p.bound(c); bound != c.Limits.MemoryBytes {
		p.put(memorySetting{Canister: c.ID, Given: p.of(c), Effective: bound})
		c.Limits.MemoryBytes = bound
	}
}

// overMemoryLimit returns the reject for in, if it calls an update method of a canister that is over its limit.
func (t *turn) overMemoryLimit(in *canister.Input) (_ Result, over bool) {
	c, settings := &t.record, &t.round.next.memory
	if in.Entry != canister.EntryUpdate || settings.bound(c) == c.Limits.MemoryBytes {
		return Result{}, false
	}
	if kind, _ := c.live.Module().Program.Method(in.Method); kind != program.Update {
		return Result{}, false
	}
	return rejected(codeError, "canister %q has %d bytes of memory, more than its wasm_memory_limit of %d",
		c.Name, c.live.State().Memory.Size.Bytes(), settings.of(c)), true
}

// noteMemorySetting records the wasm_memory_limit that a request has given to a canister, if any.
func (w *roundWork) noteMemorySetting(id CanisterID, s *canisterSettings) {
	if s.memoryGiven != nil {
		w.next.memory.put(memorySetting{Canister: id, Given: *s.memoryGiven, Effective: s.limits.MemoryBytes})
	}
}
