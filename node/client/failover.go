package client

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// route is a call's way over the nodes.
type route struct {
	at string // the node that is tried
	// hinted is set once a node has named a leader to go on with: nodes that name each other must not keep the client spinning.
	hinted bool
	// silent are the nodes that gave no answer. Once all have, each is given twice the patience, since they may be slow.
	silent       []string
	probeTimeout time.Duration
}

// next goes on after a failed try: to the leader that the node named, or to the next address. at once says that no pause is due.
func (r *route) next(failed *CallError, addresses []string) (atOnce bool) {
	from := r.at
	if errors.Is(failed, wire.ErrSilent) {
		r.silent, atOnce = append(r.silent, from), true
	}
	if failed.leader != "" && failed.leader != from && !slices.Contains(r.silent, failed.leader) {
		r.at, atOnce = failed.leader, !r.hinted
		r.hinted = true
		return atOnce
	}
	after := slices.Index(addresses, from) + 1
	for i := range addresses {
		if r.at = addresses[(after+i)%len(addresses)]; !slices.Contains(r.silent, r.at) {
			return atOnce
		}
	}
	r.at, r.silent, r.probeTimeout = addresses[after%len(addresses)], nil, min(2*r.probeTimeout, wire.MaxProbeTime)
	return false
}

// badHint tells whether a node that was named as the leader, but not by the user, refuses the client: by that name it may know no client,
// or its list of tokens is older.
func (r *route) badHint(failed *CallError, addresses []string) bool {
	return (failed.Code == http.StatusForbidden || failed.Code == http.StatusUnauthorized) && !slices.Contains(addresses, r.at)
}

// tryProbing is try for a node that may be frozen, where there is another one to ask. A call that must not run twice is not sent before the
// node has shown that it answers. Any other is given up when the node does not, and its error is wire.ErrSilent.
func (c *Client) tryProbing(ctx context.Context, r route, call call, out any) error {
	if len(c.cfg.Addresses) == 1 && r.at == c.cfg.Addresses[0] {
		return c.try(ctx, r.at, call, out)
	}
	ask := func(ctx context.Context) error { return wire.Probe(ctx, c.http, r.at, r.probeTimeout) }
	if !call.repeatable {
		if err := c.ensureResponsive(ctx, r.at, ask); err != nil {
			return &CallError{Outcome: OutcomeRefused, Address: r.at, Reason: err.Error(), Err: err}
		}
		return c.try(ctx, r.at, call, out)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer wire.Watch(ctx, cancel, func() bool { return true }, ask)()
	err := c.try(ctx, r.at, call, out)
	var failed *CallError
	if cause := context.Cause(ctx); errors.Is(cause, wire.ErrSilent) && errors.As(err, &failed) {
		failed.Reason, failed.Err = cause.Error(), cause
		if call.reads {
			failed.Outcome = OutcomeRefused
		}
	}
	return err
}

// ensureResponsive makes sure that a node answers, unless it has just done so.
func (c *Client) ensureResponsive(ctx context.Context, addr string, ask func(context.Context) error) error {
	c.mu.Lock()
	last := c.answered[addr]
	c.mu.Unlock()
	if time.Since(last) < wire.QuietTime {
		return nil
	}
	return ask(ctx)
}

// markResponsive notes that a node has answered.
func (c *Client) markResponsive(addr string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.answered[addr] = time.Now()
}
