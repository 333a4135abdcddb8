package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"
)

const (
	firstTimeout = 10 * time.Second // of an attempt without any response; it doubles whenever it has passed
	firstPause   = 10 * time.Millisecond
	longestPause = 500 * time.Millisecond
	// longestSessionPause bounds the mean pause before a call replaces an expired session.
	longestSessionPause = 2 * time.Second
)

// callRequest is what all attempts of a call have in common.
type callRequest struct {
	path    string  // below /v2/json/
	session session // zero except for an update
	body    []byte  // nil for the request that opens a session
	// The remaining fields are set only for the poll of a watch. wait is how long a replica may hold it.
	poller *http.Client
	wait   time.Duration
	heard  *contact
}

// response is the result of one attempt.
type response struct {
	Outcome string
	Result  json.RawMessage
	Error   string
	ErrorIs []string    `json:"error_is"`
	ErrorAs ErrorValues `json:"error_as"`
	Session uint64
	Token   string // of a watch's answer
	Status  string // empty unless the replicas have agreed on the outcome

	code      int // the HTTP status, or 0
	header    http.Header
	size      int   // of the body
	isForeign bool  // the response is not a replica's
	cause     error // of an outcome other than ok
	// hedgeMayHaveRun is set if the attempt has had a second request, which this response does not speak for.
	hedgeMayHaveRun bool
}

// endsSession reports whether the session has expired, or is another cluster's. This attempt has then not run.
func (r *response) endsSession() bool {
	return r.Status == "session-expired" || r.Status == "stale" || r.code == http.StatusPreconditionFailed
}

// isFinal reports whether every replica would give this response.
func (r *response) isFinal() bool {
	isPassing := r.code == http.StatusRequestTimeout || r.code == http.StatusTooManyRequests || r.code >= 500
	isLastingRefusal := r.Outcome == "refused" && r.code != 0 && !isPassing && !r.isDenial()
	return r.Status != "" || r.Outcome == "unchanged" || isLastingRefusal
}

// isDenial reports whether waiting will not help at this URL: TLS or the token is wrong, or it is not a replica's.
func (r *response) isDenial() bool {
	var untrusted *tls.CertificateVerificationError
	isWrongURL := r.isForeign && r.code >= 300 && r.code < 408
	return r.code == http.StatusUnauthorized || isWrongURL || errors.As(r.cause, &untrusted) ||
		errors.Is(r.cause, http.ErrSchemeMismatch)
}

// send repeats a request at one replica after the other, until a response is final or ctx ends. It returns the last
// response, and reports whether the outcome of any attempt is unclear.
func (c *Client) send(ctx context.Context, call *callRequest) (r *response, unclear bool) {
	var cause error
	var deniers []*replica // since the last response that was no denial
	wait, timeout := call.wait, firstTimeout+call.uploadTime()
	began := time.Now()
	to, isTrial := c.router.first(transportOf(&c.http)) // a trial is an attempt at a replica that may be the leader
	for pause := firstPause; ; pause = min(2*pause, longestPause) {
		a := &callAttempt{call: call, caller: ctx, to: to, token: c.credentials.of(to), isTrial: isTrial, wait: wait,
			timeout: timeout, client: cmp.Or(call.poller, &c.http)}
		if isTrial {
			a.timeout = timeoutOfTrial(ctx, call.session.id != 0)
			a.wait = 0
		}
		r = c.attempt(a)
		if a.timedOut && !isTrial {
			timeout *= 2
		}
		unclear = unclear || r.hedgeMayHaveRun || (r.Outcome == "unknown" && !r.endsSession())

		blamesToken := r.code == http.StatusUnauthorized || r.code == http.StatusForbidden
		hasNewToken := blamesToken && to.getsToken && c.credentials.reload() != a.token
		if hasNewToken || !r.isDenial() {
			deniers = nil
		} else if !slices.Contains(deniers, to) {
			deniers = append(deniers, to)
		}
		if (r.isFinal() && !hasNewToken) || len(deniers) == len(c.router.replicas) || call.meetsWatchLimit(r) {
			return r, unclear
		}

		// An interrupted attempt explains less than the one before, and a waiting poll nothing.
		if ctx.Err() == nil || (cause == nil && call.wait == 0) {
			cause = r.cause
		}
		if err := sleepFor(ctx, pause); err != nil {
			c.noteContextError(err)
			r.cause = err
			if cause != nil {
				r.cause = fmt.Errorf("%w, after: %w", err, cause)
			}
			return r, unclear
		}
		to = c.router.after(a, began)
		isTrial = false

		// A held poll would not show in time that the cluster is back.
		if c.watchTimeout > 0 {
			wait = 0
		}
	}
}

// noteContextError tells a simulation that a call has failed by its context, which its stop of the caller may have ended.
func (c *Client) noteContextError(err error) {
	if simulated, ok := c.http.Transport.(interface{ NoteLockstepContextError(error) }); ok {
		simulated.NoteLockstepContextError(err)
	}
}

// sleepFor returns after a pause, or with an error once ctx has ended.
func sleepFor(ctx context.Context, pause time.Duration) error {
	timer := time.NewTimer(pause)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-timer.C:
	}
	return contextError(ctx)
}

// contextError is like ctx.Err, but reports a closed client and a cut-off watch as such.
func contextError(ctx context.Context) error {
	cause := context.Cause(ctx)
	if _, isCutOff := cause.(cutOffError); isCutOff || cause == errClientClosed {
		return cause
	}
	return ctx.Err()
}

// attempt makes an attempt, and returns its response.
func (c *Client) attempt(a *callAttempt) *response {
	c.router.begin(a)
	r := a.settle(c.sendFirst(a))
	if doubtsConnections := c.router.end(a, r); doubtsConnections && c.lifetime.Err() == nil {
		a.dropConnections()
	}
	return r
}

// sendFirst sends an attempt's first request: in the replica's stream if that takes it, and otherwise on its own.
func (c *Client) sendFirst(a *callAttempt) *response {
	via := streamTransport(a.caller, &c.http)
	if via == nil || a.call.poller != nil {
		return a.first.post(a.client, a.wait, a.call.header(a.token))
	}

	r, wasStreamed := a.to.streams.try(a, via)
	if !wasStreamed {
		header := a.call.header(a.token)
		header.Set(streamHeader, "1")
		r = a.first.post(a.client, 0, header)
	}
	if mustOpen := a.to.streams.learn(a.call, r); mustOpen {
		go c.runStream(a.to, via, a.token)
	}
	return r
}

// sendProbe returns the header of a replica's response to a request that does not wait for the program.
func (c *Client) sendProbe(t http.RoundTripper, to *replica) (http.Header, error) {
	ctx, cancel := context.WithTimeout(c.lifetime, probeTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, to.url+probePath, nil)
	if err = errors.Join(err, ctx.Err()); err != nil {
		return nil, err
	}
	request.Header = tokenHeader(c.credentials.of(to))

	// A probe must not wait for the connection of a slow call.
	if bounded, ok := t.(*http.Transport); ok && bounded.MaxConnsPerHost > 0 {
		t = unpooled(bounded)
	}

	prober := http.Client{Transport: t, CheckRedirect: c.http.CheckRedirect, Jar: c.http.Jar}
	answer, err := prober.Do(request)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	_, _ = io.Copy(io.Discard, answer.Body) // so that the connection can be used again
	return answer.Header, nil
}
