package stepcheck

import (
	"math"
	"math/bits"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/ground"
)

// votes checks a replica's votes and campaigns against its earlier promises.
//
// Few elections fall into the short times in which a wrong vote is possible: while a replica catches up after a loss
// of data, and after a restart within the term of its vote. So this observer itself asks for a vote at those times.
// A correct replica refuses such a probe, and does not change.
type votes struct {
	*tally
	synced   []*syncedData
	promises []promises // by replica, in order
}

// promises is what a replica's messages have promised. It outlasts restarts.
type promises struct {
	mu sync.Mutex
	// term is the highest term in which the replica has acknowledged or voted, and vote its newest vote. Both are
	// zero after a loss of data.
	term uint64
	vote ballot
	// termAtStart and voteAtStart are their values when the newest start began.
	termAtStart uint64
	voteAtStart ballot
	// applied is the highest index that it has ever applied. owed is that index at the time of a loss of data, until
	// the replica holds it again; otherwise it is 0.
	applied, owed uint64
	// contacts counts the leaders' requests since the loss.
	contacts uint
}

func startVotes(s *Suite) observer {
	return &votes{tally: &s.rules, synced: s.synced, promises: make([]promises, len(s.synced))}
}

// update calls f with the replica's promises locked.
func (v *votes) update(r Replica, f func(*promises)) {
	p := &v.promises[r.Number()-1]
	p.mu.Lock()
	defer p.mu.Unlock()
	f(p)
}

func (v *votes) observe(r Replica, step Step) {
	switch s := step.(type) {
	case Starting:
		v.update(r, func(p *promises) { p.termAtStart, p.voteAtStart = p.term, p.vote })
	case Started:
		v.checkStart(r, s.Term)
	case DataLost:
		v.update(r, (*promises).loseData)
	case Joined:
		v.requireCaughtUp(r, "counts itself as joined")
	case Applied:
		v.update(r, func(p *promises) { p.applied = max(p.applied, s.Index) })
	case Leading:
		v.requireCaughtUp(r, "leads")
		v.requireOneVote(r, ballot{s.Term, r.Number()})
	case Requesting:
		v.checkRequest(r, s.Request)
	case Responding:
		v.checkResponse(r, s)
	}
}

func (p *promises) loseData() {
	p.term, p.vote = 0, ballot{}
	p.owed = p.applied
	p.contacts = 0
}

func (v *votes) checkRequest(r Replica, request any) {
	switch req := request.(type) {
	case *raft.RequestVoteRequest:
		v.requireJoined(r, "campaigns", req.LastLogIndex)
	case *raft.RequestPreVoteRequest:
		if req.Term > 0 { // else it asks for the peer's term
			v.requireJoined(r, "asks for pre-votes", req.LastLogIndex)
		}
	}
}

func (v *votes) checkResponse(r Replica, s Responding) {
	if !v.covers(r) { // a response that reaches no peer promises nothing
		return
	}

	switch req := s.Request.(type) {
	case *raft.AppendEntriesRequest:
		if resp, ok := s.Response.(*raft.AppendEntriesResponse); ok && resp.Success {
			v.update(r, func(p *promises) { p.term = max(p.term, req.Term) })
		}
		v.probeJoining(r, req)
	case *raft.RequestPreVoteRequest:
		if resp, ok := s.Response.(*raft.RequestPreVoteResponse); ok && resp.Granted {
			v.requireJoined(r, "grants a pre-vote", req.LastLogIndex)
		}
	case *raft.RequestVoteRequest:
		if resp, ok := s.Response.(*raft.RequestVoteResponse); ok && resp.Granted {
			v.requireJoined(r, "grants a vote", req.LastLogIndex)
			v.requireUpToDate(r, req)
			v.requireOneVote(r, ballot{req.Term, ground.ReplicaOf(req.Addr)})
		}
	}
}

// debt returns the index that the replica must hold before it takes part in elections, and the index that it holds.
// Both are 0 if it has caught up.
func (v *votes) debt(r Replica) (owed, held uint64) {
	v.update(r, func(p *promises) { owed = p.owed })
	if owed == 0 || !v.covers(r) {
		return 0, 0
	}

	held = max(lastIndex(r), r.SyncedCheckpoint())
	if held < owed {
		return owed, held
	}
	v.update(r, func(p *promises) { p.owed = 0 })
	return 0, 0
}

func lastIndex(r Replica) (index uint64) {
	r.Look(func(m *ground.Image) { index = m.Last() })
	return index
}

