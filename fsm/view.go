package fsm

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// StateView is a read-only view of the state after one round, used to compare replicas while rounds continue. Its pages
// stay in memory until Release. It is safe for concurrent use.
type StateView struct {
	machine *Machine
	p       *published
}

// StateGoneError reports that a machine does not have the state after a round.
type StateGoneError struct {
	Round RoundNumber
	// Oldest and Newest bound the rounds whose states are available.
	Oldest, Newest RoundNumber
	// Stopped is set if the machine stopped before it reached the round, and is the reason. It is nil if the round is
	// too old.
	Stopped error
}

func (e *StateGoneError) Error() string {
	if e.Stopped != nil {
		return fmt.Sprintf("stopped at round %d and will not reach round %d: %v", e.Newest, e.Round, e.Stopped)
	}
	return fmt.Sprintf("the state after round %d is not kept any more: rounds %d to %d are", e.Round, e.Oldest, e.Newest)
}

// Unwrap returns the error that stopped the machine, if any.
func (e *StateGoneError) Unwrap() error { return e.Stopped }

// NewestRound makes View select the newest applied round.
const NewestRound RoundNumber = 1<<64 - 1

// View returns the state after a round; the caller must release it. The newest state is available even after the
// machine has stopped, until Close. View waits for a future round until ctx ends. It returns a *StateGoneError for a
// state that is no longer retained, or that a stopped machine will never reach.
func (m *Machine) View(ctx context.Context, round RoundNumber) (*StateView, error) {
	for {
		p, advanced, err := m.find(round)
		if err != nil {
			return nil, err
		}
		if p != nil {
			return &StateView{m, p}, nil
		}
		select {
		case <-advanced:
		case <-ctx.Done():
			return nil, fmt.Errorf("wait for round %d: %w", round, ctx.Err())
		}
	}
}

// find returns the state after the given round, with a reference that the caller must release. If that round has not
// been applied yet, it returns a channel that is closed when the machine advances or stops; the caller should then try
// again. It returns a *StateGoneError if the state is not retained or will never be reached.
func (m *Machine) find(round RoundNumber) (*published, <-chan struct{}, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.current == nil {
		return nil, nil, m.stopped
	}
	p, newest := m.current, m.current.state.Round
	if round != NewestRound && round != newest {
		p = m.window.find(round)
	}
	switch {
	case p != nil:
		p.users++
		return p, nil, nil
	case round > newest && m.stopped == nil:
		return nil, m.advanced, nil
	case round > newest:
		return nil, nil, &StateGoneError{Round: round, Oldest: m.window.kept[0].state.Round, Newest: newest, Stopped: m.stopped}
	}
	return nil, nil, &StateGoneError{Round: round, Oldest: m.window.kept[0].state.Round, Newest: newest}
}

// Release unpins the state. The view must not be used afterwards.
func (v *StateView) Release() error { return v.machine.release(v.p) }

