package stepcheck

import (
	"sync"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/ground"
)

// rejoining checks that a replica which has lost its data is not misled by outdated peers.
//
// Such a replica has forgotten which leaders were deposed, and that the cluster has a history at all. Requests that
// exploit this must arrive before the current leader's, which is rare. So this observer sends them itself, as soon as
// the replica has started. Any vote that the replica grants then is judged by votes.
type rejoining struct {
	*tally

	mu       sync.Mutex
	replicas []termsApplied
}

// termsApplied is what a replica has known of the terms. A majority has reached the term of every applied entry.
type termsApplied struct {
	// newest is the term of the newest entry that it has applied, and atLoss that term when it last lost its data.
	newest, atLoss uint64
	// index is that entry's index.
	index uint64
}

func startRejoining(s *Suite) observer {
	return &rejoining{tally: &s.rules, replicas: make([]termsApplied, len(s.synced))}
}

func (j *rejoining) observe(r Replica, step Step) {
	switch s := step.(type) {
	case Applying:
		j.update(r, func(t *termsApplied) { t.newest, t.index = max(t.newest, s.Term), max(t.index, s.Index) })
	case DataLost:
		j.update(r, func(t *termsApplied) { t.atLoss = t.newest })
	case Started:
		j.probe(r)
	case Responding:
		j.checkResponse(r, s)
	}
}

func (j *rejoining) update(r Replica, f func(*termsApplied)) {
	j.mu.Lock()
	defer j.mu.Unlock()
	f(&j.replicas[r.Number()-1])
}

func (j *rejoining) terms(r Replica) termsApplied {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.replicas[r.Number()-1]
}

func (j *rejoining) checkResponse(r Replica, s Responding) {
	req, isAppend := s.Request.(*raft.AppendEntriesRequest)
	resp, answered := s.Response.(*raft.AppendEntriesResponse)
	if !isAppend || !answered || !resp.Success {
		return
	}
	if atLoss := j.terms(r).atLoss; atLoss > 0 && j.isFirstViolation(r, req.Term >= atLoss) {
		j.recordViolation(r, 0, "follows a leader of term %d, but had applied an entry of term %d before it lost its data",
			req.Term, atLoss)
	}
}

// probe sends outdated requests to a replica that has started without the data that it once had.
func (j *rejoining) probe(r Replica) {
	t := j.terms(r)
	empty := lastIndex(r) == 0 && r.SyncedCheckpoint() == 0
	if t.atLoss < 2 || !empty || !j.covers(r) {
		return
	}

	// A candidate without history, as in a cluster's first election.
	peer := probeHeader(r.Number()%len(j.replicas) + 1)
	j.add(true)
	r.Deliver(&raft.RequestVoteRequest{RPCHeader: peer, Term: t.atLoss, LastLogIndex: 1, LastLogTerm: 1,
		LeadershipTransfer: true})

	// A deposed leader. Its request makes the replica ask the others for the term, so about half of the losses get
	// none: the current leader's request must be able to start that too.
	if t.index%2 == 0 {
		j.add(true)
		r.Deliver(&raft.AppendEntriesRequest{RPCHeader: peer, Term: t.atLoss - 1})
	}
}

// probeHeader returns the header of a request that seems to come from the given replica.
func probeHeader(sender int) raft.RPCHeader {
	id := []byte(ground.ServerID(sender))
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: id, Addr: id}
}
