package client

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"net/url"
	"strconv"
	"time"
)

// session numbers the updates of one caller at a time. The cluster runs each number once, and keeps its result.
type session struct {
	id, sequence uint64
	identity     string // of its cluster
}

// Update runs a method at most once. args and results are pointers, so that encoding/json finds all their methods.
func (c *Client) Update(ctx context.Context, method string, args []any, results ...any) error {
	ctx, body, finish, err := c.beginCall(ctx, args)
	if err != nil {
		return fmt.Errorf("%s: %w: %w", method, ErrRefused, err)
	}
	defer finish()

	s := c.idleSession()
	for pause := firstPause; ; pause = min(2*pause, longestSessionPause) {
		if s == nil {
			if s, err = c.openSession(ctx); err != nil {
				return fmt.Errorf("%s: %w: open a session: %w", method, ErrRefused, err)
			}
		}

		s.sequence++
		r, unclear := c.send(ctx, &callRequest{path: c.path("update", method, len(results)), session: *s, body: body})
		if !r.endsSession() {
			c.release(s)
		}

		// Only a result from the session says what has become of an unclear attempt.
		if unclear && (r.Status == "" || r.endsSession()) {
			return fmt.Errorf("%s: %w: %w", method, ErrUnknown, r.cause)
		}
		if !r.endsSession() {
			return c.program.decode(r, method, results)
		}

		// No attempt has run, so a new session is safe. But it may evict that of another caller, who would do the same.
		if err := sleepFor(ctx, pause/2+time.Duration(randomBits()%uint64(pause))); err != nil {
			c.noteContextError(err)
			return fmt.Errorf("%s: %w: %w, after: %w", method, ErrRefused, err, r.cause)
		}
		s = nil
	}
}

// Query runs a method that sees every completed update. It changes nothing, so it needs no session.
func (c *Client) Query(ctx context.Context, method string, args []any, results ...any) error {
	ctx, body, finish, err := c.beginCall(ctx, args)
	if err != nil {
		return fmt.Errorf("%s: %w: %w", method, ErrRefused, err)
	}
	defer finish()

	r, _ := c.send(ctx, &callRequest{path: c.path("query", method, len(results)), body: body})
	return c.program.decode(r, method, results)
}

// beginCall encodes the arguments, and waits for a slot. The context that it returns also ends with the client.
func (c *Client) beginCall(ctx context.Context, args []any) (_ context.Context, body []byte, finish func(), err error) {
	if c.lifetime.Err() != nil {
		return nil, nil, nil, errClientClosed
	}
	if body, err = c.program.Marshal(&args); err != nil {
		return nil, nil, nil, err
	}

	if c.callSlots != nil {
		select {
		case c.callSlots <- struct{}{}:
		case <-ctx.Done():
			c.noteContextError(ctx.Err())
			return nil, nil, nil, fmt.Errorf("%w, with %d other calls under way", ctx.Err(), len(c.callSlots))
		case <-c.lifetime.Done():
			return nil, nil, nil, errClientClosed
		}
	}

	ctx, cancel := c.withLifetime(ctx)
	return ctx, body, func() {
		cancel()
		if c.callSlots != nil {
			<-c.callSlots
		}
	}, nil
}

// withLifetime returns a context that also ends with the client.
func (c *Client) withLifetime(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	if c.lifetime.Err() != nil {
		cancel(errClientClosed)
	}
	stop := context.AfterFunc(c.lifetime, func() { cancel(errClientClosed) })
	return ctx, func() {
		stop()
		cancel(nil)
	}
}

// path returns the path of a call. A replica or module of an earlier release ignores the options that it lacks.
func (c *Client) path(kind, method string, results int) string {
	return url.PathEscape(c.program.Name) + "/" + kind + "/" + url.PathEscape(method) + "?errors=names&error_as&exact=" +
		strconv.Itoa(results)
}

// openSession returns a new session. A copy of the cluster's data may give another client the same one. So its numbers
// begin at random: with equal numbers, one client would get the result of the other.
func (c *Client) openSession(ctx context.Context) (*session, error) {
	r, _ := c.send(ctx, &callRequest{path: "sessions"})
	if r.Outcome != "ok" {
		return nil, r.cause
	}
	return &session{id: r.Session, identity: r.header.Get("Lockstep-Identity"), sequence: randomBits()}, nil
}

// randomBits returns 52 random bits, so that every reader of JSON keeps such a number. A program may seed math/rand.
func randomBits() uint64 {
	var b [8]byte
	_, _ = rand.Read(b[:]) // it never fails
	return binary.LittleEndian.Uint64(b[:]) >> 12
}

// idleSession returns the session that was used last, or nil.
func (c *Client) idleSession() (s *session) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if last := len(c.idle) - 1; last >= 0 {
		s, c.idle = c.idle[last], c.idle[:last]
	}
	return s
}

func (c *Client) release(s *session) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.idle = append(c.idle, s)
}
