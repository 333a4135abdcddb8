package raftconfig

import (
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// AddressBook is a replica's view of the membership. Until the first membership change, it reflects the command-line
// flags. It is safe for concurrent use.
//
// If a flag and the Raft configuration disagree on an address, the newer one wins. A replica can therefore always
// restart with its old flags, and a cluster that has moved as a whole, with no leader to record the move, can start
// with new flags.
type AddressBook struct {
	self  string
	flags map[string]Place
	state atomic.Pointer[bookState]
	// dialled maps an ID to the raft.ServerAddress with which Raft last dialled that replica. It may come from a
	// configuration that is not committed yet.
	dialled sync.Map
	// left maps the ID of a removed member to its last raft.ServerAddress, so that Dials can ignore that address. Raft
	// dials a removed member once more, and by then another replica may be using its address.
	left sync.Map
}

// bookState is the persistent state of an AddressBook. It is immutable.
type bookState struct {
	Roster
	// InitialMembers are the IDs of the members at bootstrap, in ascending order. Handshakes always carry them.
	InitialMembers []string `json:"founders"`
	// Outdated holds, for each member, the addresses in this replica's flags at the time when the Raft configuration
	// last changed that member's addresses. A flag that still has that value yields to the configuration; a flag edited
	// since then wins.
	Outdated map[string]Place `json:"outdated,omitempty"`
	// Hearsay holds the addresses of members for which the Raft configuration has none, as learned from flags,
	// including those of other replicas. They are the last resort.
	Hearsay map[string]Place `json:"hearsay,omitempty"`
}

// NewAddressBook returns an AddressBook with the configured members, which include self.
func NewAddressBook(self string, configured []Member) *AddressBook {
	b, p := &AddressBook{self: self, flags: map[string]Place{}}, &bookState{Index: firstIndex}
	for _, m := range configured {
		b.flags[m.ID] = m.Place
		p.Members = append(p.Members, Member{ID: m.ID, Voter: true})
	}
	p.InitialMembers = slices.Sorted(maps.Keys(b.flags))
	b.state.Store(p)
	return b
}

// Load restores the AddressBook from the bytes that an earlier call of Learn persisted. If there are none, the members
// from the command-line flags stay in effect.
func (b *AddressBook) Load(kept []byte) error {
	if len(kept) == 0 {
		return nil
	}
	p := new(bookState)
	if err := json.Unmarshal(kept, p); err != nil {
		return err
	}
	if !p.Changed() || len(p.Voters()) == 0 || len(p.InitialMembers) == 0 {
		return errors.New("its index, its voters or its initial members are missing")
	}
	b.state.Store(p)
	return nil
}

// Roster returns the newest Raft configuration that is known to be committed.
func (b *AddressBook) Roster() Roster { return b.state.Load().Roster }

// InitialMembers returns the IDs of the members at bootstrap, in ascending order.
func (b *AddressBook) InitialMembers() []string { return b.state.Load().InitialMembers }

// Place returns a replica's addresses, or the zero Place if they are unknown.
func (b *AddressBook) Place(id string) Place {
	p, flag := b.state.Load(), b.flags[id]
	if id == b.self {
		return flag
	}
	m, _ := p.Find(id)
	if flag == p.Outdated[id] {
		return cmp.Or(m.Place, flag, p.Hearsay[id])
	}
	return cmp.Or(flag, m.Place, p.Hearsay[id])
}

// Places returns the addresses of all members and of this replica.
func (b *AddressBook) Places() map[string]Place {
	places := map[string]Place{}
	for _, id := range append(b.Roster().Names(), b.self) {
		places[id] = b.Place(id)
	}
	return places
}

// Dials records the address that Raft uses to dial a replica. It ignores a bare ID, and the last address of a removed
// member.
func (b *AddressBook) Dials(id raft.ServerID, address raft.ServerAddress) {
	if last, _ := b.left.Load(id); string(id) == string(address) || last == address {
		return
	}
	if before, _ := b.dialled.Load(id); before != address {
		b.dialled.Store(id, address)
	}
}

// Recall records the address of a replica that is not a member, so that it can be dialled until the next membership
// change.
func (b *AddressBook) Recall(id string, at Place) {
	b.dialled.Store(raft.ServerID(id), Member{ID: id, Place: at}.Address())
}

// Dial returns the host:port of a replica's Raft port. It prefers the address that Raft last used, because a candidate
// may need the vote of a member that so far appears only in its log.
func (b *AddressBook) Dial(id string) string {
	if address, ok := b.dialled.Load(raft.ServerID(id)); ok {
		known, _ := b.Roster().Find(id)
		if at := MemberOf(raft.Server{Address: address.(raft.ServerAddress)}).Raft; at != "" && at != known.Raft {
			return at
		}
	}
	return b.Place(id).Raft
}

// Update is the input to AddressBook.Learn: a committed Raft configuration, from the log or from another replica. If it
// comes from a replica, it also has the initial members and the addresses that that replica uses.
type Update struct {
	Roster         Roster
	InitialMembers []string
	Places         map[string]Place
}

// Learn adopts the configuration in n if it is newer than the current one, and reports whether it did. Before adopting
// it, Learn passes the encoded new state to the callback, which must persist it. Calls must not overlap.
func (b *AddressBook) Learn(n Update, keep func([]byte) error) (bool, error) {
	old := b.state.Load()
	if !n.Roster.Changed() || n.Roster.Index <= old.Index {
		return false, nil
	}
	p := &bookState{Roster: n.Roster, InitialMembers: old.InitialMembers,
		Outdated: map[string]Place{}, Hearsay: map[string]Place{}}
	if !old.Changed() && n.InitialMembers != nil {
		p.InitialMembers = n.InitialMembers
	}
	for _, m := range p.Members {
		switch before, _ := old.Find(m.ID); m.Place {
		case Place{}:
			p.Hearsay[m.ID] = cmp.Or(b.flags[m.ID], old.Hearsay[m.ID], n.Places[m.ID])
		case before.Place:
			p.Outdated[m.ID] = old.Outdated[m.ID]
		default:
			p.Outdated[m.ID] = b.flags[m.ID]
		}
	}
	text, err := json.Marshal(p)
	if err == nil {
		err = keep(text)
	}
	if err != nil {
		return false, err
	}
	for _, m := range old.Members {
		if !p.Has(m.ID) {
			b.left.Store(raft.ServerID(m.ID), m.Address())
		}
	}
	for _, m := range p.Members {
		b.left.CompareAndDelete(raft.ServerID(m.ID), m.Address())
	}
	b.state.Store(p)
	b.dialled.Clear()
	return true, nil
}
