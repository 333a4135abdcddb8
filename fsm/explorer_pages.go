package fsm

import (
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// Memories returns the linear memory of a canister in the current state, and the memory whose first codeBytes bytes
// are its module. They stay readable for as long as a SavedState of this moment does. An unknown canister has empty
// ones.
func (e *Explorer) Memories(id CanisterID) (memory, code memstore.Version, codeBytes uint64) {
	c := e.m.state.canister(id)
	if c == nil {
		return memory, code, 0
	}
	return c.State.Memory, c.Code, c.CodeBytes
}

// Page is like StateView.Page, for a result of Memories.
func (e *Explorer) Page(m memstore.Version, page uint64) (bytes []byte, err error) {
	defer pagetrie.CatchUnreadable(&err)
	if handle, ok := m.Pages.Get(page); ok {
		bytes = append(bytes, e.m.pages.Page(handle)...)
	}
	return bytes, nil
}
