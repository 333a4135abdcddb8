package node

import (
	"errors"
	"fmt"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/internal/datadir"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
	"github.com/lockstep-raft/lockstep/raftguard"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// supervise repairs the replica whenever it stops, until that is impossible or the node is stopped.
func (n *Node) supervise() {
	defer close(n.done)
	for {
		r := n.current()
		if r == nil {
			return
		}
		var reason error
		select {
		case <-r.fence.Stopped():
			reason = r.fence.Err()
		case <-n.quit:
			n.setState(StateStopped, wire.ErrStopping)
			n.stopErr = n.leave(r, wire.ErrStopping)
			return
		}
		var again *raftguard.ReopenError
		if !errors.As(reason, &again) && !snapshot.IsDamage(reason) && !n.replaceable(reason) {
			n.end(r, reason)
			return
		}
		if err := n.repair(r, reason, again); err != nil {
			n.logger.Error("node failed", "err", err)
			n.setState(StateFailed, err)
			return
		}
	}
}

// leave closes r, the node's current replica, and leaves the node without one. Waiting requests fail with reason.
func (n *Node) leave(r *replica, reason error) error {
	n.mu.Lock()
	n.replica = nil
	n.mu.Unlock()
	return r.close(reason)
}

// end closes a diverged or failed replica. The node stays up to report the cause.
func (n *Node) end(r *replica, reason error) {
	state := StateFailed
	var diverged *fsm.DivergedError
	if errors.As(reason, &diverged) {
		state = StateDiverged
	}
	n.mu.Lock()
	n.state, n.reason, n.ended, r.keepMachine = state, reason, r, true
	n.mu.Unlock()
	n.metrics.SetState(state)
	term, checkpoints := r.raft.CurrentTerm(), r.checkpointer.status()
	if err := errors.Join(n.leave(r, reason), n.closeSocket()); err != nil {
		n.logger.Error("replica did not close cleanly", "err", err)
	} else {
		n.recordExtent()
	}
	if diverged == nil {
		n.logger.Error("node failed", "term", term, "err", reason)
		return
	}
	dir, err := n.env.KeepEvidence(n.evidence(diverged, term, checkpoints))
	if err != nil {
		n.logger.Error("evidence could not be written", "round", diverged.Round, "err", err)
	}
	n.logger.Error("replica diverged and stopped serving", "round", diverged.Round, "own", diverged.Own.String(),
		"attested", diverged.Attested.String(), "term", term, "evidence", dir)
}

// replaceable reports whether a replica that stopped for this reason should quarantine its data and start empty. If the
// leader lacks committed entries, it always should. After a corrupt log entry, it should only if a peer can send the
// state and the node has not quarantined its data before: repeated corruption indicates a bad disk.
func (n *Node) replaceable(reason error) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return lostCommit(reason) || corruptEntry(reason) && !n.peers.Alone() && n.quarantined == ""
}

// repair closes a replica that has stopped, and opens a new one. There are three cases. If again is not nil, raftguard
// has asked for a restart, and the data is kept, except for a log tail that contradicts a leader's checkpoint. If a log
// entry was corrupt, or the leader lacks a committed one, the data is quarantined and the replica starts empty.
// Otherwise the restored checkpoint has proved corrupt and was quarantined, and the replica restores another.
func (n *Node) repair(r *replica, reason error, again *raftguard.ReopenError) error {
	open := func() (*replica, error) { return openOrQuarantine(n.resources, n.env, reason) }
	switch {
	case again != nil && again.Index > 0:
		n.logger.Warn("cutting the end of the log, which was never committed",
			"index", again.Index, "term", again.Term, "err", reason)
	case again != nil:
		n.logger.Warn("restarting the replica to end a stuck leadership transfer", "err", reason)
	case corruptEntry(reason), lostCommit(reason):
		open = func() (*replica, error) { return quarantineAndOpen(n.resources, n.env, reason) }
	default:
		n.logger.Warn("the state was restored from a corrupt checkpoint; starting from another", "err", reason)
		n.recordCorruption(reason)
	}
	n.setState(StateRepairing, reason)
	n.metrics.Restarts.Inc()
	if err := n.leave(r, reason); err != nil {
		return err
	}
	opened, err := open()
	if err != nil {
		return fmt.Errorf("restart replica: %w", err)
	}
	n.mu.Lock()
	n.restarts++
	n.mu.Unlock()
	n.run(opened)
	return nil
}

// recordCorruption records a corrupt checkpoint for the status. The repair forgets the replica's roots, so this may be
// the only sign that it has caused a divergence.
func (n *Node) recordCorruption(reason error) {
	if damage, found := errors.AsType[*snapshot.Damage](reason); found {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.corruption = damage.File + ": " + damage.Fault
	}
}

// recordExtent records, for the status, how far the log of a diverged or failed replica is readable. That log may hold
// data that no peer has.
func (n *Node) recordExtent() {
	if n.dir == nil {
		return
	}
	held := datadir.Extent(n.cfg.DataDir)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.extent = held
}

func (n *Node) evidence(d *fsm.DivergedError, term uint64, checkpoints CheckpointStatus) *Evidence {
	from := fsm.RoundNumber(1)
	if d.Round > rootsInEvidence/2 {
		from = d.Round - rootsInEvidence/2
	}
	return &Evidence{
		Format:      datadir.EvidenceFormat,
		Cluster:     n.cfg.ClusterID,
		Node:        n.cfg.ID,
		Round:       uint64(d.Round),
		FoundAt:     uint64(d.FoundAt),
		Own:         d.Own.String(),
		Attested:    d.Attested.String(),
		Found:       time.Now(),
		Term:        term,
		Roots:       wire.RootReports(n.machine().Roots(from, rootsInEvidence)),
		Tracker:     string(n.cfg.Tracker),
		OptLevel:    string(n.cfg.OptLevel),
		Versions:    versions(),
		Checkpoints: checkpoints,
	}
}

// rootsInEvidence limits the number of this replica's roots that a divergence report lists around the diverged round.
const rootsInEvidence = 256
