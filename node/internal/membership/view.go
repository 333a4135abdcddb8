package membership

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/node/internal/roster"
	"github.com/lockstep-raft/lockstep/node/link"
	"github.com/lockstep-raft/lockstep/raftguard"
)

// noteExchanger is a Greeter that carries notes. Members can change only on such a network.
type noteExchanger interface {
	Swap(to raft.ServerAddress, text []byte, timeout time.Duration) (link.Note, error)
	TakeNotes(answer func(link.Note) []byte)
	HangUp(to raft.ServerAddress)
}

// view keep what a replica knows of the members up to date: from its log, its checkpoints, and what other replicas say (roster.Standing).
// A committed roster is a fact, so it may be taken from any replica of the cluster. That reaches those to which no leader sends: a removed
// replica, one that has moved, and a new one that greets with other names.
type view struct {
	m       *Manager
	book    *roster.Book
	network noteExchanger // nil carries no notes
	began   time.Time
	started atomic.Bool // raft runs, so notes can be swapped
	asking  sync.WaitGroup

	// learning is held while a roster is stored. It guards closed.
	learning sync.Mutex
	closed   bool

	// mu guards the fields below.
	mu sync.Mutex
	// invitation is the newest word of a changed cluster to a replica that is of none yet.
	invitation *invitation
	misplaced  map[string]misplacement // by member
}

type invitation struct {
	roster.News
	identity link.Identity
}

type misplacement struct {
	text  string
	found time.Time
}

// Times, in election time-outs.
const (
	// surveyAfter is for how long a replica hears no leader before it asks the others why.
	surveyAfter = 2
	// leaderlessAfter is longer than elections take.
	leaderlessAfter = 10
	// misplacedFor is how long a wrong address counts after it was last found.
	misplacedFor = 5
)

func newView(m *Manager) *view {
	network, _ := m.cfg.Handshaker.(noteExchanger)
	return &view{m: m, book: m.cfg.Peers.book, network: network, began: time.Now(), misplaced: map[string]misplacement{}}
}

// start begins to answer others. Raft must run.
func (s *view) start() {
	s.m.cfg.OnVoters(s.book.Roster().Voters())
	if s.network == nil {
		return
	}
	s.restored()
	s.started.Store(true)
	s.network.TakeNotes(func(n link.Note) []byte {
		_, _ = s.receive(n) // the other side finds the same
		return s.text()
	})
}

// close stores nothing any more, and waits for the questions under way, which end with the network.
func (s *view) close() {
	s.learning.Lock()
	s.closed = true
	s.learning.Unlock()
	s.asking.Wait()
}

// sinceLeader is for how long the replica has heard no leader.
func (s *view) sinceLeader() time.Duration {
	if s.m.raft.State() == raft.Leader {
		return 0
	}
	return min(time.Since(s.began), time.Since(s.m.raft.LastContact()))
}

func (s *view) own() roster.Standing {
	joining, _ := s.m.guards.Joining()
	return roster.Standing{Roster: s.book.Roster(), Places: s.book.Places(), Life: strconv.FormatInt(s.began.UnixNano(), 36), Joining: joining,
		Leads: s.m.raft.State() == raft.Leader, Committed: s.m.raft.AppliedIndex(), Applied: s.m.cfg.Machine.Status().Index, Unled: s.sinceLeader()}
}

func (s *view) text() []byte {
	text, _ := json.Marshal(s.own()) // it has only texts and numbers
	return text
}

// survey swaps standings with all other members at once.
func (s *view) survey(ctx context.Context) *roster.Survey {
	self, own := s.m.cfg.ID, s.own()
	found := &roster.Survey{Roster: own.Roster, Leader: self, Heard: map[string]roster.Standing{self: own}, Silent: map[string]error{}}
	others := slices.DeleteFunc(found.Names(), func(id string) bool { return id == self })
	answers := make(chan func(), len(others))
	for _, id := range others {
		s.asking.Go(func() {
			if standing, err := s.swap(id); err != nil {
				answers <- func() { found.Silent[id] = err }
			} else {
				answers <- func() { found.Heard[id] = standing }
			}
		})
	}
	for range others {
		select {
		case note := <-answers:
			note()
		case <-ctx.Done():
		}
	}
	return found
}

func (s *view) swap(id string) (roster.Standing, error) {
	note, err := s.network.Swap(raft.ServerAddress(id), s.text(), min(s.m.cfg.PeerTimeout, max(3*time.Second, s.m.cfg.ElectionTimeout)))
	if err != nil {
		return roster.Standing{}, err
	}
	return s.receive(note)
}

