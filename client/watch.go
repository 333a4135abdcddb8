package client

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"net/url"
	"reflect"
	"time"
)

// A poll is a query that the leader holds until its answer differs from the one that the client has. The next one begins
// only after the body of the caller's loop. So an answer is never older than an update in that body, and nothing piles
// up behind a slow loop.

const (
	longestPollWait = 8 * time.Second
	// shortPollWait bounds how long dead connections or a frozen replica go unnoticed. One poll at each replica has it,
	// which suffices to move the others, so its cost does not grow with the number of watches.
	shortPollWait = 1500 * time.Millisecond
	// maxFirstPolls bounds the connections of new watches. A replica needs a file for each, even to refuse it.
	maxFirstPolls = 32
)

// Watch sets answers to an iterator over a query's answers. Unless the query has exactly one result, T is a struct of
// the results. The pointer lets a generated method infer T, whose package one of its parameters may hide.
func (c *Client) Watch[T any](ctx context.Context, method string, args []any, results int,
	answers *iter.Seq2[T, error]) {
	body, invalid := c.program.Marshal(&args)
	*answers = func(yield func(T, error) bool) {
		var zero T
		if invalid != nil {
			yield(zero, fmt.Errorf("%s: %w: %w", method, ErrRefused, invalid))
			return
		}

		c.followAnswers(ctx, c.path("watch", method, results), body, func(r *response) bool {
			var answer T
			if err := c.program.decode(r, method, resultPointers(&answer, results)); err != nil {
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
	for i := range results {
		pointers = append(pointers, reflect.ValueOf(answer).Elem().Field(i).Addr().Interface())
	}
	return pointers
}

// followAnswers yields the response to each poll that has a new answer. One without a token is the last.
func (c *Client) followAnswers(ctx context.Context, path string, body []byte, yield func(*response) bool) {
	ctx, cancel := c.withLifetime(ctx)
	defer cancel()

	// The user's Timeout is for calls.
	via, giveBack := c.pollConns.take(transportOf(&c.http))
	defer giveBack()
	poller := &http.Client{Transport: via, CheckRedirect: c.http.CheckRedirect, Jar: c.http.Jar}

	poll := &callRequest{path: path, body: body, poller: poller, heard: &c.firstContact}
	for {
		r := c.sendPoll(ctx, poll)
		if r.Outcome == "unchanged" {
			continue
		}

		if !yield(r) || r.Token == "" {
			return
		}
		poll = &callRequest{path: path + "&seen=" + url.QueryEscape(r.Token), body: body, poller: poller,
			wait: c.pollWait(), heard: &contact{}}
	}
}

// pollWait returns how long a replica may hold a poll.
func (c *Client) pollWait() time.Duration {
	if c.watchTimeout == 0 {
		return longestPollWait
	}
	return min(longestPollWait, c.watchTimeout/pollsPerTimeout).Round(time.Millisecond)
}

// sendPoll is send for a poll. A first one waits for its turn, unless it has no connection of its own.
func (c *Client) sendPoll(ctx context.Context, poll *callRequest) *response {
	ctx, cancel := c.withCutOff(ctx, poll.heard)
	defer cancel()

	if _, dials := poll.poller.Transport.(*http.Transport); dials && poll.wait == 0 {
		select {
		case c.firstPolls <- struct{}{}:
			defer func() { <-c.firstPolls }()
		case <-ctx.Done():
			err := contextError(ctx)
			if len(c.firstPolls) == maxFirstPolls {
				err = fmt.Errorf("%w, with %d other watches beginning", err, maxFirstPolls)
			}
			return &response{Outcome: "refused", cause: err}
		}
	}

	r, _ := c.send(ctx, poll)
	if r.Status != "" {
		poll.heard.note()
	}
	return r
}

// meetsWatchLimit reports whether r refuses a new watch for a replica's limit. A running watch keeps trying.
func (call *callRequest) meetsWatchLimit(r *response) bool {
	return call.wait == 0 && r.header.Get("Lockstep-Watch-Limit") != ""
}
