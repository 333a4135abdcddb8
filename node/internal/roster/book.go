package roster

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

// Book is what a replica knows of the members. Until they are changed, that is what its flags say. Any goroutine may call it.
//
// Of a flag and a place in the roster the newer one counts. So a replica can be started with its old flags for ever, and a cluster that has
// moved as a whole, and has no leader to tell, with new ones.
type Book struct {
	self  string
	flags map[string]Place
	page  atomic.Pointer[page]
	// dialled has, by name, the raft.ServerAddress that Raft has used last. It may be of a roster that is not known to be committed.
	dialled sync.Map
	// left has, by name, the last raft.ServerAddress of those that were removed. Raft tries it once more, when another replica may be there.
	left sync.Map
}

// page is what a replica stores. It is immutable.
type page struct {
	Roster
	// Founders are the members that the cluster began with, ascending. Replicas greet each other with these names for ever.
	Founders []string `json:"founders"`
	// Outdated has the flags as they were when the roster gave a member its place.
	Outdated map[string]Place `json:"outdated,omitempty"`
	// Hearsay has the places of members that only other replicas have flags for.
	Hearsay map[string]Place `json:"hearsay,omitempty"`
}

// NewBook begins with the members that a replica was told of, itself among them.
func NewBook(self string, told []Member) *Book {
	b, p := &Book{self: self, flags: map[string]Place{}}, &page{Roster: Roster{Index: firstIndex}}
	for _, m := range told {
		b.flags[m.ID] = m.Place
		p.Members = append(p.Members, Member{ID: m.ID, Voter: true})
	}
	p.Founders = slices.Sorted(maps.Keys(b.flags))
	b.page.Store(p)
	return b
}

// Load goes on with what Learn has given to keep. Nothing is as good as the flags.
func (b *Book) Load(kept []byte) error {
	if len(kept) == 0 {
		return nil
	}
	p := new(page)
	if err := json.Unmarshal(kept, p); err != nil {
		return err
	}
	if !p.Changed() || len(p.Voters()) == 0 || len(p.Founders) == 0 {
		return errors.New("its index, its voters or its founders are missing")
	}
	b.page.Store(p)
	return nil
}

// Roster is the newest that is known to be committed.
func (b *Book) Roster() Roster { return b.page.Load().Roster }

// Founders are the members that the cluster began with, ascending.
func (b *Book) Founders() []string { return b.page.Load().Founders }

// Place returns a replica's addresses, or the zero Place if they are unknown.
func (b *Book) Place(id string) Place {
	p, flag := b.page.Load(), b.flags[id]
	if id == b.self {
		return flag
	}
	m, _ := p.Find(id)
	if flag == p.Outdated[id] {
		return cmp.Or(m.Place, flag, p.Hearsay[id])
	}
	return cmp.Or(flag, m.Place, p.Hearsay[id])
}

// Places are those of all members, and the replica's own.
func (b *Book) Places() map[string]Place {
	places := map[string]Place{}
	for _, id := range append(b.Roster().Names(), b.self) {
		places[id] = b.Place(id)
	}
	return places
}

// Dials notes the address by which Raft calls a replica.
func (b *Book) Dials(id raft.ServerID, address raft.ServerAddress) {
	if last, _ := b.left.Load(id); string(id) == string(address) || last == address {
		return
	}
	if before, _ := b.dialled.Load(id); before != address {
		b.dialled.Store(id, address)
	}
}

// Recall lets a replica that is no member be dialled, until the next change.
func (b *Book) Recall(id string, at Place) {
	b.dialled.Store(raft.ServerID(id), Member{ID: id, Place: at}.Address())
}

// Dial is the host:port of a replica's Raft port. A candidate may need the vote of a member that only its log has yet.
func (b *Book) Dial(id string) string {
	if address, ok := b.dialled.Load(raft.ServerID(id)); ok {
		known, _ := b.Roster().Find(id)
		if at := MemberOf(raft.Server{Address: address.(raft.ServerAddress)}).Raft; at != "" && at != known.Raft {
			return at
		}
	}
	return b.Place(id).Raft
}

// News is a committed roster, from the log or from another replica. That one also tells the founders, and where it reaches the members.
type News struct {
	Roster   Roster
	Founders []string
	Places   map[string]Place
}

// Learn takes what is new, once keep has stored it. It reports whether anything was. Calls must not overlap.
func (b *Book) Learn(n News, keep func([]byte) error) (bool, error) {
	old := b.page.Load()
	if !n.Roster.Changed() || n.Roster.Index <= old.Index {
		return false, nil
	}
	p := &page{Roster: n.Roster, Founders: old.Founders, Outdated: map[string]Place{}, Hearsay: map[string]Place{}}
	if !old.Changed() && n.Founders != nil {
		p.Founders = n.Founders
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
	b.page.Store(p)
	b.dialled.Clear()
	return true, nil
}
