package client

import (
	"context"
	"fmt"
	"sync"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// Session is a sequence of numbered messages, each of which runs at most once however often it is sent. Concurrent
// calls are serialized, since sequence numbers must increase.
type Session struct {
	client *Client
	id     uint64
	opened uint64

	// mu guards sequence, the number of the newest message.
	mu       sync.Mutex
	sequence uint64
}

// ID returns the session's number in the cluster.
func (s *Session) ID() uint64 { return s.id }

// Opened returns the round that opened the session. A restore to an earlier round ends the session.
func (s *Session) Opened() uint64 { return s.opened }

// Update calls an update method, retrying with the same sequence number until it has a result, fails permanently, or
// ctx is done. After an unknown outcome the message may still run, once. The session remains usable.
func (s *Session) Update(ctx context.Context, canister, method string, arg []byte) (Response, error) {
	return s.write(ctx, call{
		path: canisterPath(canister, "update", method), canister: canister, name: method, body: arg,
	})
}

// Change is like [Client.Change], with the retries of [Session.Update].
func (s *Session) Change(ctx context.Context, name string, m fsm.Message) (Response, error) {
	change, err := changeOf(ctx, name, m)
	if err != nil {
		return Response{}, err
	}
	return s.write(ctx, change)
}

func (s *Session) write(ctx context.Context, call call) (Response, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sequence++
	call.session, call.sequence, call.repeatable = s.id, s.sequence, true
	return s.client.write(ctx, call)
}

// TraceNext makes the replicas log each step of the session's next message. It returns the message's ID, and the
// members that will not trace it.
func (s *Session) TraceNext(ctx context.Context) (id string, missing []string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var out wire.TraceAnswer
	err = s.client.exchange(ctx,
		call{path: fmt.Sprintf("/v1/traces/%d.%d", s.id, s.sequence+1), repeatable: true}, &out)
	return out.ID, out.Missing, err
}

// OpenSession opens a session. A retry may leave an unused session behind.
func (c *Client) OpenSession(ctx context.Context) (*Session, error) {
	r, err := c.write(ctx, call{path: "/v1/sessions", repeatable: true})
	if err != nil {
		return nil, err
	}
	if r.Session == 0 {
		return nil, fmt.Errorf("open session: %s: %s", r.Status, r.Text)
	}
	return &Session{client: c, id: r.Session, opened: r.Round}, nil
}
