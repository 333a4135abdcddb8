package sim

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/ground"
	"github.com/lockstep-raft/lockstep/chaos/sim/internal/stepcheck"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/node/link"
)

// newStepChecks returns the observers of the replicas' steps. Plain raft is not held to their rules. Nor can a replica
// keep the protocol's rules if its disk loses data unnoticed, so they are not checked in a plan that allows that.
func (c *cluster) newStepChecks() *stepcheck.Suite {
	return stepcheck.New(stepcheck.Config{
		Replicas:  len(c.plan.Replicas),
		Record:    c.record,
		SkipSyncs: c.seams.Bare,
		SkipRules: c.seams.Bare || c.plan.Allow.Loss || slices.Contains(c.seams.Without, "protocol"),
	})
}

// observe shows a step of the replica to the checks. The caller must hold neither inc.mu nor member.mu.
func (inc *incarnation) observe(step stepcheck.Step) {
	inc.m.c.steps.Observe(checkedReplica{inc}, step)
}

// checkedReplica implements stepcheck.Replica.
type checkedReplica struct{ inc *incarnation }

func (r checkedReplica) Number() int                { return r.inc.m.number }
func (r checkedReplica) Look(f func(*ground.Image)) { r.inc.disk.Look(f) }
func (r checkedReplica) SyncedCheckpoint() uint64   { return r.inc.files.NewestSynced() }

func (r checkedReplica) Connected() bool {
	t := r.inc.network()
	return t != nil && !isClosed(t.Closed)
}

func (r checkedReplica) Joining() (joining bool, origin uint64) {
	m := r.inc.m
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.device.joining, m.device.originIndex
}

func (r checkedReplica) FollowedTerm() uint64 {
	r.inc.mu.Lock()
	defer r.inc.mu.Unlock()
	return r.inc.followedTerm
}

// Deliver starts a goroutine, which ends with the response or a timeout.
func (r checkedReplica) Deliver(req any) {
	t := r.inc.network()
	go func() { _, _ = t.Receive(nil, req, nil, t.Net.Timeout) }() // incarnation.Answered sees the response
}

// AppendEntries implements raft.Transport, and reports the responses that confirm the sender as leader.
func (t *handshaker) AppendEntries(id raft.ServerID, to raft.ServerAddress, req *raft.AppendEntriesRequest,
	resp *raft.AppendEntriesResponse) error {
	sent := time.Now()
	err := t.Transport.AppendEntries(id, to, req, resp)
	if err == nil && resp.Term == req.Term {
		t.observe(stepcheck.Confirmed{Peer: ground.ReplicaOf(to), Sent: sent})
	}
	return err
}

// query runs a linearizable query, and reports it to the checks unless the voters changed or the replica was reopened
// meanwhile.
func (inc *incarnation) query(ctx context.Context, q fsm.Query) (node.Answer, error) {
	arrived := time.Now()
	network, voters := inc.network(), inc.m.voters()
	a, err := inc.process.Query(ctx, q)
	if err != nil {
		return a, err
	}

	unchanged := voters != nil && network == inc.network() && slices.Equal(voters, inc.m.voters())
	if unchanged {
		inc.observe(stepcheck.Queried{Arrived: arrived, Voters: voters})
	}
	return a, nil
}

// observeConverged shows the replica's handshake state to the checks, unless its state has no cluster identity.
func (inc *incarnation) observeConverged(machine *fsm.Machine) {
	s := stepcheck.Converged{Peers: inc.network().identities.Load(), Cluster: link.Identity(machine.Status().Cluster)}
	s.Stored, _ = deviceMarker{inc.m, inc}.Identity() // it does not fail

	// An imported state has its old cluster's identity until the new cluster has one.
	if s.Cluster.Known() && inc.m.c.opts.Load.Start() == nil {
		inc.observe(s)
	}
}

// observeConfiguration reports a configuration entry that the replica is about to apply. It skips the bootstrap
// configuration at index 1, which each replica writes for itself.
func (inc *incarnation) observeConfiguration(index uint64) {
	var entry *raft.Log
	inc.disk.Look(func(m *ground.Image) { entry = m.At(index) })
	if index > 1 && entry != nil {
		inc.observe(stepcheck.Applying{Index: index, Term: entry.Term, Configuration: true})
	}
}
