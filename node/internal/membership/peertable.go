package membership

import (
	"fmt"
	"strings"

	"github.com/lockstep-raft/lockstep/node/internal/raftconfig"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
	"github.com/lockstep-raft/lockstep/raftguard"
)

// rosterStore is a raftguard.Marker that can also store the cluster's encoded membership, once that has changed since
// bootstrap. The copy is independent of the log and the checkpoints.
type rosterStore interface {
	Roster() []byte
	KeepRoster([]byte) error
}

// PeerTable holds the current members and their addresses. It outlives restarts of the replica, and is safe for
// concurrent use.
type PeerTable struct {
	id         string
	configured int // number of peers in the node's configuration
	book       *raftconfig.AddressBook
}

// NewPeerTable returns the table of node id, filled with the configured peers.
func NewPeerTable(id string, peers []wire.Peer) *PeerTable {
	var members []raftconfig.Member
	for _, p := range peers {
		members = append(members, raftconfig.Member{ID: p.ID, Raft: p.Raft, HTTP: p.HTTP})
	}
	return &PeerTable{id: id, configured: len(peers), book: raftconfig.NewAddressBook(id, members)}
}

// Load replaces the configured peers with the membership that marker has stored, if any.
func (t *PeerTable) Load(marker raftguard.Marker) error {
	if keeper, ok := marker.(rosterStore); ok {
		return t.book.Load(keeper.Roster())
	}
	return nil
}

// Roster returns the newest committed membership that this node knows.
func (t *PeerTable) Roster() raftconfig.Roster { return t.book.Roster() }

// RaftAddr returns the address at which to dial a replica.
func (t *PeerTable) RaftAddr(id string) string { return t.book.Dial(id) }

// Members returns the current voters and non-voters.
func (t *PeerTable) Members() (all []wire.Peer) {
	for _, id := range t.book.Roster().Names() {
		if p, ok := t.Peer(id); ok {
			all = append(all, p)
		}
	}
	return all
}

// Peer looks up a current member.
func (t *PeerTable) Peer(id string) (wire.Peer, bool) {
	book := t.book
	if !book.Roster().Has(id) {
		return wire.Peer{}, false
	}
	at := book.Place(id)
	return wire.Peer{ID: id, Raft: at.Raft, HTTP: at.HTTP}, true
}

// Self returns this node with its configured addresses.
func (t *PeerTable) Self() wire.Peer {
	at := t.book.Place(t.id)
	return wire.Peer{ID: t.id, Raft: at.Raft, HTTP: at.HTTP}
}

// Alone reports whether this replica is the only member, both in its configuration and in the current membership. No
// peer could then send it the state.
func (t *PeerTable) Alone() bool {
	return t.configured == 1 && len(t.Members()) == 1 && t.Removal() == nil
}

// Removal returns an error if this replica is no longer a member.
func (t *PeerTable) Removal() error {
	now := t.book.Roster()
	if now.Has(t.id) {
		return nil
	}
	return fmt.Errorf("the members are %s since log entry %d: stop this replica, "+
		"or bring it back with cluster member add %s=%s",
		strings.Join(now.Names(), ", "), now.Index, t.id, t.book.Place(t.id))
}

// VisibleState returns StateRemoved for a running node that is not a member, and s otherwise. A removed replica keeps
// running so that it can be added again.
func (t *PeerTable) VisibleState(s wire.State) wire.State {
	if s == wire.StateRunning && t.Removal() != nil {
		return wire.StateRemoved
	}
	return s
}
