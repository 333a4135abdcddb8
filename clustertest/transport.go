package clustertest

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/callstream"
	"github.com/lockstep-raft/lockstep/chaos/simhttp"
	"github.com/lockstep-raft/lockstep/node/callline"
	"github.com/lockstep-raft/lockstep/node/inprocess"
)

// URLs returns a new list of the replicas' URLs, such as a generated client takes. In [Run], only [Client.HTTPClient]
// reaches them.
func (c *Client) URLs() (urls []string) {
	if c.run.urls != nil {
		return slices.Clone(c.run.urls)
	}
	for replica := 1; replica <= replicas; replica++ {
		urls = append(urls, "http://"+inprocess.Host(replicaID(replica)))
	}
	return urls
}

func replicaID(replica int) string { return "n" + strconv.Itoa(replica) }

// replicaOf is the inverse of replicaID. It returns 0 for any other name.
func replicaOf(id string) int {
	for replica := 1; replica <= replicas; replica++ {
		if id == replicaID(replica) {
			return replica
		}
	}
	return 0
}

// HTTPClient returns a new HTTP client. In [Run] it reaches the replicas' own handlers at [Client.URLs], and those of
// [Client.Serve], in virtual time. Its requests have the outages of c, or of the process that c belongs to. The model
// judges the calls that it makes. Under [Start], it is an ordinary client.
func (c *Client) HTTPClient() *http.Client {
	if c.run.urls != nil {
		sockets := &http.Transport{}
		c.run.t.Cleanup(sockets.CloseIdleConnections)
		return &http.Client{Transport: sockets}
	}

	s := c.run.service
	s.update(func() { s.hasHTTPClient = true })
	return &http.Client{Transport: &transport{from: c.caller}}
}

// probeLag exceeds the time that a request waits for its turn.
const probeLag = 10 * time.Microsecond

// transport is the http.RoundTripper of a caller.
type transport struct{ from *caller }

// AcceptsLockstepProbes tells a generated client that this is no mock, so that it fails over as in production.
func (*transport) AcceptsLockstepProbes() {}

// AwaitLockstepCaller tells a generated client that it may stream its calls. They then wait outside RoundTrip, so the
// client calls this after each.
func (t *transport) AwaitLockstepCaller() {
	t.from.seeOutcomes()
	_ = t.from.awaitRunning() // at the end of the run, the call's next attempt gets this error
}

// NoteLockstepContextError hears from a generated client that a call has failed by its context, maybe without a request.
func (t *transport) NoteLockstepContextError(err error) { t.from.noteFailure(err) }

func (t *transport) RoundTrip(r *http.Request) (*http.Response, error) {
	if callline.IsStream(r) && targetOf(t.from.service.run, r).replica != 0 {
		return callstream.Split(t.from.life, r, t.send)
	}

	// A probe that a freeze has made fail moves the calls. It must not race with those that go on at the thaw.
	response, err := t.send(r)
	if err != nil && r.URL.Path == inprocess.ProbePath {
		time.Sleep(probeLag)
	}
	return response, err
}

// send carries a request, or a line of a stream of calls.
func (t *transport) send(r *http.Request) (*http.Response, error) {
	if err := t.from.awaitRunning(); err != nil {
		if r.Body != nil {
			_ = r.Body.Close() // the request has failed anyway
		}
		return nil, cmp.Or(r.Context().Err(), err)
	}

	// A crash closes the caller's connections.
	ctx, cancel := context.WithCancel(simhttp.WithSender(r.Context(), t.from.label))
	stop := context.AfterFunc(t.from.life, cancel)
	release := func() {
		stop()
		cancel()
	}

	a := newAttempt(t.from, r.WithContext(ctx))
	t.from.requests.Add(1)
	response, err := simhttp.Send(a.request, a)
	t.from.requests.Add(-1)
	if err != nil {
		t.from.noteFailure(r.Context().Err())
	}

	var body []byte
	switch {
	case err != nil:
		release()
	case simhttp.IsStreamed(response):
		response.Body = &stream{body: response.Body, attempt: a, release: release}
	default:
		release()
		body, _ = io.ReadAll(response.Body) // it is in memory
		response.Body = io.NopCloser(bytes.NewReader(body))
	}

	// A frozen process has the reply in its socket. For a streamed call, AwaitLockstepCaller then holds it back.
	if err == nil && callstream.IsLine(r) && t.from.isFrozen() {
		t.from.atThaw(func() { a.finish(response, body, nil) })
		return response, nil
	}
	t.from.awaitThaw(t.from.life.Done())
	a.finish(response, body, err)
	if ended := t.from.awaitRunning(); ended != nil {
		return nil, cmp.Or(r.Context().Err(), ended)
	}
	if err != nil {
		return nil, err
	}
	response.Request = r
	return response, nil
}

// stream is the streamed body of a response.
type stream struct {
	body    io.ReadCloser
	attempt *attempt
	release func()
	ended   bool
}

func (s *stream) Read(p []byte) (int, error) {
	n, err := s.body.Read(p)
	s.attempt.from.noteFailure(err)
	if ended := s.attempt.from.awaitRunning(); ended != nil {
		return 0, cmp.Or(s.attempt.request.Context().Err(), ended)
	}

	s.attempt.noteChunk("receives", p[:n])
	if err != nil && !s.ended {
		s.ended = true
		s.attempt.noteEnd(err)
		s.release()
	}
	return n, err
}

func (s *stream) Close() error {
	s.release()
	return s.body.Close()
}
