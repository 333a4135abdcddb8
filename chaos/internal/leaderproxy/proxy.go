package leaderproxy

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/callstream"
)

// Cluster provides the proxy with the replicas' addresses. Its methods are called concurrently and must be quick.
type Cluster interface {
	// Leader returns the leader's client address, or "" if no leader can answer now.
	Leader() string
	// Any returns the client address of a replica that can answer now, or "".
	Any() string
}

// Traffic counts what went through a proxy.
type Traffic struct {
	// Requests counts all requests, and Calls the requests and stream lines that ran a canister's method.
	Requests, Calls uint64
	// Repeated counts the requests that needed several attempts. Refused and Unknown count those that the proxy gave up
	// on, by outcome. For a direct proxy, they count the client's retries in sessions, and its failed attempts.
	Repeated, Refused, Unknown uint64
	// Lost counts the replies that a direct proxy has dropped after their update had run, and Outages the periods in
	// which one of its addresses refused connections.
	Lost, Outages uint64
	// Unanswered counts the calls without a replica's answer: those that the proxy or the client gave up on, and those
	// still in flight. A request for a session or an interface, or a change such as an install, counts like a call,
	// since its client cannot call without it.
	Unanswered uint64
	// InCall lists the periods in which one of the Calls was in flight, oldest first. They do not overlap.
	InCall []Period
}

// Period is a span of time.
type Period struct{ From, To time.Time }

// Proxy is the reverse proxy: it forwards requests to the cluster's replicas.
type Proxy struct {
	cluster   Cluster // nil in a direct proxy
	transport *callstream.Joiner
	serving   sync.WaitGroup
	// stop makes the goroutines of serving end.
	stop func()

	mu      sync.Mutex
	traffic Traffic
	// open has the calls that the client of a direct proxy may still retry.
	open map[callKey]openCall
}

// newProxy returns a proxy, and a context that ends when it is closed.
func newProxy() (*Proxy, context.Context) {
	ctx, cancel := context.WithCancel(context.Background())
	connections := &http.Transport{DisableKeepAlives: true, DisableCompression: true}
	return &Proxy{transport: callstream.NewJoiner(ctx, connections), stop: cancel}, ctx
}

// Serve serves l in the background until Close. Requests pass through the middleware wrap first.
func Serve(l net.Listener, cluster Cluster, wrap func(http.Handler) http.Handler) *Proxy {
	quiet := log.New(io.Discard, "", 0) // broken connections are expected
	server := &http.Server{ErrorLog: quiet, ReadHeaderTimeout: time.Minute}
	p, ctx := newProxy()
	p.cluster = cluster

	server.Handler = p.handler(wrap, &httputil.ReverseProxy{
		Rewrite:   func(*httputil.ProxyRequest) {}, // Host stays, and each attempt sets its address
		Transport: relay{p}, FlushInterval: -1, ErrorLog: quiet, ErrorHandler: p.giveUp,
	})
	p.serving.Go(func() { _ = server.Serve(l) }) // it ends when l is closed
	p.serving.Go(func() {
		<-ctx.Done()
		_ = server.Close() // nothing is buffered
	})
	return p
}

// Close closes the listeners and all connections.
func (p *Proxy) Close() {
	p.stop()
	p.serving.Wait()
}

// Traffic returns the counts so far.
func (p *Proxy) Traffic() Traffic {
	p.mu.Lock()
	defer p.mu.Unlock()
	t := p.traffic
	t.InCall = slices.Clone(t.InCall)
	for _, call := range p.open {
		t.Unanswered += call.unanswered
	}
	return t
}

func (p *Proxy) count(change func(*Traffic)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	change(&p.traffic)
}

// exchangeKey is the context key of a request's *exchange.
type exchangeKey struct{}

// handler returns a handler that passes each request through wrap, gives it its exchange, and passes it to reverse.
func (p *Proxy) handler(wrap func(http.Handler) http.Handler, reverse *httputil.ReverseProxy) http.Handler {
	handle := func(w http.ResponseWriter, r *http.Request) { p.handle(reverse, w, r) }
	return callstream.SplitFor(wrap(http.HandlerFunc(handle)))
}

func (p *Proxy) handle(reverse *httputil.ReverseProxy, w http.ResponseWriter, r *http.Request) {
	x := &exchange{Proxy: p, class: classify(r)}
	r = r.WithContext(context.WithValue(r.Context(), exchangeKey{}, x))
	if x.stream {
		control, lines := http.NewResponseController(w), &messageLines{body: r.Body, exchange: x}
		_ = control.EnableFullDuplex()        // HTTP/1 always supports it
		w.Header().Set("Connection", "close") // the body may be left unfinished
		r.Body = io.NopCloser(lines)
		defer lines.drain(control)
	}
	p.count(func(t *Traffic) { t.Requests++ })
	if x.call {
		x.await(1)
	}
	reverse.ServeHTTP(w, r)
}

// relay is the transport of the reverse proxy.
type relay struct{ *Proxy }

func (p relay) RoundTrip(r *http.Request) (*http.Response, error) {
	x := r.Context().Value(exchangeKey{}).(*exchange)
	response, err := x.run(r)
	if x.attempts > 1 && !x.probe {
		p.count(func(t *Traffic) { t.Repeated++ })
	}
	if err == nil {
		p.countCalls(x, response)
	}
	return response, err
}

// giveUp writes an error response in the same format as a replica's.
func (p *Proxy) giveUp(w http.ResponseWriter, r *http.Request, err error) {
	x := r.Context().Value(exchangeKey{}).(*exchange)
	if x.probe || x.isEndOfWatch(r) {
		writeFailure(w, http.StatusServiceUnavailable, failure{err.Error(), refused})
		return
	}
	if x.stream && !x.mayHaveRun {
		x.refusedStream = true
	}
	code, answer := http.StatusServiceUnavailable, failure{err.Error(), refused}
	switch {
	case errors.Is(err, errTooLarge):
		code = http.StatusRequestEntityTooLarge
	case x.mayHaveRun:
		code, answer = http.StatusGatewayTimeout, failure{err.Error() + "; the request may have run", unknown}
		if !x.repeatable() {
			answer.Error += ", so it was not sent again: a message in a session would be"
		}
		p.count(func(t *Traffic) { t.Unknown++ })
	default:
		p.count(func(t *Traffic) { t.Refused++ })
	}
	writeFailure(w, code, answer)
}

func writeFailure(w http.ResponseWriter, code int, answer failure) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_ = json.NewEncoder(w).Encode(answer) // the client may have disconnected
}

// failure is the body of an error response.
type failure struct {
	Error   string `json:"error"`
	Outcome string `json:"outcome"`
}

// The outcomes of a failure.
const (
	refused = "refused"
	unknown = "unknown"
)
