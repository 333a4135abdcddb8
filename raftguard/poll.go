package raftguard

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// raft.VerifyLeader asks every follower, though a majority is enough. A poll repeats raft's newest heartbeat to the
// quickest followers alone. A network may repeat any message, so this does no harm. The answers count as all contacts
// do; if they are late, raft is asked after all.

// A follower is waited for pollSlack longer than twice its last answer took, and maxPoll at most.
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

// echoes are the newest ones, by follower. A poll takes those that it repeats, so a silent follower is not polled a
// second time.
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

// take returns the quickest followers of a term that make a majority with their leader, the slowest last; nil if there
// are too few.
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

// poll returns when the quickest followers have answered, or are late. Its goroutines end with their requests.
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
