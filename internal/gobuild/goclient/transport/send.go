package transport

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
	"sync/atomic"
	"time"
)

const (
	firstTimeout = 10 * time.Second // of an attempt; it doubles whenever it has passed
	firstPause   = 10 * time.Millisecond
	longestPause = 500 * time.Millisecond
)

// response is the result of one attempt.
type response struct {
	Outcome string
	Result  json.RawMessage
	Error   string
	ErrorIs []string `json:"error_is"`
	Session uint64
	Status  string // empty unless the replicas have agreed on the outcome

	code     int // the HTTP status, or 0
	identity string
	cause    error // of an outcome other than ok
}

// endsSession reports whether the session has expired, or is another cluster's. This attempt has then not run.
func (r *response) endsSession() bool {
	return r.Status == "session-expired" || r.Status == "stale" || r.code == http.StatusPreconditionFailed
}

// isFinal reports whether every replica would give this response.
func (r *response) isFinal() bool {
	isPassing := r.code == http.StatusRequestTimeout || r.code == http.StatusTooManyRequests || r.code >= 500
	return r.Status != "" || r.Outcome == "refused" && r.code != 0 && !isPassing && !r.isDenial()
}

// isDenial reports whether waiting will not help at this URL: TLS or the token is wrong, or it is not a replica's.
func (r *response) isDenial() bool {
	var untrusted *tls.CertificateVerificationError
	isForeign := r.Outcome == "unknown" && r.Status == "" && r.code >= 300 && r.code < 408
	return r.code == http.StatusUnauthorized || isForeign || errors.As(r.cause, &untrusted) ||
		errors.Is(r.cause, http.ErrSchemeMismatch)
}

// send repeats a request at one replica after the other, until a response is final or ctx ends. It returns the last
// response, and reports whether the outcome of any attempt is unclear.
func (c *Client) send(ctx context.Context, path string, header http.Header, body []byte) (r *response, unclear bool) {
	timeout, pause, denials := firstTimeout, firstPause, 0
	var cause error
	for i := c.current.Load(); ; {
		attempt, cancel := context.WithTimeout(ctx, timeout)
		r = c.post(attempt, c.replicas[i], path, header, body)
		if attempt.Err() != nil {
			timeout *= 2
		}
		cancel()

		unclear = unclear || r.Outcome == "unknown" && !r.endsSession()
		if denials++; !r.isDenial() {
			denials = 0
		}
		if r.isFinal() || denials == len(c.replicas) {
			return r, unclear
		}

		if ctx.Err() == nil || cause == nil { // an interrupted attempt explains less than the one before
			cause = r.cause
		}
		next := (i + 1) % uint32(len(c.replicas))
		c.current.CompareAndSwap(i, next)
		i = next

		select {
		case <-ctx.Done():
			r.cause = fmt.Errorf("%w, after: %w", ctx.Err(), cause)
			return r, unclear
		case <-time.After(pause):
		}
		if pause *= 2; pause > longestPause {
			pause = longestPause
		}
	}
}

// post makes one attempt.
func (c *Client) post(ctx context.Context, to replica, path string, header http.Header, body []byte) *response {
	var dialing, connected atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn: func(string) { dialing.Store(true) },
		GotConn: func(httptrace.GotConnInfo) { connected.Store(true) },
	})
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, to.url+"/v2/json/"+path, bytes.NewReader(body))
	if err = errors.Join(err, ctx.Err()); err != nil {
		return &response{Outcome: "refused", cause: err}
	}
	for name, values := range header {
		request.Header[name] = values
	}
	if to.token != "" {
		request.Header.Set("Authorization", "Bearer "+to.token)
	}

	// A RoundTripper that does not trace its connections may always have sent the request.
	answer, err := c.http.Do(request)
	if err != nil && dialing.Load() && !connected.Load() {
		return &response{Outcome: "refused", cause: err}
	} else if err != nil {
		return &response{Outcome: "unknown", cause: err}
	}
	defer answer.Body.Close()

	text, err := io.ReadAll(answer.Body)
	if err != nil {
		return &response{Outcome: "unknown", cause: fmt.Errorf("read the response of %s: %w", to.url, err)}
	}
	r := &response{code: answer.StatusCode, identity: answer.Header.Get("Lockstep-Identity")}
	if json.Unmarshal(text, r) != nil || r.Outcome == "" {
		err := fmt.Errorf("%s does not answer like a replica: %s, %.100q", to.url, answer.Status, text)
		return &response{Outcome: "unknown", code: answer.StatusCode, cause: err}
	}
	r.cause = errors.New(r.Error)
	return r
}
