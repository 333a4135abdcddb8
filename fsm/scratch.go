package fsm

import (
	"errors"
	"fmt"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// This file serves the checks that precede an upgrade. None of them is replicated.

// HasRun reports whether msg is a retry that will get a stored result, or a refusal as stale, and so will not run.
func (v *StateView) HasRun(msg *Message) bool { return v.p.state.hasRun(msg) }

func (s *State) hasRun(msg *Message) bool {
	session := s.sessions.get(msg.Session)
	return session != nil && session.Sequence >= msg.Sequence
}

// Program returns the prepared module of the named canister, or nil if there is no such canister or it is empty.
func (v *StateView) Program(name string) *canister.Program {
	c := v.p.state.canisterNamed(name)
	if c == nil || c.empty() {
		return nil
	}
	return c.live.Module().Program
}

// Heap summarizes the state of a canister that an upgrade does not keep by itself.
type Heap struct {
	// Root is that of the linear memory.
	Root    pagetrie.Hash
	Globals []canister.Global
	// UsesStable reports whether stable memory has a page that is not zero.
	UsesStable bool
}

// Heap describes the named canister, which must exist.
func (v *StateView) Heap(name string) Heap {
	return v.p.state.canisterNamed(name).heap(v.p.world.pages)
}

// Heap is like StateView.Heap, on the current state.
func (e *Explorer) Heap(name string) Heap { return e.m.state.canisterNamed(name).heap(e.m.pages) }

func (c *canisterRecord) heap(pages *memstore.Store) Heap {
	return Heap{Root: c.State.Memory.Pages.Root(pages), Globals: c.State.Globals,
		UsesStable: c.State.Stable.Pages.Len() > 0}
}

// WithScratch calls use with an Explorer of a new machine, which shares only compiled code with v's. That machine has
// one canister, without code. It has the name, the limits and the environment variables of the named one, which must
// exist, and the anonymous principal as its controller.
func (v *StateView) WithScratch(name string, use func(*Explorer) error) (err error) {
	m, err := New(Config{Engine: v.machine.cfg.Engine, StatesKept: -1, RootsKept: 2})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, m.Close()) }()

	s := &v.p.state
	charter := Charter{Cluster: ClusterIdentity{1}, Rules: s.Rules}.Message().WithSecret([32]byte{1})
	if _, err := m.ApplyRound(1, &Round{Time: s.Time, Messages: []Message{charter}}); err != nil {
		return err
	}

	// Compiled code depends on the limits.
	like := s.canisterNamed(name)
	m.state.Limits = s.Limits
	m.state.Limits.Canister = like.Limits
	install := Message{Kind: KindInstall, Canister: name, Module: emptyModule}
	if variables := like.settings().Variables; len(variables) > 0 {
		install.Extra = &MessageExtra{Variables: variables}
	}
	round, err := m.ApplyRound(2, &Round{Messages: []Message{install}})
	if err != nil {
		return err
	}
	if r := round.Results[0]; r.Status != StatusReplied {
		return fmt.Errorf("create a copy of canister %s: %s: %s", name, r.Status, r.Text)
	}
	return use(NewExplorer(m))
}
