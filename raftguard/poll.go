package raftguard

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// raft.VerifyLeader contacts every follower, though a majority is enough. A poll resends raft's newest heartbeat to
// only the fastest followers. That is safe, since the network may duplicate any message. The responses are recorded in
// contacts like any others; if they are late, the read falls back to VerifyLeader.

// A poll waits for twice a follower's last response time plus pollSlack, and at most maxPoll.
const (
	pollSlack = 3 * time.Millisecond
	maxPoll   = 250 * time.Millisecond
)

// echo is a heartbeat that a follower has answered.
type echo struct {
	to      raft.Server
	request raft.AppendEntriesRequest
	took    time.Duration
}

// echoes holds the newest echo of each follower. A poll removes those that it resends, so an unresponsive follower is
// not polled twice.
type echoes struct {
	mu   sync.Mutex
	last map[raft.ServerID]echo
}

func isHeartbeat(req *raft.AppendEntriesRequest) bool {
	return req.PrevLogEntry == 0 && len(req.Entries) == 0 && req.LeaderCommitIndex == 0
}

func (e *echoes) note(answered echo) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.last == nil {
		e.last = map[raft.ServerID]echo{}
	}
	e.last[answered.to.ID] = answered
}

// take removes and returns the echoes of the fastest followers in term that form a majority with the leader, slowest
// last. It returns nil if there are too few.
func (e *echoes) take(term uint64, members []raft.Server) []echo {
	e.mu.Lock()
	defer e.mu.Unlock()
	var found []echo
	needed := voters(members) / 2
	for _, s := range members {
		if last, known := e.last[s.ID]; known && s.Suffrage == raft.Voter && last.request.Term == term {
			found = append(found, last)
		}
	}
	if len(found) < needed {
		return nil
	}
	slices.SortStableFunc(found, func(a, b echo) int { return cmp.Compare(a.took, b.took) })
	for _, taken := range found[:needed] {
		delete(e.last, taken.to.ID)
	}
	return found[:needed]
}

// poll resends heartbeats to the fastest followers, and waits until they respond or time out. Each of its goroutines
// exits when its request completes.
func (t *transport) poll(term uint64, members []raft.Server) {
	asked := t.contacts.echoes.take(term, members)
	if len(asked) == 0 {
		return
	}
	ended := make(chan error, len(asked))
	for _, e := range asked {
		go func() { ended <- t.AppendEntries(e.to.ID, e.to.Address, &e.request, &raft.AppendEntriesResponse{}) }()
	}
	late := time.NewTimer(min(2*asked[len(asked)-1].took+pollSlack, maxPoll))
	defer late.Stop()
	for range asked {
		select {
		case <-ended:
		case <-late.C:
			return
		}
	}
}
