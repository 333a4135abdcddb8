package fsm

import (
	"errors"
	"slices"
	"sync/atomic"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// published is the state after a round, as queries and checkpoints see it. Its pages are retained while it has users.
// The machine counts as a user until it publishes the next state.
type published struct {
	state State
	root  pagetrie.Hash
	index uint64
	pin   *memstore.Pin
	users int
	world *sharedWorld
}

// sharedWorld is a world shared by a sequence of published states. It is closed when the last of them is released.
type sharedWorld struct {
	world
	// alive are the published states that have users, oldest first.
	alive []*published
	// newest holds the memories recorded by wrote.
	newest atomic.Pointer[map[string]namedMemory]
	// retired are canisters that a round has replaced or deleted, in the order of the rounds.
	retired []retired
}

// retired holds a live canister that is unused from some round on. The canister is nil if only memories are retired.
type retired struct {
	live  *canister.Canister
	since RoundNumber
	// versions are the memories that end with it.
	versions []memstore.Version
}

// own registers a live canister to be closed with the world.
func (m *Machine) own(live *canister.Canister) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.current.world.live[live] = struct{}{}
}

// retire schedules a live canister to be closed, and its memories dropped, once no published state older than since is
// in use.
func (m *Machine) retire(live *canister.Canister, since RoundNumber, versions []memstore.Version) {
	m.mu.Lock()
	defer m.mu.Unlock()
	w := m.current.world
	w.retired = append(w.retired, retired{live, since, versions})
}

// sweep closes the retired canisters that no published state needs any more.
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

// publish makes p the state that other goroutines see, as of a log index.
func (m *Machine) publish(p *published, index uint64) {
	p.pin, p.index = p.world.pages.Pin(), index
	m.mu.Lock()
	defer m.mu.Unlock()
	p.users = 1
	p.world.alive = append(p.world.alive, p)
	old := m.current
	m.current, m.index = p, index
	m.roots.add(Attestation{Round: p.state.Round, Root: p.root})
	m.wakeLocked()
	err := m.window.add(m, p)
	if old != nil {
		err = errors.Join(err, m.releaseLocked(old))
	}
	if err != nil && m.stopped == nil {
		m.endLocked(err)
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
	last, err := m.leaveLocked(p)
	m.mu.Unlock()
	if last {
		p.pin.Release() // it may free the pages of many rounds: a round that is published must not wait for them
	}
	return err
}

// releaseLocked is like release, with m.mu held. It runs at the end of a round, for states that have long been unused.
func (m *Machine) releaseLocked(p *published) error {
	last, err := m.leaveLocked(p)
	if last {
		p.pin.Release()
	}
	return err
}

// leaveLocked drops a reference to a published state and reports whether it was the last. If so, the caller must
// release its pin.
func (m *Machine) leaveLocked(p *published) (last bool, err error) {
	p.users--
	if p.users > 0 {
		return false, nil
	}
	w := p.world
	w.alive = slices.DeleteFunc(w.alive, func(other *published) bool { return other == p })
	if len(w.alive) > 0 {
		return true, w.sweep()
	}
	return true, w.close()
}
