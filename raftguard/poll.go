package raftguard

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// A linearizable read must confirm leadership. raft.VerifyLeader contacts every follower for that, though a majority is
// enough. A poll is cheaper: it resends raft's newest heartbeat to only the fastest followers. That is safe, since the
// network may duplicate any message. The responses are recorded in contacts like any others; if they are late, the read
// falls back to VerifyLeader.

// Timeouts for resending a heartbeat to confirm leadership (a poll). The leader waits for twice the follower's last
// response time plus pollSlack, and at most maxPoll.
const (
	pollSlack = 3 * time.Millisecond
	maxPoll   = 250 * time.Millisecond
)

// ackedHeartbeat is a heartbeat that a follower has answered, with the round-trip time. A poll sends it again to
// confirm leadership.
type ackedHeartbeat struct {
	to      raft.Server
	request raft.AppendEntriesRequest
	rtt     time.Duration
}

// heartbeatCache holds the newest answered heartbeat of each follower. A poll removes the heartbeats that it resends,
// so an unresponsive follower is not polled twice.
type heartbeatCache struct {
	mu   sync.Mutex
	last map[raft.ServerID]ackedHeartbeat
}

func isHeartbeat(req *raft.AppendEntriesRequest) bool {
	return req.PrevLogEntry == 0 && len(req.Entries) == 0 && req.LeaderCommitIndex == 0
}

func (e *heartbeatCache) record(answered ackedHeartbeat) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.last == nil {
		e.last = map[raft.ServerID]ackedHeartbeat{}
	}
	e.last[answered.to.ID] = answered
}

// takeQuorum selects the fastest voting followers that together with the leader form a majority. It removes their
// heartbeats of the given term from e and returns them, slowest last. It returns nil if too few followers have one.
func (e *heartbeatCache) takeQuorum(term uint64, members []raft.Server) []ackedHeartbeat {
	e.mu.Lock()
	defer e.mu.Unlock()
	var found []ackedHeartbeat
	needed := countVoters(members) / 2
	for _, s := range members {
		if last, known := e.last[s.ID]; known && s.Suffrage == raft.Voter && last.request.Term == term {
			found = append(found, last)
		}
	}
	if len(found) < needed {
		return nil
	}
	slices.SortStableFunc(found, func(a, b ackedHeartbeat) int { return cmp.Compare(a.rtt, b.rtt) })
	for _, taken := range found[:needed] {
		delete(e.last, taken.to.ID)
	}
	return found[:needed]
}

// poll resends heartbeats to the fastest followers, and waits until they respond or time out. Each of its goroutines
// exits when its request completes.
func (t *transport) poll(term uint64, members []raft.Server) {
	asked := t.contacts.heartbeats.takeQuorum(term, members)
	if len(asked) == 0 {
		return
	}
	ended := make(chan error, len(asked))
	for _, e := range asked {
		go func() { ended <- t.AppendEntries(e.to.ID, e.to.Address, &e.request, &raft.AppendEntriesResponse{}) }()
	}
	late := time.NewTimer(min(2*asked[len(asked)-1].rtt+pollSlack, maxPoll))
	defer late.Stop()
	for range asked {
		select {
		case <-ended:
		case <-late.C:
			return
		}
	}
}
