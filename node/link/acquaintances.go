package link

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// Mismatch is why this replica and another one do not talk.
type Mismatch struct {
	// Peer is the other one's node ID, as it says, or as this one was told.
	Peer   string
	Reason string
}

const (
	// mismatchKept is how long a mismatch counts after it was last found. Who is there tries again within seconds.
	mismatchKept = 15 * time.Second
	// maxMismatches bounds what strangers can leave here.
	maxMismatches = 16
	// maxHeard bounds the names of members that came later.
	maxHeard = 1024
)

// Acquaintances are what a replica says of itself when it connects, and what it has heard of the others. They outlast its connections. Any
// goroutine may call them.
type Acquaintances struct {
	own  atomic.Pointer[Hello]
	tell func(Mismatch)

	// mu guards the fields below.
	mu         sync.Mutex
	heard      map[string]*Hello
	mismatches map[string]found
}

type found struct {
	reason string
	last   time.Time
}

// NewAcquaintances begins with what a replica says of itself. tell is called once for each mismatch that is new, and must be quick.
func NewAcquaintances(own Hello, tell func(Mismatch)) *Acquaintances {
	a := &Acquaintances{tell: tell, heard: map[string]*Hello{}, mismatches: map[string]found{}}
	a.own.Store(&own)
	return a
}

// Own is what the replica says of itself. It must not be changed.
func (a *Acquaintances) Own() *Hello { return a.own.Load() }

// Change makes the replica say something else from now on.
func (a *Acquaintances) Change(change func(*Hello)) {
	a.mu.Lock()
	defer a.mu.Unlock()
	next := *a.own.Load()
	change(&next)
	a.own.Store(&next)
}

// Heard is what a member has said last, nil for nothing.
func (a *Acquaintances) Heard(id string) *Hello {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.heard[id]
}

// Judge hears what another replica says of itself, and says why this one does not talk to it; "" if it does.
func (a *Acquaintances) Judge(other *Hello) string {
	own := a.own.Load()
	reason := own.mismatch(other)
	a.note(other.From, reason)
	founder := slices.Contains(own.Members, other.From) && own.Cluster == other.Cluster
	a.mu.Lock()
	defer a.mu.Unlock()
	if founder || reason == "" && (len(a.heard) < maxHeard || a.heard[other.From] != nil) {
		a.heard[other.From] = other
	}
	return reason
}

// Admit judges a replica that has dialled to lead this one, or to be elected. A refusal that is no mismatch passes by itself.
func (a *Acquaintances) Admit(other *Hello) string {
	if reason := a.Judge(other); reason != "" {
		return reason
	}
	if own := a.own.Load(); own.behind(other) {
		return fmt.Sprintf("node %s is not heard before the leader has brought it up to date", other.From)
	}
	return ""
}

// note remembers why this replica and another one do not talk, or that they do.
func (a *Acquaintances) note(peer, reason string) {
	a.mu.Lock()
	before, known := a.mismatches[peer]
	switch {
	case reason == "":
		delete(a.mismatches, peer)
	case known || len(a.mismatches) < maxMismatches:
		a.mismatches[peer] = found{reason, time.Now()}
	}
	a.mu.Unlock()
	if reason != "" && before.reason != reason {
		a.tell(Mismatch{peer, reason})
	}
}

// Mismatches are those that were found lately, by the other's name.
func (a *Acquaintances) Mismatches() []Mismatch {
	a.mu.Lock()
	defer a.mu.Unlock()
	var out []Mismatch
	for peer, f := range a.mismatches {
		if time.Since(f.last) > mismatchKept {
			delete(a.mismatches, peer)
			continue
		}
		out = append(out, Mismatch{peer, f.reason})
	}
	slices.SortFunc(out, func(x, y Mismatch) int { return strings.Compare(x.Peer, y.Peer) })
	return out
}
