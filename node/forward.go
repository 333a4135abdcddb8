package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"sync/atomic"
	"time"
)

// maxAnswerBytes bounds an answer that one node or client takes from another: a reply in base64 and what is around it.
const maxAnswerBytes = 160 << 20

// pass hands a request, whose body has been read, on to the leader, once, and its answer back.
func (s *server) pass(w http.ResponseWriter, r *http.Request, name string, body []byte) {
	peer, err := s.leaderFor(r)
	if err != nil {
		s.end(w, name, nil, refused(err))
		return
	}
	ctx, done := s.whileLeading(r.Context(), peer)
	defer done()
	request, err := requestTo(ctx, peer, r.Method, pathOf(r), body)
	if err != nil {
		s.end(w, name, nil, refused(err))
		return
	}
	request.Header.Set(headerForwarded, s.cfg.ID)
	for _, h := range [...]string{headerSession, headerSequence, headerCaller, headerArg} {
		if v := r.Header.Get(h); v != "" {
			request.Header.Set(h, v)
		}
	}
	s.cfg.Metrics.forwarded.Inc()
	code, answer, err := exchange(s.forward, request)
	if err != nil {
		outcome := OutcomeOf(err)
		if cause := context.Cause(ctx); r.Context().Err() == nil && cause != nil {
			err = fmt.Errorf("another node leads now: %w", cause)
		}
		if r.Method == http.MethodGet || name == queryName { // it changes nothing
			outcome = OutcomeRefused
		}
		s.end(w, name, nil, &callError{outcome, fmt.Errorf("forward to the leader, node %s at %s: %w", peer.ID, peer.HTTP, err)})
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_, _ = w.Write(answer) // a client that has left is told nothing
}

// leaderFor is the node that a request is to be passed on to. One that has been silent must first say that it answers: what a frozen node
// is sent has an unknown outcome, and without that it is refused for sure.
func (s *server) leaderFor(r *http.Request) (Peer, error) {
	rep := s.backend.Current()
	if rep == nil {
		_, err := s.backend.Serving()
		return Peer{}, err
	}
	leader := rep.Leader()
	peer, known := s.backend.Peer(leader)
	switch from := r.Header.Get(headerForwarded); {
	case from != "":
		return peer, fmt.Errorf("%w, though node %s took it for one: try again", errNotLeader, from)
	case !known || peer.ID == s.cfg.ID:
		return peer, fmt.Errorf("%w and knows none: an election is under way, or no majority of the nodes can be reached; try again", errNotLeader)
	}
	if time.Since(rep.LastContact()) > s.cfg.ElectionTimeout/2 {
		if err := probe(r.Context(), s.forward, peer.HTTP, probeTime); err != nil {
			return peer, fmt.Errorf("ask the leader, node %s at %s: %w; try again", peer.ID, peer.HTTP, err)
		}
	}
	return peer, nil
}

// whileLeading gives a context for what is sent to a leader. It ends early when another node leads and this one answers nothing any more.
// A leader that was merely replaced says itself what became of the request.
func (s *server) whileLeading(ctx context.Context, leader Peer) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	stop := watch(ctx, cancel, func() bool { return s.replaced(leader) },
		func(ctx context.Context) error { return probe(ctx, s.forward, leader.HTTP, probeTime) })
	return ctx, func() {
		stop()
		cancel(nil)
	}
}

// replaced tells whether a node other than leader is known to lead.
func (s *server) replaced(leader Peer) bool {
	rep := s.backend.Current()
	if rep == nil {
		return false
	}
	now := rep.Leader()
	return now != "" && now != leader.ID
}

// requestTo makes a request to another node, which is told how long this one waits.
func requestTo(ctx context.Context, peer Peer, method, path string, body []byte) (*http.Request, error) {
	request, err := http.NewRequestWithContext(ctx, method, "http://"+peer.HTTP+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Host = hostBetweenNodes
	tellTime(request)
	return request, nil
}

// exchange sends a request and reads the whole answer. An error is classified: before the first byte was sent nothing can
// have happened, after that anything.
func exchange(client *http.Client, r *http.Request) (code int, answer []byte, err error) {
	var sent atomic.Bool
	trace := &httptrace.ClientTrace{WroteHeaders: func() { sent.Store(true) }, WroteRequest: func(httptrace.WroteRequestInfo) { sent.Store(true) }}
	response, err := sendRequest(client, r.WithContext(httptrace.WithClientTrace(r.Context(), trace)))
	if err != nil {
		if sent.Load() {
			return 0, nil, unknown(err)
		}
		return 0, nil, refused(err)
	}
	defer response.Body.Close()
	answer, err = io.ReadAll(io.LimitReader(response.Body, maxAnswerBytes+1))
	switch {
	case err != nil:
		return 0, nil, unknown(fmt.Errorf("read answer: %w", err))
	case len(answer) > maxAnswerBytes:
		return 0, nil, unknown(errors.New("answer is too long"))
	}
	return response.StatusCode, answer, nil
}

// pathOf rebuilds the path of a request with its names escaped.
func pathOf(r *http.Request) string {
	u := url.URL{Path: r.URL.Path, RawPath: r.URL.RawPath, RawQuery: r.URL.RawQuery}
	return u.String()
}

// A frozen process accepts connections and answers nothing, and so does a machine behind a cut cable. Nobody can tell it from a slow one
// by waiting for the answer to a long call. So who waits asks the same node a quick question beside it.

const (
	// quietTime is how long an answer is waited for before the node is asked whether it answers at all.
	quietTime = 500 * time.Millisecond
	// probeTime is how long it has to say so.
	probeTime = time.Second
	// maxProbeTime bounds the longer times that a client gives when all nodes were too slow.
	maxProbeTime = 16 * time.Second
)

// errSilent marks a node that takes connections and answers nothing.
var errSilent = errors.New("it takes connections and gives no answer")

// probe asks a node a quick question. The error is errSilent, or says why the node cannot be reached; any HTTP status is an answer.
func probe(ctx context.Context, client *http.Client, addr string, within time.Duration) error {
	ctx, cancel := context.WithTimeoutCause(ctx, within, errSilent)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+"/v1/roots?max=1", nil)
	if err != nil {
		return refused(err)
	}
	_, _, err = exchange(client, request)
	if err != nil && errors.Is(context.Cause(ctx), errSilent) {
		return refused(fmt.Errorf("%w within %v", errSilent, within))
	}
	return err
}

// watch ends what waits for a node's answer, by cancel, once ask finds that the node answers nothing. It begins after quietTime, and asks
// again and again, but only while there is doubt. stop ends the watch.
func watch(ctx context.Context, cancel context.CancelCauseFunc, doubt func() bool, ask func(context.Context) error) (stop func()) {
	timer := time.AfterFunc(quietTime, func() {
		for pause := quietTime / 5; sleep(ctx, pause); {
			if !doubt() {
				pause = quietTime / 5
				continue
			}
			if err := ask(ctx); err != nil && ctx.Err() == nil {
				cancel(err)
				return
			}
			pause = 2 * quietTime
		}
	})
	return func() { timer.Stop() }
}

// sleep pauses; false means that ctx ended.
func sleep(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}
