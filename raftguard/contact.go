package raftguard

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// contacts are what other replicas have answered last, in this replica's own term: each followed it at some time after
// that was sent.
type contacts struct {
	echoes echoes

	mu   sync.Mutex
	last map[raft.ServerID]contact
}

type contact struct {
	term uint64
	sent time.Time
}

func (c *contacts) note(id raft.ServerID, term uint64, sent time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if last := c.last[id]; term < last.term || term == last.term && sent.Before(last.sent) {
		return
	}
	if c.last == nil {
		c.last = map[raft.ServerID]contact{}
	}
	c.last[id] = contact{term, sent}
}

// since reports whether a replica has answered something of a term that was sent at a time or later.
func (c *contacts) since(id raft.ServerID, term uint64, start time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	last := c.last[id]
	return last.term == term && !last.sent.Before(start)
}

// AppendEntries implements raft.Transport, and notes who answers. Heartbeats go this way.
func (t *transport) AppendEntries(id raft.ServerID, target raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if err := t.stall.err(); err != nil {
		return err
	}
	shorten(req)
	sent := time.Now()
	err := t.Transport.AppendEntries(id, target, req, resp)
	if err == nil {
		t.cfg.Told(id, resp.RPCHeader, sent)
	}
	if err == nil && resp.Term == req.Term {
		t.contacts.note(id, req.Term, sent)
		if isHeartbeat(req) {
			t.contacts.echoes.note(echo{raft.Server{ID: id, Address: target}, *req, time.Since(sent)})
		}
	}
	if err == nil && !t.ahead.stored(req, t.closed) {
		return raft.ErrTransportShutdown
	}
	return err
}
