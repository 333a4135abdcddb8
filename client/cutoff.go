package client

import (
	"context"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"
)

// pollsPerTimeout is the least number of polls in a Config.WatchTimeout. So an idle watch has most of that time left
// when a poll fails.
const pollsPerTimeout = 4

// cutOffError is the cause of a context that has ended for lack of a leader.
type cutOffError struct{ timeout time.Duration }

func (e cutOffError) Error() string { return fmt.Sprintf("%v: no leader for %v", ErrCutOff, e.timeout) }
func (e cutOffError) Unwrap() error { return ErrCutOff }

// contact has the last time at which a leader was heard. The zero value has none.
type contact struct{ at atomic.Pointer[time.Time] }

func (c *contact) note() { c.at.Store(new(time.Now())) }

// silence returns the time since the last contact, but at most limit.
func (c *contact) silence(limit time.Duration) time.Duration {
	if at := c.at.Load(); at != nil {
		return min(time.Since(*at), limit)
	}
	return limit
}

// withCutOff returns a context that ends once no leader has been heard for Config.WatchTimeout, counted from now.
func (c *Client) withCutOff(ctx context.Context, heard *contact) (context.Context, context.CancelFunc) {
	if c.watchTimeout == 0 {
		return ctx, func() {}
	}
	ctx, cancel := context.WithCancelCause(ctx)

	go func() {
		for left := c.watchTimeout; left > 0; left = c.watchTimeout - heard.silence(c.watchTimeout) {
			if sleepFor(ctx, left) != nil {
				return
			}
		}
		cancel(cutOffError{c.watchTimeout})
	}()
	return ctx, func() { cancel(nil) }
}

// showsLeader reports whether a response says that a leader serves a poll, though the poll has no answer yet: the
// answer is arriving, or the replica has no place for it to wait.
func showsLeader(code int, header http.Header) bool {
	return (code == http.StatusOK || code == http.StatusTooManyRequests) && header.Get("Lockstep-Leader") != ""
}
