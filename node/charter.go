package node

import (
	"context"
	"crypto/rand"
	"errors"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/link"
)

// charter is the message that this replica must propose before all others, now that it leads; false if there is none. It waits until
// the state machine has applied what leaders before it have committed: a charter may be among that.
func (r *replica) charter(ctx context.Context) (fsm.Message, bool) {
	for proved := false; !proved; {
		if _, needed := r.nextRules(); !needed {
			return fsm.Message{}, false
		}
		err := r.waitLinearizable(ctx)
		if proved = err == nil; !proved && (ctx.Err() != nil || r.raft.State() != raft.Leader) {
			r.logger.Debug("proposed no charter", "err", err)
			return fsm.Message{}, false
		}
	}
	rules, needed := r.nextRules()
	if !needed {
		return fsm.Message{}, false
	}
	c := fsm.Charter{Cluster: r.newIdentity(), Rules: rules}
	r.logger.Info("gives the cluster its charter", "cluster", c.Cluster.String(), "rules", uint64(c.Rules))
	return c.Message(), true
}

// nextRules gives the rules of the charter that the cluster needs, false if it needs none. It needs one if it has no identity, or if all its replicas know
// newer rules than it has. A new cluster does not wait for absent members; a state machine that knows no rules needs none.
func (r *replica) nextRules() (fsm.Rules, bool) {
	s := r.machine.Status()
	unheard := s.Rules
	if s.Round == 0 {
		unheard = fsm.NewestRules
	}
	rules := max(s.Rules, r.belonging.commonRules(r.standings.book.Roster().Names(), unheard))
	return rules, s.Rules != 0 && (s.Cluster == (fsm.ClusterIdentity{}) || rules > s.Rules)
}

// outgrown reports whether the cluster can move to newer rules now. Once it has the newest nothing is asked any more.
func (r *replica) outgrown() bool {
	if r.modern.Load() || r.fence.Err() != nil || r.raft.State() != raft.Leader {
		return false
	}
	if s := r.machine.Status(); s.Cluster != (fsm.ClusterIdentity{}) && s.Rules >= fsm.NewestRules || s.Rules == 0 {
		r.modern.Store(true)
		return false
	}
	_, needed := r.nextRules()
	return needed
}

// early reports whether the cluster's charter is still to be applied here, before which no client's message has a place in the log.
func (r *replica) early() bool { return r.machine.Latest().Round == 0 && r.machine.Status().Rules != 0 }

// awaitCharter waits until the charter of a cluster that begins has been applied here: modules are judged by its rules.
func (r *replica) awaitCharter(ctx context.Context) error {
	for r.early() {
		if err := r.fence.Err(); err != nil || !sleep(ctx, 10*time.Millisecond) {
			return refused(errors.Join(errors.New("the cluster has not begun yet"), err))
		}
	}
	return nil
}

// newIdentity draws the identity of a cluster that has none.
func (r *replica) newIdentity() (id fsm.ClusterIdentity) {
	draw := r.parts.Chance
	if draw == nil {
		draw = func(b []byte) { _, _ = rand.Read(b) } // it never fails
	}
	if own := r.belonging.known.Own(); own.Settled { // its members know it from the import
		return fsm.ClusterIdentity(own.Identity)
	}
	draw(id[:])
	return fsm.ClusterIdentity(link.Identity(id).Of(r.machine.Status().Round > 0))
}
