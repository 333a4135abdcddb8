package client

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptrace"
	"time"
)

// A NAT or a load balancer can forget a connection without closing it. A request on such a connection looks like a slow
// method, and a probe on another cannot tell the two apart. But a hedge can: the same request again, on a new
// connection. The first request goes on meanwhile, since it may be the only one that gets an update's large result.
//
// A hedge also takes a call around a large response in its stream.

// hedgeAfter is how long a request on a reused connection may be without any response.
const hedgeAfter = 2 * time.Second

// slowUpload is the rate in bytes a second at which a request may still be on its way. A second copy would halve that.
const slowUpload = 100_000

// uploadTime returns the whole seconds that the body takes at that rate.
func (call *callRequest) uploadTime() time.Duration {
	return time.Duration(len(call.body)/slowUpload) * time.Second
}

// hedgeDelay returns the silence after which the attempt's connection is in doubt. A poll's query has had time to run
// during the wait.
func (a *callAttempt) hedgeDelay() time.Duration {
	if a.wait > 0 {
		return quietTime
	}
	return hedgeAfter + a.call.uploadTime()
}

var errDeadConnections = errors.New("the connections have died")

// hedge is the second request of an attempt. It has a goroutine of its own.
type hedge struct {
	leg
	reason hedgeReason
	// done is closed when response is set, and the goroutine ends.
	done     chan struct{}
	response *response
}

type hedgeReason int

const (
	// connectionTest is for a connection that may be dead. A replica gets one at a time, since it may be overloaded.
	connectionTest hedgeReason = iota
	// deadConnection is for the other attempts, after such a test has found one.
	deadConnection
	// blockedStream is for a call whose stream is busy with another's response.
	blockedStream
)

// testConnection hedges an attempt that has been silent for its hedgeDelay, if its connection may be dead.
func (rr *replicaRouter) testConnection(a *callAttempt) {
	s := a.stream.Load()
	hasIdled := a.first.isReused.Load() || a.wait > 0
	isSuspect := hasIdled && (s == nil || s.silence() >= hedgeAfter)
	if isSuspect && !a.to.isTesting {
		a.to.isTesting = rr.startHedge(a, connectionTest)
	}
}

// startHedge reports whether it has started a hedge. An attempt gets at most one, and none once its response has begun.
func (rr *replicaRouter) startHedge(a *callAttempt, reason hedgeReason) bool {
	if !a.mayHedge || a.first.received > 0 {
		return false
	}
	a.mayHedge = false
	a.hedge = &hedge{reason: reason, done: make(chan struct{})}
	a.hedge.start(a)
	go a.hedge.run()
	return true
}

// blocked notes that the attempt's stream is busy with another response. Its own may be the next, so it has more time.
func (a *callAttempt) blocked() {
	a.router.mu.Lock()
	defer a.router.mu.Unlock()
	a.heardAt = time.Now()
	a.router.startHedge(a, blockedStream)
}

// run sends the hedge. If its response is conclusive, that ends the first request.
func (h *hedge) run() {
	defer close(h.done)
	a, began := h.attempt, time.Now()
	if h.reason != blockedStream {
		a.dropConnections()
	}

	client := *a.client
	client.Transport = unpooled(a.pool)
	h.response = h.post(&client, 0, a.call.header(a.token))
	isConclusive := a.call.isConclusive(h.response)

	// After a stall of the cluster, both requests are answered at about the same time.
	if h.reason == connectionTest {
		isDead := isConclusive && sleepFor(h.ctx, quietTime) == nil
		a.router.endTest(a, isDead, began)
	}
	if isConclusive {
		a.first.cancel()
	}
}

// endTest learns from a connectionTest. If one connection has died, so have probably all that are older than the test.
func (rr *replicaRouter) endTest(test *callAttempt, isDead bool, began time.Time) {
	rr.mu.Lock()
	defer rr.mu.Unlock()
	test.to.isTesting = false
	if !isDead || test.first.received > 0 {
		return
	}

	for a := range test.to.underWay {
		switch {
		case !a.began.Before(began):
		case !a.isHeld:
			rr.startHedge(a, deadConnection)
		case a.first.received == 0: // a poll loses nothing if it starts again
			a.silence = errDeadConnections
			a.abort()
		}
	}
}

// settle returns the response of an attempt whose first request has had the response r. It waits for any hedge.
func (a *callAttempt) settle(r *response) *response {
	a.router.mu.Lock()
	a.mayHedge = false
	h := a.hedge
	a.router.mu.Unlock()
	if h == nil {
		return r
	}

	isConclusive := a.call.isConclusive(r)
	if isConclusive {
		h.cancel()
	}
	<-h.done
	if !isConclusive && a.call.isConclusive(h.response) {
		return h.response
	}
	r.hedgeMayHaveRun = h.response.Outcome != "refused" && !h.response.endsSession()
	return r
}

// isConclusive reports whether r makes another request for the same call needless. For an update, the other request may
// have run first, and get the result that r lacks.
func (call *callRequest) isConclusive(r *response) bool {
	if call.session.id == 0 {
		return r.isFinal()
	}
	return r.Status != "" && r.Outcome != "ran" && !r.endsSession()
}

// dropConnections keeps later requests off the connections that are as old as the attempt's, which may all be dead.
func (a *callAttempt) dropConnections() {
	if a.pool == nil {
		return
	}

	// All calls share a pool, but each watch has its own.
	a.router.mu.Lock()
	isDone := a.call.poller == nil && a.began.Before(a.to.droppedAt)
	if a.call.poller == nil && !isDone {
		a.to.droppedAt = time.Now()
	}
	a.router.mu.Unlock()
	if isDone {
		return
	}

	if a.to.isMultiplexed.Load() {
		retireSharedConnection(a.pool, a.to)
	}
	a.pool.CloseIdleConnections()
}

// retireSharedConnection makes net/http stop using its HTTP/2 connection, which is not idle while calls wait on it.
// Its only way to do that is a request with Close, whose response is of no interest.
func retireSharedConnection(pool *http.Transport, to *replica) {
	ctx, cancel := context.WithTimeout(context.Background(), quietTime)
	defer cancel()
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{WroteHeaders: cancel})
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, to.url+probePath, nil)
	if err != nil {
		return
	}

	request.Close = true
	if answer, err := pool.RoundTrip(request); err == nil {
		_ = answer.Body.Close()
	}
}

// transportOf returns the transport that client would use now. A test may replace the default at any time.
func transportOf(client *http.Client) http.RoundTripper {
	if client.Transport == nil {
		return http.DefaultTransport
	}
	return client.Transport
}

// unpooled returns a copy of t that gives each request a new connection at once.
func unpooled(t *http.Transport) *http.Transport {
	t = t.Clone()
	t.MaxConnsPerHost = 0
	t.DisableKeepAlives = true
	return t
}
