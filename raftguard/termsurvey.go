package raftguard

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// surveysPerTimeout is how many times per election timeout a termSurvey repeats its question to a voter.
const surveysPerTimeout = 4

// termSurvey asks the other voters for their terms. The question is a pre-vote request for term 0, which raft refuses
// with its current term and without side effects. So peers need no guards to answer it.
type termSurvey struct {
	transport *transport
	self      raft.ServerID
	voters    func() []raft.Server
	interval  time.Duration

	// deadline is the time by which the voters of a healthy cluster will have answered. It is zero until the survey
	// starts, and is guarded by transport.deliverMu.
	deadline time.Time
	// term is the result, once done is closed.
	term uint64
	done chan struct{}

	mu sync.Mutex
	// answers holds the term that each voter has reported. 0 means that the voter has lost its term too.
	answers map[raft.ServerID]uint64
	// queried holds the replicas for which a queryTerm goroutine was started.
	queried map[raft.Server]bool
}

func (g *Guards) newTermSurvey(conf *raft.Config) *termSurvey {
	s := &termSurvey{transport: g.transport, self: conf.LocalID, voters: g.cfg.Voters, done: make(chan struct{}),
		interval: conf.ElectionTimeout / surveysPerTimeout, answers: map[raft.ServerID]uint64{}, queried: map[raft.Server]bool{}}
	if s.voters == nil {
		s.voters = func() []raft.Server { return g.raft.GetConfiguration().Configuration().Servers }
	}
	return s
}

func (s *termSurvey) otherVoters() []raft.Server {
	return slices.DeleteFunc(slices.Clone(s.voters()), func(v raft.Server) bool {
		return v.ID == s.self || v.Suffrage != raft.Voter
	})
}

// start begins or continues asking the other voters for their terms. It also asks the given leader: the caller's
// transport may learn of new members from that exchange, which Config.Voters can then return.
func (s *termSurvey) start(leader raft.Server) {
	if s.deadline.IsZero() {
		s.deadline = time.Now().Add(s.interval)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.advance()
	s.startQuery(leader)
}

// advance ends the survey if enough voters have answered, and otherwise starts asking any new voters. The caller must
// hold mu.
func (s *termSurvey) advance() {
	others := s.otherVoters()
	if !s.ended() && enoughTerms(others, s.answers) {
		for _, term := range s.answers {
			s.term = max(s.term, term)
		}
		close(s.done)
	}
	for _, v := range others {
		s.startQuery(v)
	}
}

// enoughTerms reports whether the survey can end. It can once a majority of the other voters have reported a term,
// because they overlap every majority that this replica can have been part of. It also can if all have answered and at
// least one knows a term, since there is no more to learn.
func enoughTerms(others []raft.Server, answers map[raft.ServerID]uint64) bool {
	answered, known := 0, 0
	for _, v := range others {
		if term, ok := answers[v.ID]; ok {
			answered++
			if term > 0 {
				known++
			}
		}
	}
	return known > len(others)/2 || known > 0 && answered == len(others)
}

func (s *termSurvey) ended() bool {
	select {
	case <-s.done:
		return true
	default:
		return !s.transport.term.lost.Load()
	}
}

// startQuery starts a goroutine that asks v for its term, unless one was started before. The caller must hold mu.
func (s *termSurvey) startQuery(v raft.Server) {
	if !s.queried[v] {
		s.queried[v] = true
		go s.queryTerm(v)
	}
}

// queryTerm asks v for its term repeatedly, until v reports one, the survey ends or the transport is closed.
func (s *termSurvey) queryTerm(v raft.Server) {
	network, header := s.transport.Transport, rpcHeader()
	header.ID, header.Addr = []byte(s.self), network.EncodePeer(s.self, network.LocalAddr())
	for !s.ended() {
		var answer raft.RequestPreVoteResponse
		if network.RequestPreVote(v.ID, v.Address, &raft.RequestPreVoteRequest{RPCHeader: header}, &answer) == nil {
			s.record(v.ID, answer.Term)
			if answer.Term > 0 {
				return
			}
		}
		select {
		case <-time.After(s.interval):
		case <-s.transport.closed:
			return
		}
	}
}

func (s *termSurvey) record(id raft.ServerID, term uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.answers[id] = max(s.answers[id], term)
	s.advance()
}

// explain returns a message for operators that says how many voters must report their term, and which have not. It
// returns "" once the survey has ended. Before the survey starts, it returns a message only if clusterExists is set.
func (s *termSurvey) explain(clusterExists bool) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ended() || len(s.queried) == 0 && !clusterExists {
		return ""
	}
	var all, missing []string
	for _, v := range s.otherVoters() {
		if all = append(all, string(v.ID)); s.answers[v.ID] == 0 {
			missing = append(missing, string(v.ID))
		}
	}
	text := fmt.Sprintf("it needs the term from %d of the other voters (%s)", len(all)/2+1, strings.Join(all, ", "))
	if len(s.queried) == 0 {
		return text + ", and asks them when it hears a leader"
	}
	return text + ", and has none from " + strings.Join(missing, ", ")
}
