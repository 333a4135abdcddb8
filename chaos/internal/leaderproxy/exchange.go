package leaderproxy

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/lockstep-raft/lockstep/node/callline"
)

const (
	// holdTime is how long a request is tried, unless it names its own timeout.
	holdTime = time.Minute
	// retryPause is the time between two attempts, and between two polls for a leader.
	retryPause = 20 * time.Millisecond
	// maxBody bounds a request's body, which is kept for further attempts. Replicas accept less.
	maxBody = 96 << 20
	// maxHeld bounds the part of a response that is read before any of it is relayed.
	maxHeld = 16 << 20
)

var (
	errTooLarge = fmt.Errorf("the request's body is larger than %d MiB", maxBody>>20)
	errNoLeader = errors.New("no replica leads")
	errReplaced = errors.New("another replica leads now")
)

// exchange is one request of a client, with all its attempts.
type exchange struct {
	*Proxy
	class
	began    time.Time
	body     []byte
	attempts int
	// upgraded is set once a canister that serves HTTP has asked for the request to be repeated as an update call
	// (http_request_update).
	upgraded bool
	// mayHaveRun is set once an attempt may have changed the state.
	mayHaveRun bool
	// refusedStream is set if the proxy has given up on a stream that no replica has seen.
	refusedStream bool
	// awaited is the exchange's share of Traffic.Unanswered. Proxy.mu guards it.
	awaited int
	// callKey is set only by a direct proxy, for a repeatable request.
	callKey callKey
}

// run sends the request to the cluster and returns the response for the client. It retries after a failure, unless that
// is unsafe or pointless, the timeout has passed, or the client has given up.
func (x *exchange) run(r *http.Request) (*http.Response, error) {
	if err := x.readBody(r); err != nil {
		return nil, err
	}
	x.began = time.Now() // no replica sees the request before its body is complete
	hold := holdTime
	if d, err := time.ParseDuration(r.Header.Get(headerTimeout)); err == nil && d > 0 {
		hold = d
	}
	for last := errNoLeader; ; {
		if address := x.target(); address != "" {
			response, outcome, err := x.attempt(r, address)
			if err == nil {
				return response, nil
			}
			x.mayHaveRun = x.mayHaveRun || outcome == unknown && !x.readOnly
			if last = err; outcome == "" || outcome == unknown && !x.repeatable() {
				return nil, err
			}
		}
		if time.Since(x.began) > hold {
			return nil, fmt.Errorf("no answer within %v: %w", hold, last)
		}
		select {
		case <-time.After(retryPause):
		case <-r.Context().Done():
			return nil, fmt.Errorf("the client gave up: %w", last)
		}
	}
}

// isEndOfWatch reports whether the client has canceled a waiting poll, which is no trouble.
func (x *exchange) isEndOfWatch(r *http.Request) bool { return x.waits && r.Context().Err() != nil }

func (x *exchange) readBody(r *http.Request) (err error) {
	if x.stream || r.Body == nil {
		return nil
	}
	if r.ContentLength > maxBody {
		return errTooLarge
	}
	if x.body, err = io.ReadAll(io.LimitReader(r.Body, maxBody+1)); len(x.body) > maxBody {
		return errTooLarge
	}
	return err
}

func (x *exchange) target() string {
	if x.local {
		return cmp.Or(x.cluster.Leader(), x.cluster.Any())
	}
	return x.cluster.Leader()
}

