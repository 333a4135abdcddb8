package httpapi

import (
	"context"
	"sync"

	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// sharedLeader lets the polls that a follower forwards share one Server.whileLeading. That wakes up ten times a second,
// and probes, which would be too much for each of thousands.
type sharedLeader struct {
	mu      sync.Mutex
	current *leaderContext // or nil
}

type leaderContext struct {
	leader wire.Peer
	ctx    context.Context
	end    context.CancelFunc
	users  int // sharedLeader.mu guards it
}

// whileLeadingShared is whileLeading for a poll.
func (s *Server) whileLeadingShared(ctx context.Context, leader wire.Peer) (context.Context, context.CancelFunc) {
	shared := &s.pollLeader
	shared.mu.Lock()
	defer shared.mu.Unlock()
	c := shared.current
	if c == nil || c.leader != leader || c.ctx.Err() != nil {
		c = &leaderContext{leader: leader}
		c.ctx, c.end = s.whileLeading(s.lifetime, leader)
		shared.current = c
	}
	c.users++

	ctx, cancel := context.WithCancelCause(ctx)
	stop := context.AfterFunc(c.ctx, func() { cancel(context.Cause(c.ctx)) })
	return ctx, func() {
		stop()
		cancel(nil)

		shared.mu.Lock()
		defer shared.mu.Unlock()
		c.users--
		if c.users == 0 {
			c.end()
		}
	}
}
