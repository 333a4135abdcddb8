package node

import (
	"fmt"
	"io"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/node/internal/roster"
	"github.com/lockstep-raft/lockstep/raftguard"
)

// rosterKeeper is a Marker that keeps the members once they were changed, whatever becomes of log and checkpoints.
type rosterKeeper interface {
	Roster() []byte
	KeepRoster([]byte) error
}

// peerTable holds the current members and their addresses. It outlives restarts of the replica, and is safe for concurrent use.
type peerTable struct {
	id         string
	configured int // number of peers in the node's configuration
	book       *roster.Book
}

// newPeerTable returns the table of node id, filled with the configured peers.
func newPeerTable(id string, peers []Peer) *peerTable {
	var members []roster.Member
	for _, p := range peers {
		members = append(members, roster.Member{ID: p.ID, Place: roster.Place{Raft: p.Raft, HTTP: p.HTTP}})
	}
	return &peerTable{id: id, configured: len(peers), book: roster.NewBook(id, members)}
}

// load replaces the configured peers with the roster that marker has stored, if any.
func (t *peerTable) load(marker raftguard.Marker) error {
	if keeper, ok := marker.(rosterKeeper); ok {
		return t.book.Load(keeper.Roster())
	}
	return nil
}

// Roster returns the newest committed membership that this node knows.
func (t *peerTable) Roster() roster.Roster { return t.book.Roster() }

// RaftAddr returns the address at which to dial a replica.
func (t *peerTable) RaftAddr(id string) string { return t.book.Dial(id) }

// members are those of now, with and without a vote.
func (t *peerTable) members() (all []Peer) {
	for _, id := range t.book.Roster().Names() {
		if p, ok := t.peer(id); ok {
			all = append(all, p)
		}
	}
	return all
}

// peer finds a member of now.
func (t *peerTable) peer(id string) (Peer, bool) {
	book := t.book
	if !book.Roster().Has(id) {
		return Peer{}, false
	}
	at := book.Place(id)
	return Peer{ID: id, Raft: at.Raft, HTTP: at.HTTP}, true
}

// self is this node as it was started.
func (t *peerTable) self() Peer {
	at := t.book.Place(t.id)
	return Peer{ID: t.id, Raft: at.Raft, HTTP: at.HTTP}
}

// alone reports whether the replica knows of no other one that could send it the state.
func (t *peerTable) alone() bool {
	return t.configured == 1 && len(t.members()) == 1 && t.removal() == nil
}

// removal says that the replica is no member any more; nil if it is one.
func (t *peerTable) removal() error {
	now := t.book.Roster()
	if now.Has(t.id) {
		return nil
	}
	return fmt.Errorf("the members are %s since log entry %d: stop this replica, or bring it back with cluster member add %s=%s",
		strings.Join(now.Names(), ", "), now.Index, t.id, t.book.Place(t.id))
}

// shown is a node's state as operators see it. The replica of a removed node runs on, so that it can be added again.
func (t *peerTable) shown(s State) State {
	if s == StateRunning && t.removal() != nil {
		return StateRemoved
	}
	return s
}

// namedNetwork calls replicas by their IDs, as a Network wants it. The addresses that Raft stores say more (roster.Member).
type namedNetwork struct {
	raftguard.Transport
	book *roster.Book
}

func (n *namedNetwork) name(id raft.ServerID, target raft.ServerAddress) raft.ServerAddress {
	n.book.Dials(id, target)
	return raft.ServerAddress(id)
}

// AppendEntriesPipeline implements raft.Transport.
func (n *namedNetwork) AppendEntriesPipeline(id raft.ServerID, target raft.ServerAddress) (raft.AppendPipeline, error) {
	return n.Transport.AppendEntriesPipeline(id, n.name(id, target))
}

// AppendEntries implements raft.Transport.
func (n *namedNetwork) AppendEntries(id raft.ServerID, target raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	return n.Transport.AppendEntries(id, n.name(id, target), req, resp)
}

// RequestVote implements raft.Transport.
func (n *namedNetwork) RequestVote(id raft.ServerID, target raft.ServerAddress, req *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	return n.Transport.RequestVote(id, n.name(id, target), req, resp)
}

// RequestPreVote implements raft.WithPreVote.
func (n *namedNetwork) RequestPreVote(id raft.ServerID, target raft.ServerAddress, req *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	return n.Transport.RequestPreVote(id, n.name(id, target), req, resp)
}

// TimeoutNow implements raft.Transport.
func (n *namedNetwork) TimeoutNow(id raft.ServerID, target raft.ServerAddress, req *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse) error {
	return n.Transport.TimeoutNow(id, n.name(id, target), req, resp)
}

// InstallSnapshot implements raft.Transport.
func (n *namedNetwork) InstallSnapshot(id raft.ServerID, target raft.ServerAddress, req *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	return n.Transport.InstallSnapshot(id, n.name(id, target), req, resp, data)
}