// attempt sends the request once, to the replica at address. If it fails, outcome is refused if the request certainly
// did not run, unknown if it may have run, and "" if retrying is pointless.
func (x *exchange) attempt(r *http.Request, address string) (_ *http.Response, outcome string, _ error) {
	ctx, cancel := context.WithCancelCause(r.Context())
	context.AfterFunc(r.Context(), func() { cancel(nil) }) // the response's body outlives this call
	if x.repeatable() {
		defer x.watch(address, cancel)()
	}
	x.attempts++
	response, err := x.transport.RoundTrip(x.request(ctx, r, address))
	if dial, ok := errors.AsType[*net.OpError](err); ok && dial.Op == "dial" {
		return nil, refused, err
	}
	if err != nil {
		return nil, unknown, fmt.Errorf("replica at %s: %w", address, cmp.Or(context.Cause(ctx), err))
	}
	if x.stream {
		return response, "", nil
	}
	head, err := io.ReadAll(io.LimitReader(response.Body, maxHeld))
	if err != nil {
		outcome, err = unknown, fmt.Errorf("replica at %s: %w", address, err)
	} else {
		outcome, err = x.judge(response, head)
	}
	if err != nil {
		response.Body.Close()
		return nil, outcome, err
	}
	response.Body = struct {
		io.Reader
		io.Closer
	}{io.MultiReader(bytes.NewReader(head), response.Body), response.Body}
	return response, "", nil
}

func (x *exchange) request(ctx context.Context, r *http.Request, address string) *http.Request {
	out := r.Clone(ctx)
	out.URL.Scheme, out.URL.Host = "http", address
	switch {
	case x.stream && r.Body != nil:
		out.Body = io.NopCloser(r.Body) // a failed dial has read nothing, and must not close the body
	case len(x.body) > 0:
		out.Body, out.ContentLength = io.NopCloser(bytes.NewReader(x.body)), int64(len(x.body))
		out.TransferEncoding = nil
	default:
		out.Body, out.ContentLength, out.TransferEncoding = nil, 0, nil
	}
	out.Header.Del("Expect")
	if !x.upgraded {
		out.Header.Set(headerQueryOnly, "true")
	}
	return out
}

// watch cancels an attempt when another replica has become the leader, since the old one may be suspended for long.
func (x *exchange) watch(address string, cancel context.CancelCauseFunc) (stop func()) {
	quit, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		tick := time.NewTicker(retryPause)
		defer tick.Stop()
		for {
			select {
			case <-quit:
				return
			case <-tick.C:
				if now := x.cluster.Leader(); now != "" && now != address {
					cancel(errReplaced)
					return
				}
			}
		}
	}()
	return func() { close(quit); <-ended }
}

// judge returns nil if a replica's response can be passed on to the client. Otherwise it returns an error and an
// outcome, which has the same meaning as for attempt.
func (x *exchange) judge(response *http.Response, body []byte) (outcome string, _ error) {
	code := response.StatusCode
	if code == http.StatusPreconditionFailed && response.Header.Get(headerQueryOnly) != "" && !x.upgraded {
		x.upgraded, x.readOnly, x.once = true, false, false
		x.attempts--
		return refused, errors.New("the canister asks for an update")
	}
	var reported struct {
		failure
		Status string `json:"status"`
	}
	fromReplica := json.Unmarshal(body, &reported) == nil &&
		(reported.Outcome == refused || reported.Outcome == unknown)
	switch {
	case code < http.StatusBadRequest, response.Header.Get(headerCalled) != "": // a canister's page has any status
	case response.Header.Get(headerWatchLimit) != "": // the client decides whether to try again
	case fromReplica && reported.Status != "": // the state machine's decision on a call in JSON, which is final
	case transient(code) && fromReplica:
		return reported.Outcome, errors.New(reported.Error)
	case transient(code) && x.once: // the IC interface answers in text
		return unknown, fmt.Errorf("%s: %.200s", response.Status, bytes.TrimSpace(body))
	case fromReplica && reported.Outcome == refused && x.mayHaveRun:
		return "", fmt.Errorf("the first attempt got no answer, and a later one was refused: %s", reported.Error)
	}
	return "", nil
}

// transient reports whether a replica's status code means that the cluster could not answer at that time.
func transient(code int) bool {
	return code == http.StatusServiceUnavailable || code == http.StatusTooManyRequests ||
		code == http.StatusGatewayTimeout || code == callline.NotTaken
}
