package plant

import (
	"io"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/ground"
	"github.com/lockstep-raft/lockstep/chaos/sim"
	"github.com/lockstep-raft/lockstep/node"
)

// unreadSnapshots puts back the defect of issue 212, which hashicorp/raft has mended. A replica that is cut off raises its term, since there are
// no pre-votes yet. Then it refuses the leader's snapshot for its older term, and does not read it. The connection breaks before the leader has
// the answer, which is the only message that would tell it of the newer term.
func unreadSnapshots() *sim.Seams {
	w := newWitness()
	s := beforePreVotes(w)
	early := s.Network
	s.Network = func(replica int, under node.Network) node.Network { return &unread{early(replica, under), w} }
	return s
}

// longAbsence is a cluster whose logs do not reach back to a follower that was away for some seconds.
const longAbsence = `time run=8s quiet=30s window=1s
cluster election=300ms
replica 1 checkpoint=24 trailing=8
replica 2 checkpoint=24 trailing=8
replica 3 checkpoint=24 trailing=8
workload name=small clients=8 rate=80
`

// beforePreVotes is bare raft whose replicas stand for election without asking first. That alone is no defect.
func beforePreVotes(w *witness) *sim.Seams {
	s := w.seams()
	seen := s.Network
	s.Network = func(replica int, under node.Network) node.Network { return unasked{seen(replica, under)} }
	return s
}

// unasked is a network end that grants every pre-vote of its replica by itself.
type unasked struct{ node.Network }

// RequestPreVote implements raft.WithPreVote.
func (unasked) RequestPreVote(_ raft.ServerID, _ raft.ServerAddress, req *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	*resp = raft.RequestPreVoteResponse{Term: req.Term, Granted: true}
	return nil
}

// unread is a network end whose connection breaks when a snapshot is refused for its term.
type unread struct {
	node.Network
	w *witness
}

// InstallSnapshot implements raft.Transport.
func (u *unread) InstallSnapshot(id raft.ServerID, to raft.ServerAddress, req *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	if err := u.Network.InstallSnapshot(id, to, req, resp, data); err != nil || resp.Term <= req.Term {
		return err
	}
	*resp = raft.InstallSnapshotResponse{}
	act{replica: ground.ReplicaOf(to)}.note()
	u.w.leftUnread(ground.ReplicaOf(to))
	return ground.ErrReset
}
