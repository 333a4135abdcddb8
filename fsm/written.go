package fsm

import (
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// namedMemory is one memory of a state, with its name in a checkpoint and the root hash of its pages.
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

// wrote records s as the state of the last checkpoint that was written from this world or restored into it. The next
// checkpoint finds its dirty pages by comparing page tries with those of s, which is cheap because they share nodes.
// Only the tries are retained, not their pages. That is safe because page handles are never reused: the handle of a
// freed page can only compare as different.
func (w *sharedWorld) wrote(s *State) {
	w.newest.Store(new(byName(w.memories(s))))
}

func byName(memories []namedMemory) map[string]namedMemory {
	names := make(map[string]namedMemory, len(memories))
	for _, m := range memories {
		names[m.name] = m
	}
	return names
}

// since returns the memories of the last checkpoint, as recorded by wrote, keyed by name. It returns nil if there are
// none.
func (w *sharedWorld) since() map[string]namedMemory {
	if names := w.newest.Load(); names != nil {
		return *names
	}
	return nil
}
