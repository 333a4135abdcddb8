package transport

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"reflect"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/internal/guest/exactjson"
)

// A poll is a query that the leader holds until its answer differs from the one that the client has. The next one begins
// only after the body of the caller's loop. So an answer is never older than an update in that body, and nothing piles
// up behind a slow loop.

const (
	// pollWait is how long a replica may hold a poll. A frozen one goes unnoticed for that long, unless there are calls.
	pollWait = 8 * time.Second
	// pollIdleTime is how long a connection waits for the next poll.
	pollIdleTime = time.Second
)

// watchQuery sets answers to an iterator, whose type is not called iter.Seq2 because that needs Go 1.23. Unless the query
// has exactly one result, T is a struct of the results.
func watchQuery[T any](
	ctx context.Context, c *Client, method string, args []any, results int, answers *func(func(T, error) bool),
) {
	body, invalid := exactjson.Marshal(&args)
	*answers = func(yield func(T, error) bool) {
		var zero T
		if invalid != nil {
			yield(zero, fmt.Errorf("%s: %w: %w", method, ErrRefused, invalid))
			return
		}

		c.followAnswers(ctx, c.path("watch", method, results), body, func(r *response) bool {
			var answer T
			if err := r.decode(method, resultPointers(&answer, results)); err != nil {
				return yield(zero, err) && !errors.Is(err, ErrResultLost)
			}
			return yield(answer, nil)
		})
	}
}

func resultPointers(answer any, results int) (pointers []any) {
	if results == 1 {
		return []any{answer}
	}
	for i := 0; i < results; i++ {
		pointers = append(pointers, reflect.ValueOf(answer).Elem().Field(i).Addr().Interface())
	}
	return pointers
}

// followAnswers yields the response to each poll that has a new answer. One without a token is the last.
func (c *Client) followAnswers(ctx context.Context, path string, body []byte, yield func(*response) bool) {
	ctx, cancel := c.withLifetime(ctx)
	defer cancel()

	poll := &callRequest{path: path, body: body, isPoll: true}
	for {
		r, _ := c.send(ctx, poll)
		if r.Outcome == "unchanged" {
			continue
		}

		if r.code == http.StatusNotFound && strings.HasPrefix(r.Error, "there is nothing at ") {
			r.cause = errors.New("the replica runs Lockstep 0.10 or earlier, which has no watches: upgrade it")
		}
		if !yield(r) || r.Token == "" {
			return
		}
		poll.path = path + "&seen=" + url.QueryEscape(r.Token)
		poll.wait = pollWait
	}
}

// isOneWatchTooMany reports whether a new watch has met a replica's limit. A running one keeps trying.
func (call *callRequest) isOneWatchTooMany(r *response) bool {
	return call.isPoll && call.wait == 0 && r.header.Get("Lockstep-Watch-Limit") != ""
}

// postPoll makes one attempt of a poll. The user's Timeout is for calls.
func (c *Client) postPoll(a *callAttempt, token string, poll *callRequest) *response {
	request := *poll
	if a.wait > 0 {
		request.path += "&wait=" + a.wait.String()
	} else { // a replica takes no wait of 0
		request.path += "&wait=1ms"
	}

	poller := &http.Client{Transport: c.pollTransport(), CheckRedirect: c.http.CheckRedirect, Jar: c.http.Jar}
	return request.post(a.ctx, poller, a.to.url, tokenHeader(token))
}

// pollTransport returns the transport for a poll. If possible, that has connections of its own, without the limits of
// those for calls.
func (c *Client) pollTransport() http.RoundTripper {
	via := c.http.Transport
	if via == nil { // a test may replace the default at any time
		via = http.DefaultTransport
	}
	t, ok := via.(*http.Transport)
	if !ok {
		return via
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if c.pollPoolOf != t {
		c.pollPoolOf = t
		c.pollPool = t.Clone()
		c.pollPool.MaxConnsPerHost = 0
		c.pollPool.ResponseHeaderTimeout = 0
		c.pollPool.MaxIdleConns = 0
		c.pollPool.MaxIdleConnsPerHost = 1 << 20
		c.pollPool.IdleConnTimeout = pollIdleTime
	}
	return c.pollPool
}
