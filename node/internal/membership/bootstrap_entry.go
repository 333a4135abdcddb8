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

// BootstrapEntry is the message that this replica must propose before all others, now that it leads; false if there is none. It waits until
// the state machine has applied what leaders before it have committed: a charter may be among that.
func (m *Manager) BootstrapEntry(ctx context.Context) (fsm.Message, bool) {
	for proved := false; !proved; {
		if _, needed := m.nextRules(); !needed {
			return fsm.Message{}, false
		}
		err := m.cfg.WaitLinearizable(ctx)
		if proved = err == nil; !proved && (ctx.Err() != nil || m.raft.State() != raft.Leader) {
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

// nextRules gives the rules of the charter that the cluster needs, false if it needs none. It needs one if it has no identity, or if all its replicas know
// newer rules than it has. A new cluster does not wait for absent members; a state machine that knows no rules needs none.
func (m *Manager) nextRules() (fsm.Rules, bool) {
	s := m.cfg.Machine.Status()
	unheard := s.Rules
	if s.Round == 0 {
		unheard = fsm.NewestRules
	}
	rules := max(s.Rules, m.identity.commonRules(m.view.book.Roster().Names(), unheard))
	return rules, s.Rules != 0 && (s.Cluster == (fsm.ClusterIdentity{}) || rules > s.Rules)
}

// UpgradeDue reports whether the cluster can move to newer rules now. Once it has the newest nothing is asked any more.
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

// Bootstrapping reports whether the cluster's charter is still to be applied here, before which no client's message has a place in the log.
func (m *Manager) Bootstrapping() bool {
	return m.cfg.Machine.Latest().Round == 0 && m.cfg.Machine.Status().Rules != 0
}

// AwaitBootstrap waits until the charter of a cluster that begins has been applied here: modules are judged by its rules.
func (m *Manager) AwaitBootstrap(ctx context.Context) error {
	for m.Bootstrapping() {
		if err := m.cfg.Fence.Err(); err != nil || !ctxwait.Sleep(ctx, 10*time.Millisecond) {
			return wire.Refused(errors.Join(errors.New("the cluster has not begun yet"), err))
		}
	}
	return nil
}

// newIdentity draws the identity of a cluster that has none.
func (m *Manager) newIdentity() (id fsm.ClusterIdentity) {
	draw := m.cfg.Random
	if draw == nil {
		draw = func(b []byte) { _, _ = rand.Read(b) } // it never fails
	}
	if own := m.identity.known.Own(); own.Settled { // its members know it from the import
		return fsm.ClusterIdentity(own.Identity)
	}
	draw(id[:])
	return fsm.ClusterIdentity(link.Identity(id).Of(m.cfg.Machine.Status().Round > 0))
}