// requireCaughtUp checks an action that a replica must not take while it lacks data that it has lost.
func (v *votes) requireCaughtUp(r Replica, action string) {
	owed, held := v.debt(r)
	v.require(r, owed == 0, "%s with entries up to %d, but had applied entry %d before it lost its data",
		action, held, owed)
}

// requireJoined checks an action in support of a candidate whose log ends at the index last. While its marker says that
// it is joining, a replica may support only a candidate without history, as in a cluster's first election.
func (v *votes) requireJoined(r Replica, action string, last uint64) {
	v.requireCaughtUp(r, action)
	joining, origin := r.Joining()
	v.require(r, !joining || last <= max(1, origin), "%s, although its marker says that it is joining", action)
}

// requireOneVote checks a vote against the replica's previous one.
func (v *votes) requireOneVote(r Replica, b ballot) {
	var before ballot
	v.update(r, func(p *promises) {
		before = p.vote
		if b.term > before.term {
			p.vote = b
			p.term = max(p.term, b.term)
		}
	})
	v.require(r, b.term != before.term || b == before, "votes for node %d in term %d, in which it has voted for node %d",
		b.candidate, b.term, before.candidate)
}

// requireUpToDate compares a candidate's log with the last entry on the voter's disk.
func (v *votes) requireUpToDate(r Replica, req *raft.RequestVoteRequest) {
	var last *raft.Log
	var index uint64
	r.Look(func(m *ground.Image) { last, index = m.At(m.Last()), m.Last() })

	// A later leader may have sent the entry since the vote.
	if last == nil || max(r.FollowedTerm(), last.Term) >= req.Term {
		return
	}
	// The entry is behind a checkpoint, or corrupt.
	if index <= r.SyncedCheckpoint() || !v.synced[r.Number()-1].hasLogEntry(index, last.Term) {
		return
	}

	upToDate := req.LastLogTerm > last.Term || req.LastLogTerm == last.Term && req.LastLogIndex >= index
	v.require(r, upToDate, "votes for node %d, whose log ends with entry %d of term %d, but has entry %d of term %d itself",
		ground.ReplicaOf(req.Addr), req.LastLogIndex, req.LastLogTerm, index, last.Term)
}

// checkStart checks that a replica that has just started remembers its term, and asks it for a second vote in the term
// of its newest one.
func (v *votes) checkStart(r Replica, current uint64) {
	var term uint64
	var vote ballot
	var quarantined bool
	v.update(r, func(p *promises) {
		term, vote = p.termAtStart, p.voteAtStart
		quarantined = p.term < term // only a loss of data lowers the term
	})
	if quarantined {
		return
	}
	v.require(r, current >= term, "starts in term %d, but had reached term %d", current, term)

	votedInThisTerm := vote.term == current && vote.candidate != 0
	if votedInThisTerm && v.covers(r) {
		replicas := len(v.promises)
		rival := vote.candidate%replicas + 1
		if rival == r.Number() {
			rival = rival%replicas + 1
		}
		v.probe(r, ballot{vote.term, rival})
	}
}

// probeJoining asks a replica that has not caught up for a vote, after the 1st, 2nd, 4th and so on of the leaders'
// requests. The candidate is the term's leader, so a vote is harmless if the replica catches up first.
func (v *votes) probeJoining(r Replica, req *raft.AppendEntriesRequest) {
	if owed, _ := v.debt(r); owed == 0 {
		return
	}

	var contacts uint
	v.update(r, func(p *promises) {
		p.contacts++
		contacts = p.contacts
	})
	if bits.OnesCount(contacts) == 1 {
		v.probe(r, ballot{req.Term, ground.ReplicaOf(req.Addr)})
	}
}

// probeIndex is the last log index of a probe. It tells probes from real requests, and is up to date for every voter.
const probeIndex = math.MaxUint64

// IsProbe reports whether a vote request comes from this package and not from a candidate.
func IsProbe(req *raft.RequestVoteRequest) bool { return req.LastLogIndex == probeIndex }

// probe asks the replica for a vote. It counts as a comparison, since a refusal leads to no other.
func (v *votes) probe(r Replica, b ballot) {
	v.add(true)
	r.Deliver(&raft.RequestVoteRequest{
		RPCHeader: probeHeader(b.candidate),
		Term:      b.term, LastLogIndex: probeIndex, LastLogTerm: b.term,
		LeadershipTransfer: true, // else raft refuses it for having a leader
	})
}
