package sim

import (
	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/history"
)

// A replica's requests show when it becomes a candidate or the leader (incarnation.Asked). No message shows that it
// steps down, so a raft.Observer reports that.

// raft returns the replica's Raft instance, or nil if it is not running.
func (l *incarnation) raft() *raft.Raft {
	if !l.ready() {
		return nil
	}
	return l.process.Raft()
}

// role records that the replica is a candidate or the leader in a term. It does nothing, and returns false, if that
// role or a higher one is already recorded for the term.
func (m *member) role(l *incarnation, r history.Role, term uint64) bool {
	m.mu.Lock()
	known := m.seen[term]
	if known >= r {
		m.mu.Unlock()
		return false
	}
	m.seen[term] = r
	m.mu.Unlock()
	if r == history.Leader {
		m.c.led(m.number, term)
	}
	l.record(history.Event{Kind: history.RoleChanged, Role: r, Term: term})
	l.watchStepDown()
	return true
}

// watchStepDown records the replica's next change to the follower state.
func (l *incarnation) watchStepDown() {
	r := l.raft()
	if r == nil {
		return
	}
	l.aboveFollower.Store(true)
	if l.observed.Swap(r) != r {
		r.RegisterObserver(raft.NewObserver(nil, false, func(o *raft.Observation) bool {
			if state, ok := o.Data.(raft.RaftState); ok && state == raft.Follower {
				l.steppedDown(r)
			}
			return false
		}))
	}
	if r.State() == raft.Follower { // the request has outlived the role
		l.steppedDown(r)
	}
}

func (l *incarnation) steppedDown(r *raft.Raft) {
	if l.aboveFollower.Swap(false) {
		l.record(history.Event{Kind: history.RoleChanged, Role: history.Follower, Term: r.CurrentTerm()})
	}
}

// noteSoleLeader records that the only replica of a cluster leads, since it sends no requests.
func (l *incarnation) noteSoleLeader() {
	if len(l.m.c.members) > 1 {
		return
	}
	if r := l.raft(); r != nil && r.State() == raft.Leader {
		l.m.role(l, history.Leader, r.CurrentTerm())
	}
}
