package node

import (
	"fmt"
	"io"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/node/internal/roster"
)

// rosterKeeper is a Marker that keeps the members once they were changed, whatever becomes of log and checkpoints.
type rosterKeeper interface {
	Roster() []byte
	KeepRoster([]byte) error
}

// addressBook knows the members as they are now. A configuration that no node was started with knows its Peers.
func (c *Config) addressBook() *roster.Book {
	if c.addresses != nil {
		return c.addresses
	}
	var told []roster.Member
	for _, p := range c.Peers {
		told = append(told, roster.Member{ID: p.ID, Place: roster.Place{Raft: p.Raft, HTTP: p.HTTP}})
	}
	return roster.NewBook(c.ID, told)
}

// loadMembers makes the members that a marker keeps count in the place of Peers.
func (c *Config) loadMembers(marker any) error {
	if keeper, ok := marker.(rosterKeeper); ok {
		if err := c.addressBook().Load(keeper.Roster()); err != nil {
			return &DataDirError{c.DataDir, fmt.Sprintf("has a damaged roster in %s (%v): restore that file or start with an empty folder", identityFile, err)}
		}
	}
	return nil
}

// members are those of now, with and without a vote.
func (c *Config) members() (all []Peer) {
	for _, id := range c.addressBook().Roster().Names() {
		if p, ok := c.peer(id); ok {
			all = append(all, p)
		}
	}
	return all
}

// peer finds a member of now.
func (c *Config) peer(id string) (Peer, bool) {
	book := c.addressBook()
	if !book.Roster().Has(id) {
		return Peer{}, false
	}
	at := book.Place(id)
	return Peer{ID: id, Raft: at.Raft, HTTP: at.HTTP}, true
}

// self is this node as it was started.
func (c *Config) self() Peer {
	at := c.addressBook().Place(c.ID)
	return Peer{ID: c.ID, Raft: at.Raft, HTTP: at.HTTP}
}

// alone reports whether the replica knows of no other one that could send it the state.
func (c *Config) alone() bool {
	return len(c.Peers) == 1 && len(c.members()) == 1 && c.removal() == nil
}

// removal says that the replica is no member any more; nil if it is one.
func (c *Config) removal() error {
	now := c.addressBook().Roster()
	if now.Has(c.ID) {
		return nil
	}
	return fmt.Errorf("the members are %s since log entry %d: stop this replica, or bring it back with cluster member add %s=%s",
		strings.Join(now.Names(), ", "), now.Index, c.ID, c.addressBook().Place(c.ID))
}

// shown is a node's state as operators see it. The replica of a removed node runs on, so that it can be added again.
func (c *Config) shown(s State) State {
	if s == StateRunning && c.removal() != nil {
		return StateRemoved
	}
	return s
}

// namedNetwork calls replicas by their IDs, as a Network wants it. The addresses that Raft stores say more (roster.Member).
type namedNetwork struct {
	Network
	book *roster.Book
}

func (n *namedNetwork) name(id raft.ServerID, target raft.ServerAddress) raft.ServerAddress {
	n.book.Dials(id, target)
	return raft.ServerAddress(id)
}

// AppendEntriesPipeline implements raft.Transport.
func (n *namedNetwork) AppendEntriesPipeline(id raft.ServerID, target raft.ServerAddress) (raft.AppendPipeline, error) {
	return n.Network.AppendEntriesPipeline(id, n.name(id, target))
}

// AppendEntries implements raft.Transport.
func (n *namedNetwork) AppendEntries(id raft.ServerID, target raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	return n.Network.AppendEntries(id, n.name(id, target), req, resp)
}

// RequestVote implements raft.Transport.
func (n *namedNetwork) RequestVote(id raft.ServerID, target raft.ServerAddress, req *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	return n.Network.RequestVote(id, n.name(id, target), req, resp)
}

// RequestPreVote implements raft.WithPreVote.
func (n *namedNetwork) RequestPreVote(id raft.ServerID, target raft.ServerAddress, req *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	return n.Network.RequestPreVote(id, n.name(id, target), req, resp)
}

// TimeoutNow implements raft.Transport.
func (n *namedNetwork) TimeoutNow(id raft.ServerID, target raft.ServerAddress, req *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse) error {
	return n.Network.TimeoutNow(id, n.name(id, target), req, resp)
}

// InstallSnapshot implements raft.Transport.
func (n *namedNetwork) InstallSnapshot(id raft.ServerID, target raft.ServerAddress, req *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	return n.Network.InstallSnapshot(id, n.name(id, target), req, resp, data)
}