// Persist writes the state as a checkpoint and finishes the sink, which must come from a snapshot.Store.
func (v *StateView) Persist(sink raft.SnapshotSink) error {
	if err := v.p.persist(sink); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

// StateHead summarises a state, in enough detail to find which parts of two states differ.
type StateHead struct {
	Attestation
	Index        uint64 // Raft log index of the round
	Time         int64
	NextSession  SessionID
	NextCanister CanisterID
	Limits       Limits
	Rules        Rules
	Cluster      ClusterIdentity
	// Sessions lists the non-empty buckets of the session table, in ascending order.
	Sessions []SessionPart
	// Canisters are ascending by ID.
	Canisters []CanisterPart
	// Parts summarizes the remaining cluster-wide state; see Contents.Parts.
	Parts map[string]string
}

// SessionPart summarizes one of the 4096 buckets of the session table.
type SessionPart struct {
	Number int
	Hash   pagetrie.Hash
}

// CanisterPart identifies a canister and holds the hash of its replicated state, which includes its module hash.
type CanisterPart struct {
	ID   CanisterID
	Name string
	Hash pagetrie.Hash
}

// Head returns a summary of the state, with hashes of its sessions and canisters.
func (v *StateView) Head() StateHead {
	s := &v.p.state
	h := StateHead{Round: s.Round, Root: v.p.root, Index: v.p.index, Time: s.Time, NextSession: s.NextSession,
		NextCanister: s.NextCanister, Limits: s.Limits, Rules: s.Rules, Cluster: s.Cluster, Parts: s.describeParts()}
	for i, group := range s.sessions.groups {
		for j := range sessionFan {
			if group != nil && group.buckets[j] != nil && len(group.buckets[j].sessions) > 0 {
				h.Sessions = append(h.Sessions, SessionPart{i<<sessionFanBits | j, *group.buckets[j].hash})
			}
		}
	}
	for _, c := range s.canisters {
		h.Canisters = append(h.Canisters, CanisterPart{c.ID, c.Name, c.hash})
	}
	return h
}

// Sessions returns the sessions in one bucket of the session table; see StateHead.Sessions.
func (v *StateView) Sessions(part int) (out []SessionContents) {
	group := v.p.state.sessions.groups[part>>sessionFanBits&(sessionFan-1)]
	if group == nil || group.buckets[part&(sessionFan-1)] == nil {
		return nil
	}
	for _, s := range group.buckets[part&(sessionFan-1)].sessions {
		out = append(out, s.contents())
	}
	return out
}

// Canister describes one canister. It returns false if the ID is unknown.
func (v *StateView) Canister(id CanisterID) (CanisterContents, bool) {
	record := v.p.state.canister(id)
	if record == nil {
		return CanisterContents{}, false
	}
	table := record.table(v.p.world.pages)
	return table.contents(), true
}

// CanisterLimits returns the limits of a canister, which are zero if the ID is unknown.
func (v *StateView) CanisterLimits(id CanisterID) canister.Limits {
	if record := v.p.state.canister(id); record != nil {
		return record.Limits
	}
	return canister.Limits{}
}

// Memory returns the size and page map of a canister's linear memory, stable memory or module, by the name that
// CanisterContents gives it. It returns false for any other name.
func (v *StateView) Memory(name string) (memstore.Version, bool) {
	_, number, _ := strings.Cut(name, "-")
	id, err := strconv.ParseUint(number, 10, 64)
	record := v.p.state.canister(CanisterID(id))
	if err != nil || record == nil {
		return memstore.Version{}, false
	}
	switch name {
	case memoryName(record.ID):
		return record.State.Memory, true
	case stableName(record.ID):
		return record.State.Stable, true
	case codeName(record.ID):
		return record.Code, true
	}
	return memstore.Version{}, false
}

// Root returns the root of a memory's pages.
func (v *StateView) Root(m memstore.Version) pagetrie.Hash { return m.Pages.Root(v.p.world.pages) }

// Nodes returns the nodes of a memory's page trie that refs identify, so that another replica can compare them with its
// own. If a node from a restored checkpoint is corrupt, it returns a *pagetrie.Unreadable and the machine stops.
func (v *StateView) Nodes(m memstore.Version, refs []pagetrie.Ref) (views []pagetrie.View, err error) {
	err = v.read(func() (err error) {
		views, err = m.Pages.Nodes(v.p.world.pages, refs)
		return err
	})
	return views, err
}

// Page returns a copy of a page, or nil if the page is all zero. It fails like Nodes, and the error names the page.
func (v *StateView) Page(m memstore.Version, page uint64) (bytes []byte, err error) {
	err = v.read(func() error {
		if handle, ok := m.Pages.Get(page); ok {
			bytes = append(bytes, verifiedPage(v.p.world.pages, handle)...)
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("page %d: %w", page, err)
	}
	return bytes, nil
}

// read calls f, which reads pages or trie nodes of the state. If f finds a corrupt checkpoint file, read stops the
// machine, since the live state is backed by the same file.
func (v *StateView) read(f func() error) error {
	caught := func() (err error) {
		defer pagetrie.CatchUnreadable(&err)
		return f()
	}
	err := caught()
	v.machine.stopIfUnreadable(err)
	return err
}
