package membership

import (
	"errors"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/raftguard"
)

// voters returns the voters of the newest configuration known to be committed. It implements raftguard.Config.Voters.
func (v *configSync) voters() (servers []raft.Server) {
	for _, id := range v.book.Roster().Voters() {
		servers = append(servers, raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(id)})
	}
	return servers
}

// surveyNetwork wraps the transport so that asking a peer for its term (see raftguard.Config.Voters) also fetches its
// Raft configuration. A replica that has lost its data directory knows the voters only from its flags, and would
// otherwise ask a majority of an outdated list.
type surveyNetwork struct {
	raftguard.Transport
	view *configSync
}

// RequestPreVote implements raft.WithPreVote. A request for term 0 asks for the peer's term.
func (n *surveyNetwork) RequestPreVote(id raft.ServerID, target raft.ServerAddress,
	req *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	err := n.Transport.RequestPreVote(id, target, req, resp)
	if err != nil || req.Term != 0 || n.view.network == nil {
		return err
	}
	if !n.view.started.Load() {
		return errors.New("replica is starting")
	}
	_, err = n.view.swap(string(id))
	return err
}

// strictMarker is a raftguard.Marker that can put a replica back into the joining state, in which it grants no votes
// until it has caught up.
type strictMarker interface{ JoinStrictly() error }

// markEmptiedFolder puts the replica back into the joining state if it belongs to a cluster, but its log file and its
// checkpoints were deleted. It has then lost as much as a replica with a new directory, and must not vote until it has
// caught up.
func (m *Manager) markEmptiedFolder() error {
	marker, ok := m.cfg.Marker.(strictMarker)
	if !ok || !m.identity.known.Own().Settled || m.cfg.Peers.Alone() {
		return nil
	}
	// Opening the guards reports errors of the stores.
	metas, listErr := m.cfg.Checkpoints.List()
	last, err := m.cfg.Logs.LastIndex()
	if listErr != nil || err != nil || len(metas) > 0 || last > 0 || raftguard.KnownTerm(m.cfg.Stable) > 0 {
		return nil
	}
	return marker.JoinStrictly()
}
