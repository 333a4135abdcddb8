package client

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

const (
	firstTimeout = 10 * time.Second // of an attempt; it doubles whenever it has passed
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
	// poller is set only for a request of a watch, and wait is how long a replica may hold that.
	poller *http.Client
	wait   time.Duration
}

// response is the result of one attempt.
type response struct {
	Outcome string
	Result  json.RawMessage
	Error   string
	ErrorIs []string `json:"error_is"`
	Session uint64
	Token   string // of a watch's answer
	Status  string // empty unless the replicas have agreed on the outcome

	code      int // the HTTP status, or 0
	header    http.Header
	size      int   // of the body
	isForeign bool  // the response is not a replica's
	cause     error // of an outcome other than ok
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
	timeout := firstTimeout
	began := time.Now()
	to, isScout := c.router.first(c.http.Transport) // a scout is an attempt at a replica that may be the leader
	for pause := firstPause; ; pause = min(2*pause, longestPause) {
		a := &callAttempt{to: to, isScout: isScout, isPoll: call.poller != nil, wait: call.wait, caller: ctx}
		limit := timeout
		if isScout {
			limit = timeoutOfScout(ctx, call.session.id != 0)
			a.wait = 0
		}
		token := c.credentials.of(to)
		c.router.begin(a, limit)
		r = c.attempt(a, token, call)
		timedOut := c.router.end(a, r)
		if timedOut && !isScout {
			timeout *= 2
		}
		unclear = unclear || (r.Outcome == "unknown" && !r.endsSession())

		blamesToken := r.code == http.StatusUnauthorized || r.code == http.StatusForbidden
		hasNewToken := blamesToken && to.getsToken && c.credentials.reload() != token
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
			r.cause = err
			if cause != nil {
				r.cause = fmt.Errorf("%w, after: %w", err, cause)
			}
			return r, unclear
		}
		to = c.router.after(a, began)
		isScout = false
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

// contextError is like ctx.Err, but reports a closed client as such.
func contextError(ctx context.Context) error {
	if context.Cause(ctx) == errClientClosed {
		return errClientClosed
	}
	return ctx.Err()
}

// attempt sends a call once: in the replica's stream if that takes it, and otherwise as a request of its own.
func (c *Client) attempt(a *callAttempt, token string, call *callRequest) *response {
	if a.isPoll {
		return call.postPoll(a, token)
	}

	ctx, to := a.ctx, a.to
	via := streamTransport(ctx, &c.http)
	if via == nil {
		return call.post(ctx, &c.http, to.url, call.header(token))
	}

	r, wasStreamed := to.streams.try(ctx, via, call)
	if !wasStreamed {
		header := call.header(token)
		header.Set(streamHeader, "1")
		r = call.post(ctx, &c.http, to.url, header)
	}
	if mustOpen := to.streams.learn(call, r); mustOpen {
		go c.runStream(to, via, token)
	}
	return r
}

func (call *callRequest) header(token string) http.Header {
	header := tokenHeader(token)
	if s := call.session; s.id != 0 {
		header.Set("Lockstep-Session", strconv.FormatUint(s.id, 10))
		header.Set("Lockstep-Sequence", strconv.FormatUint(s.sequence, 10))
		header.Set("Lockstep-Identity", s.identity)
	}
	return header
}

// post sends the request to the replica whose URL is base.
func (call *callRequest) post(ctx context.Context, client *http.Client, base string, header http.Header) *response {
	var dialing, connected atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn: func(string) { dialing.Store(true) },
		GotConn: func(httptrace.GotConnInfo) { connected.Store(true) },
	})
	address := base + "/v2/json/" + call.path
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, address, bytes.NewReader(call.body))
	if err = errors.Join(err, ctx.Err()); err != nil {
		return &response{Outcome: "refused", cause: err}
	}
	request.Header = header

	// A RoundTripper that does not trace its connections may always have sent the request.
	answer, err := client.Do(request)
	if err != nil && dialing.Load() && !connected.Load() {
		return &response{Outcome: "refused", cause: err}
	} else if err != nil {
		return &response{Outcome: "unknown", cause: err}
	}
	defer answer.Body.Close()

	text, err := io.ReadAll(answer.Body)
	if err != nil {
		return &response{Outcome: "unknown", cause: fmt.Errorf("read the response of %s: %w", base, err)}
	}
	return parseResponse(base, answer.StatusCode, answer.Header, text)
}

// parseResponse reads the body of a response from the URL base.
func parseResponse(base string, code int, header http.Header, text []byte) *response {
	r := &response{code: code, header: header, size: len(text)}
	if json.Unmarshal(text, r) != nil || r.Outcome == "" {
		status := fmt.Sprint(code, " ", http.StatusText(code))
		err := fmt.Errorf("%s does not answer like a replica: %s, %.100q", base, status, text)
		return &response{Outcome: "unknown", code: code, isForeign: true, cause: err}
	}

	// That advice is about one attempt. After an unclear one, calling again could run the update twice.
	r.cause = errors.New(strings.TrimSuffix(r.Error, "; try again"))
	return r
}

// sendProbe returns the header of a replica's response to a request that does not wait for the program.
func (c *Client) sendProbe(t http.RoundTripper, to *replica) (http.Header, error) {
	ctx, cancel := context.WithTimeout(c.lifetime, probeTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, to.url+"/v1/roots?max=1", nil)
	if err = errors.Join(err, ctx.Err()); err != nil {
		return nil, err
	}
	request.Header = tokenHeader(c.credentials.of(to))

	// A probe must not wait for the connection of a slow call.
	if bounded, ok := t.(*http.Transport); ok && bounded.MaxConnsPerHost > 0 {
		unbounded := bounded.Clone()
		unbounded.MaxConnsPerHost = 0
		unbounded.DisableKeepAlives = true
		t = unbounded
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
