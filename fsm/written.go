package fsm

import (
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// namedMemory is a memory of a checkpoint as a version of the page store.
type namedMemory struct {
	name    string
	version memstore.Version
	root    pagetrie.Hash
}

// memories lists the memories of a state. The cost is constant per canister, since their roots are cached.
func (w *world) memories(s *State) []namedMemory {
	out := make([]namedMemory, 0, 3*len(s.canisters))
	for _, c := range s.canisters {
		memories := []namedMemory{{name: memoryName(c.ID), version: c.State.Memory}, {name: stableName(c.ID), version: c.State.Stable},
			{name: codeName(c.ID), version: c.Code}}
		if len(c.chunks.list) > 0 {
			memories = append(memories, namedMemory{name: chunksName(c.ID), version: c.chunks.pages})
		}
		for _, m := range memories {
			m.root = m.version.Pages.Root(w.pages)
			out = append(out, m)
		}
	}
	return out
}

// wrote records the memories of the last checkpoint written from or restored into this world. The next checkpoint then
// needs only the difference of two tries with shared structure. Only the tries are retained, not their pages: handles
// are never reused, so a stale handle only signals that the page differs.
func (w *sharedWorld) wrote(s *State) {
	names := map[string]namedMemory{}
	for _, m := range w.memories(s) {
		names[m.name] = m
	}
	w.newest.Store(&names)
}

// since returns the memories recorded by wrote, by name.
func (w *sharedWorld) since() map[string]namedMemory {
	if names := w.newest.Load(); names != nil {
		return *names
	}
	return nil
}
