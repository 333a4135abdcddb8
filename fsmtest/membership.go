package fsmtest

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/ground"
	"github.com/lockstep-raft/lockstep/chaos/plan"
)

// leave takes the member out of the voters: depending on how, it is demoted, removed, or removed and wiped. When the
// fault ends, the member becomes a voter again. leave does nothing if the cluster cannot tolerate the loss
// (toleratesLoss).
func (m *member) leave(how plan.Mode) healFunc {
	if !m.cluster.toleratesLoss() {
		return instantFault(false)
	}
	id, ask := ground.ServerID(m.number), (*raft.Raft).RemoveServer
	if how == plan.Demote {
		ask = (*raft.Raft).DemoteVoter
	}
	left := m.cluster.changeMembership(func(r *raft.Raft) raft.IndexFuture { return ask(r, id, 0, time.Second) })
	if left && how == plan.Replace {
		m.wipe()
	}
	return func() uint64 {
		if !m.cluster.changeMembership(func(r *raft.Raft) raft.IndexFuture { return r.AddVoter(id, raft.ServerAddress(id), 0, time.Second) }) {
			m.cluster.markTimedOut()
		}
		return hitCount(left)
	}
}

// changeMembership makes a membership change by calling how on the leader's raft. It retries for up to electionWait,
// and reports whether the change succeeded.
func (c *cluster) changeMembership(how func(*raft.Raft) raft.IndexFuture) bool {
	for until := time.Now().Add(electionWait); time.Now().Before(until) && !c.hasFailed(); time.Sleep(50 * time.Millisecond) {
		c.restartStopped()
		if inc := c.leader(); inc != nil && inc.await(how(inc.raft).Error) == nil {
			return true
		}
	}
	return false
}

// toleratesLoss reports whether the cluster can tolerate the loss of any member: all have applied the whole log, and
// none is still rejoining after a wipe. It commits a barrier and waits for them to catch up.
func (c *cluster) toleratesLoss() bool {
	return c.waitConverged(electionWait) && !slices.ContainsFunc(c.members, func(m *member) bool { return m.marker.wiped.Load() })
}

func (m *member) wipeCarefully() healFunc {
	if !m.cluster.toleratesLoss() {
		return instantFault(false)
	}
	m.wipe()
	return m.hold(instantFault(true))
}

// wipe powers off a member and deletes its log and snapshots.
func (m *member) wipe() {
	m.powerOff(nil, ground.Kept, nil)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.image, m.snapshotStore, m.marker, m.stopErr = ground.NewImage(), new(snapshotStore), new(marker), nil
	m.marker.wiped.Store(true)
}

// marker implements raftguard.Marker: a wiped member does not vote until it has caught up.
type marker struct{ wiped atomic.Bool }

func (k *marker) Joining() (bool, error)  { return k.wiped.Load(), nil }
func (k *marker) Strictly() (bool, error) { return true, nil }
func (k *marker) String() string          { return "simulated disk" }

func (k *marker) Joined() error {
	k.wiped.Store(false)
	return nil
}
