package fsm

import (
	"errors"
	"slices"
	"sync/atomic"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// published is an immutable, reference-counted state after a round, which queries and checkpoints read while later
// rounds run. Its pages are not freed while users is positive. The machine itself holds a reference until it publishes
// the next state.
type published struct {
	state State
	root  pagetrie.Hash
	index uint64
	pin   *memstore.Pin
	users int
	world *sharedWorld
}

// sharedWorld holds the page store and Wasm instances (see world) that a sequence of published states share. It is
// closed when the last of those states is released.
type sharedWorld struct {
	world
	// alive are the published states that have users, oldest first.
	alive []*published
	// newest holds the memories of the last checkpoint written or restored, by name; see wrote.
	newest atomic.Pointer[map[string]namedMemory]
	// mapped holds the memories as they are in the files of the world's checkpoint. It is immutable.
	mapped map[string]namedMemory
	// isCopy is set if MapCheckpoint has made the world.
	isCopy bool
	// measured holds the memories at the last call of Machine.Footprint.
	measured map[string]namedMemory
	// retired lists the Wasm instances and memories that are waiting to be freed, oldest first.
	retired []retired
}

// retired holds a Wasm instance and memories that wait to be freed. The field since is the first round whose state does
// not use them, so they are freed once no state from an earlier round is in use. live is nil if there are only memories
// to free.
type retired struct {
	live  *canister.Canister
	since RoundNumber
	// versions are the memories whose pages are to be freed.
	versions []memstore.Version
}

// own registers a canister's Wasm instance with the current world, which closes it when the world is closed.
func (m *Machine) own(live *canister.Canister) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.current.world.live[live] = struct{}{}
}

// retire schedules the Wasm instance live, which may be nil, to be closed, and the pages of versions to be freed. That
// happens once no published state from before round since is in use.
func (m *Machine) retire(live *canister.Canister, since RoundNumber, versions []memstore.Version) {
	m.mu.Lock()
	defer m.mu.Unlock()
	w := m.current.world
	w.retired = append(w.retired, retired{live, since, versions})
}

// sweep frees the retired instances and memories that no published state needs any more.
func (w *sharedWorld) sweep() error {
	var errs []error
	for len(w.retired) > 0 && w.retired[0].since <= w.alive[0].state.Round {
		r := w.retired[0]
		w.retired = w.retired[1:]
		if r.live != nil {
			errs = append(errs, r.live.Close())
			delete(w.live, r.live)
		}
		for _, v := range r.versions {
			errs = append(errs, w.drop(v))
		}
	}
	return errors.Join(errs...)
}

// drop releases a memory's pages. It visits the whole memory.
func (w *sharedWorld) drop(v memstore.Version) (err error) {
	defer pagetrie.CatchUnreadable(&err)
	w.pages.Drop(v)
	return nil
}

// publish makes p the state that other goroutines see. index is the index of the last log entry applied to it.
// If older states cannot be freed, it stops the machine.
func (m *Machine) publish(p *published, index uint64) {
	p.pin = p.world.pages.Pin()
	p.index = index

	m.mu.Lock()
	p.users = 1 // the machine's own reference
	p.world.alive = append(p.world.alive, p)
	old := m.current
	m.current = p
	m.index = index
	m.roots.add(Attestation{Round: p.state.Round, Root: p.root})
	m.wakeLocked()

	// The old state is released after p has joined the world's list, since a world closes with its last state.
	err := m.window.add(m, p)
	if old != nil {
		err = errors.Join(err, m.releaseLocked(old))
	}
	m.mu.Unlock()

	if err != nil {
		_ = m.stop(err) // outside m.mu, which stop takes
	}
}

// acquire returns the newest published state; the caller must release it. It fails when the machine has stopped.
func (m *Machine) acquire() (*published, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.stopped != nil {
		return nil, m.stopped
	}
	m.current.users++
	return m.current, nil
}

func (m *Machine) release(p *published) error {
	m.mu.Lock()
	free := p.leaveLocked()
	m.mu.Unlock()

	// This may free the pages of many rounds, or a whole world. Under m.mu, that would delay the next round.
	return free.run()
}

// releaseLocked is like release, but m.mu must be held. It may free pages while holding the lock, so it is only for the
// machine's own references, which it drops at the end of a round and in Close.
func (m *Machine) releaseLocked(p *published) error { return p.leaveLocked().run() }

// freeing is what is left to do after a reference to a published state has been dropped. It needs no lock.
type freeing struct {
	pin   *memstore.Pin // to release, or nil
	world *sharedWorld  // to close, or nil
	err   error
}

func (f freeing) run() error {
	if f.world != nil {
		f.err = f.world.close()
	}
	if f.pin != nil {
		f.pin.Release()
	}
	return f.err
}

// leaveLocked drops a reference to a published state. Machine.mu must be held.
func (p *published) leaveLocked() freeing {
	p.users--
	if p.users > 0 {
		return freeing{}
	}

	w := p.world
	w.alive = slices.DeleteFunc(w.alive, func(other *published) bool { return other == p })
	if len(w.alive) > 0 {
		return freeing{pin: p.pin, err: w.sweep()}
	}
	return freeing{pin: p.pin, world: w}
}