// receive takes what another replica says. An error says that it is of no use to this cluster.
func (s *view) receive(n link.Note) (other roster.Standing, err error) {
	if err := json.Unmarshal(n.Text, &other); err != nil || len(other.Roster.Voters()) == 0 {
		return other, errors.Join(errors.New("its note names no voters"), err)
	}
	own, news := s.m.identity.known.Own(), roster.News{Roster: other.Roster, Founders: n.From.Members, Places: other.Places}
	switch {
	case own.Settled && n.From.Settled && own.Identity != n.From.Identity:
		return other, errors.New("its folder holds another cluster: start it with an empty one, and with --peer")
	case own.Engine != n.From.Engine:
		return other, fmt.Errorf("it runs %s, not %s", n.From.Engine, own.Engine)
	case own.Settled && n.From.Settled:
		s.learn(news)
	case n.From.Settled && other.Roster.Changed() && other.Roster.Has(n.From.From):
		s.invite(&invitation{news, n.From.Identity})
	}
	mine := s.own()
	s.comparePlaces(own.From, mine, other)
	s.comparePlaces(n.From.From, other, mine)
	return other, nil
}

// comparePlaces finds out whether a replica, which says one of itself, hears no leader because a seeker looks for it elsewhere.
func (s *view) comparePlaces(id string, one, seeker roster.Standing) {
	is, sought, election := one.Places[id], seeker.Places[id], s.m.cfg.ElectionTimeout
	if !seeker.Roster.Has(id) || is.Raft == sought.Raft || one.Unled < surveyAfter*election || !seeker.Leads && seeker.Unled < leaderlessAfter*election {
		return
	}
	advice := "start the others with --peer"
	if seeker.Leads {
		advice = "say so with cluster member move"
	}
	text := fmt.Sprintf("%s is at %s and hears no leader: it is looked for at %s. If it has moved, %s %s=%s", id, is.Raft, sought.Raft, advice, id, is)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.misplaced[id].text != text {
		s.m.cfg.Logger.Warn(text)
	}
	s.misplaced[id] = misplacement{text, time.Now()}
}

// misplacements are those that were found lately.
func (s *view) misplacements() (texts []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(s.misplaced)) {
		if m := s.misplaced[id]; time.Since(m.found) < misplacedFor*s.m.cfg.ElectionTimeout {
			texts = append(texts, m.text)
		}
	}
	return texts
}

func (s *view) invite(to *invitation) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.invitation == nil || s.invitation.Roster.Index < to.Roster.Index {
		s.invitation = to
	}
}

// enter makes a replica with a new folder one of a cluster whose members were changed, if there is one. An error says that the replica is not among them.
func (s *view) enter() (entered bool, err error) {
	if s.network == nil {
		return false, nil
	}
	s.survey(context.Background()) // it ends with the network
	s.mu.Lock()
	to, self := s.invitation, s.m.cfg.ID
	s.invitation = nil
	s.mu.Unlock()
	if to == nil {
		return false, nil
	}
	if !to.Roster.Has(self) {
		return false, fmt.Errorf("the cluster's members are %s: add this one with cluster member add %s=%s", strings.Join(to.Roster.Names(), ", "), self, s.book.Place(self))
	}
	s.m.identity.settle(to.identity) // first: with the identity, a replica that crashes here learns the rest from anybody
	s.learn(to.News)
	return true, nil
}

// configured is told each configuration that is committed.
func (s *view) configured(index uint64, c raft.Configuration) {
	s.learn(roster.News{Roster: roster.Of(index, c)})
}

// restored takes the configuration of the newest checkpoint.
func (s *view) restored() {
	if s.network == nil {
		return
	}
	if metas, err := s.m.cfg.Checkpoints.List(); err != nil {
		s.m.cfg.Logger.Warn("the members of the newest checkpoint are not known", "err", err)
	} else if len(metas) > 0 {
		s.configured(metas[0].ConfigurationIndex, metas[0].Configuration)
	}
}

func (s *view) learn(news roster.News) {
	s.learning.Lock()
	defer s.learning.Unlock()
	if s.closed {
		return
	}
	before, keep := s.book.Places(), func([]byte) error { return nil }
	if keeper, ok := s.m.cfg.Marker.(rosterStore); ok {
		keep = keeper.KeepRoster
	}
	if changed, err := s.book.Learn(news, keep); err != nil {
		s.m.cfg.Fence.Stop(&raftguard.StorageError{Op: "keep the cluster's members", Err: err})
	} else if changed {
		s.changed(before)
	}
}

// changed tells all parts of a new roster. before are the places under the old one.
func (s *view) changed(before map[string]roster.Place) {
	m, now := s.m, s.book.Roster()
	m.identity.known.Change(func(h *link.Hello) { h.Members = s.book.Founders() })
	m.cfg.OnVoters(now.Voters())
	m.cfg.OnChange()
	s.mu.Lock()
	clear(s.misplaced)
	s.mu.Unlock()
	if err := m.cfg.Peers.Removal(); err != nil {
		m.cfg.Logger.Warn("this replica was removed from the cluster: " + err.Error())
	} else {
		m.cfg.Logger.Info("members changed", "members", strings.Join(now.Names(), ","), "voters", strings.Join(now.Voters(), ","), "index", now.Index)
	}
	for id, at := range before {
		if s.network != nil && (!now.Has(id) || s.book.Place(id).Raft != at.Raft) {
			s.network.HangUp(raft.ServerAddress(id)) // no connection may lead to a process that had a member's name before
		}
	}
}
