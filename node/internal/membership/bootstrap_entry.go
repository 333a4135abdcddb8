package membership

import (
	"context"
	"crypto/rand"
	"errors"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/internal/ctxwait"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
	"github.com/lockstep-raft/lockstep/node/link"
)

// BootstrapEntry returns the message that this leader must propose before all others, if any. It first waits until
// the entries of earlier leaders are applied, since they may include one.
func (m *Manager) BootstrapEntry(ctx context.Context) (fsm.Message, bool) {
	for confirmed := false; !confirmed; {
		if _, needed := m.nextRules(); !needed {
			return fsm.Message{}, false
		}
		err := m.cfg.WaitLinearizable(ctx)
		if confirmed = err == nil; !confirmed && (ctx.Err() != nil || m.raft.State() != raft.Leader) {
			m.cfg.Logger.Debug("proposed no charter", "err", err)
			return fsm.Message{}, false
		}
	}
	rules, needed := m.nextRules()
	if !needed {
		return fsm.Message{}, false
	}
	c := fsm.Charter{Cluster: m.newIdentity(), Rules: rules}
	m.cfg.Logger.Info("gives the cluster its charter", "cluster", c.Cluster.String(), "rules", uint64(c.Rules))
	return c.Message(), true
}

// nextRules returns the rule set for a bootstrap entry, and whether one is needed: the cluster has no identity, or
// all members support newer rules. A new cluster does not wait for absent members. A state machine without rule sets
// needs no entry.
func (m *Manager) nextRules() (fsm.Rules, bool) {
	s := m.cfg.Machine.Status()
	unheard := s.Rules
	if s.Round == 0 {
		unheard = fsm.NewestRules
	}
	rules := max(s.Rules, m.identity.commonRules(m.view.book.Roster().Names(), unheard))
	return rules, s.Rules != 0 && (s.Cluster == (fsm.ClusterIdentity{}) || rules > s.Rules)
}

// UpgradeDue reports whether this leader should propose another bootstrap entry, to move to newer rules.
func (m *Manager) UpgradeDue() bool {
	if m.newestRules.Load() || m.cfg.Fence.Err() != nil || m.raft.State() != raft.Leader {
		return false
	}
	if s := m.cfg.Machine.Status(); s.Cluster != (fsm.ClusterIdentity{}) && s.Rules >= fsm.NewestRules || s.Rules == 0 {
		m.newestRules.Store(true)
		return false
	}
	_, needed := m.nextRules()
	return needed
}

// Bootstrapping reports whether the first bootstrap entry is still to be applied. No client message may precede it.
func (m *Manager) Bootstrapping() bool {
	return m.cfg.Machine.Latest().Round == 0 && m.cfg.Machine.Status().Rules != 0
}

// AwaitBootstrap waits until the first bootstrap entry is applied, since its rules decide which modules are valid.
func (m *Manager) AwaitBootstrap(ctx context.Context) error {
	for m.Bootstrapping() {
		if err := m.cfg.Fence.Err(); err != nil || !ctxwait.Sleep(ctx, 10*time.Millisecond) {
			return wire.Refused(errors.Join(errors.New("the cluster has not begun yet"), err))
		}
	}
	return nil
}

// newIdentity returns the settled cluster identity, or generates one.
func (m *Manager) newIdentity() (id fsm.ClusterIdentity) {
	random := m.cfg.Random
	if random == nil {
		random = func(b []byte) { _, _ = rand.Read(b) } // it never fails
	}
	if own := m.identity.known.Own(); own.Settled { // for example by an import
		return fsm.ClusterIdentity(own.Identity)
	}
	random(id[:])
	return fsm.ClusterIdentity(link.Identity(id).Of(m.cfg.Machine.Status().Round > 0))
}
