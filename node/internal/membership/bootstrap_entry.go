package membership

import (
	"context"
	"crypto/rand"
	"errors"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
	"github.com/lockstep-raft/lockstep/node/link"
)

// pollInterval is the pause between attempts to propose the bootstrap entry, and between checks whether it is applied.
const pollInterval = 10 * time.Millisecond

// BootstrapEntry returns the bootstrap entry (fsm.Charter) that this leader must propose before all other messages, or
// false if none is needed. It first waits until the entries of earlier leaders are applied, since they may include one.
func (m *Manager) BootstrapEntry(ctx context.Context) (fsm.Message, bool) {
	for confirmed := false; !confirmed; {
		if !m.nextEntry().needed && !m.mayMissRules() {
			return fsm.Message{}, false
		}
		term := m.raft.CurrentTerm()
		err := m.cfg.WaitLinearizable(ctx)
		if err == nil {
			m.caughtUpTerm.Store(term)
		}

		// Wait before the next attempt: during a leadership transfer, Raft refuses each one at once.
		if confirmed = err == nil; !confirmed && (!ctxwait.Sleep(ctx, pollInterval) || m.raft.State() != raft.Leader) {
			m.cfg.Logger.Debug("proposed no bootstrap entry", "err", err)
			return fsm.Message{}, false
		}
	}
	next := m.nextEntry()
	if !next.needed {
		return fsm.Message{}, false
	}
	c := fsm.Charter{Cluster: m.newIdentity(), Rules: next.rules}
	m.cfg.Logger.Info("proposing the bootstrap entry", "cluster", c.Cluster.String(), "rules", uint64(c.Rules))
	if next.restore {
		return c.RestoreMessage().WithSecret(m.newSecret()), true
	}
	return c.Message().WithSecret(m.newSecret()), true
}

// bootstrapEntry describes the next bootstrap entry.
type bootstrapEntry struct {
	needed, restore bool
	rules           fsm.Rules
}

// nextEntry returns whether the leader must propose a bootstrap entry, and its contents. One is needed if:
//   - the cluster has no identity, or only a provisional one;
//   - all members support a newer rule set; or
//   - a restored state still has the old cluster's identity.
//
// A new or restored cluster does not wait for absent members. A state machine without rule sets needs no entry.
func (m *Manager) nextEntry() bootstrapEntry {
	s, members := m.cfg.Machine.Status(), m.view.book.Roster().Names()
	unheard := s.Rules
	if s.Round == 0 {
		unheard = fsm.NewestRules
	}
	next := bootstrapEntry{rules: max(s.Rules, m.identity.commonRules(members, unheard)), restore: m.inherited(s)}
	next.needed = s.Rules != 0 && (s.Cluster == (fsm.ClusterIdentity{}) || next.rules > s.Rules || next.restore)
	return next
}

// inherited reports whether this replica was restored from a backup and its replicated state, described by s, still has
// the identity of the cluster that the backup was taken from.
func (m *Manager) inherited(s fsm.MachineStatus) bool {
	own, state := m.Hello(), link.Identity(s.Cluster)
	return own.Provisional() || own.Settled && state.Known() && state.Origin() != own.Identity.Origin()
}

// UpgradeDue reports whether this replica leads and should propose another bootstrap entry, for example because all
// members now support a newer rule set.
func (m *Manager) UpgradeDue() bool {
	if m.newestRules.Load() || m.cfg.Fence.Err() != nil || m.raft.State() != raft.Leader {
		return false
	}
	s := m.cfg.Machine.Status()
	if s.Cluster != (fsm.ClusterIdentity{}) && s.Rules >= fsm.NewestRules && !m.inherited(s) || s.Rules == 0 {
		m.newestRules.Store(true)
		return false
	}
	return m.nextEntry().needed || m.mayMissRules()
}

// Bootstrapping reports whether a bootstrap entry may still have to be applied before any client's message: the first,
// or one that moves the cluster to newer rules.
func (m *Manager) Bootstrapping() bool {
	isEmpty := m.cfg.Machine.Latest().Round == 0 && m.cfg.Machine.Status().Rules != 0
	return m.Hello().Provisional() || isEmpty || m.mayMissRules()
}

// mayMissRules reports whether this replica leads, and its log may have a move to newer rules that it has not applied
// yet. A round that it proposed now would run under those rules, but lack their entropy.
func (m *Manager) mayMissRules() bool {
	if m.newestRules.Load() || m.raft.State() != raft.Leader || m.caughtUpTerm.Load() == m.raft.CurrentTerm() {
		return false
	}
	rules := m.cfg.Machine.Status().Rules
	return rules != 0 && rules < fsm.NewestRules
}

// AwaitBootstrap waits until the first bootstrap entry is applied, since its rules decide which modules are valid.
func (m *Manager) AwaitBootstrap(ctx context.Context) error {
	for m.Bootstrapping() {
		if err := m.cfg.Fence.Err(); err != nil || !ctxwait.Sleep(ctx, pollInterval) {
			return wire.Refused(errors.Join(errors.New("the cluster has not begun yet"), err))
		}
	}
	return nil
}

// newIdentity returns the cluster identity for a bootstrap entry: the existing one if it is final, and otherwise a new
// random one.
func (m *Manager) newIdentity() (id fsm.ClusterIdentity) {
	own := m.Hello()
	if own.Settled {
		return fsm.ClusterIdentity(own.Identity)
	}
	m.random(id[:])
	if own.Provisional() {
		return fsm.ClusterIdentity(own.Identity.Complete(link.Identity(id)))
	}
	return fsm.ClusterIdentity(link.Identity(id).Of(m.cfg.Machine.Status().Round > 0))
}

// newSecret generates the secret from which canisters' signing keys are derived, for a bootstrap entry. A cluster that
// already has one ignores it.
func (m *Manager) newSecret() [32]byte {
	var b [64]byte
	m.random(b[:])
	// Skip the first bytes: a seeded source may return the same ones that it gave for the public cluster identity.
	return [32]byte(b[32:])
}

func (m *Manager) random(b []byte) {
	if m.cfg.Random != nil {
		m.cfg.Random(b)
		return
	}
	_, _ = rand.Read(b) // it never fails
}
