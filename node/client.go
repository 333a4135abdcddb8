package node

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
)

// ClientConfig is what a client is made of.
type ClientConfig struct {
	// Addresses are the client ports of the cluster's nodes, host:port. At least one.
	Addresses []string
	// Timeout bounds one try on one node; 0 means 10 s.
	Timeout time.Duration
	// Caller is the principal that canisters see as the caller, at most fsm.MaxCallerBytes; empty is anonymous.
	Caller []byte
	// OnRetry is told each failed try that another one follows; nil tells nobody.
	OnRetry func(*CallError)
	// SingleRequests makes every call an HTTP request of its own. Otherwise a busy client sends its updates and queries in one stream.
	SingleRequests bool
	// TLS makes the client use TLS 1.3; its RootCAs hold the cluster's ca.crt. nil means plain HTTP.
	TLS *tls.Config
	// Token is sent with every request; "" sends none. It needs TLS.
	Token string
}

// Client calls a cluster over its client ports. It keeps its connections, and remembers who the leader is. Its methods may be
// called from several goroutines.
type Client struct {
	cfg  ClientConfig
	http *http.Client

	// mu guards preferred, the address to try first, answered, when it and others last gave an answer, and lanes.
	mu        sync.Mutex
	preferred string
	answered  map[string]time.Time
	lanes     map[string]*lane
}

// CallError reports a call without a result.
type CallError struct {
	// Outcome says whether the call may have happened.
	Outcome Outcome
	// Code is the HTTP status; 0 when no node answered.
	Code int
	// Address is the node that was asked last.
	Address string
	// Reason is the node's own explanation, or the client's.
	Reason string
	// Err is the cause where there is one, such as the context's end.
	Err error

	leader string
}

func (e *CallError) Error() string {
	return fmt.Sprintf("%s (outcome %s, node at %s)", e.Reason, e.Outcome, e.Address)
}

// Unwrap gives the cause.
func (e *CallError) Unwrap() error { return e.Err }

// lasting reports whether the same call would fail again anywhere.
func (e *CallError) lasting() bool {
	return e.Outcome == OutcomeRefused && e.Code >= 400 && e.Code < 500 && e.Code != http.StatusTooManyRequests && e.Code != http.StatusRequestTimeout
}

// NewClient gives a client. Close frees its connections.
func NewClient(cfg ClientConfig) (*Client, error) {
	if len(cfg.Addresses) == 0 {
		return nil, errors.New("client: no addresses of nodes are given")
	}
	for _, a := range cfg.Addresses {
		if err := validateAddress(a, 1); err != nil {
			return nil, fmt.Errorf("client: address %w", err)
		}
	}
	if cfg.Timeout == 0 {
		cfg.Timeout = 10 * time.Second
	}
	c := &Client{cfg: cfg, preferred: cfg.Addresses[0], answered: map[string]time.Time{}, lanes: map[string]*lane{}, http: &http.Client{Transport: &http.Transport{
		MaxIdleConnsPerHost: 256, IdleConnTimeout: idleTimeout, DialContext: (&net.Dialer{Timeout: cfg.Timeout}).DialContext}}}
	if err := c.secure(); err != nil {
		return nil, err
	}
	return c, nil
}

type callerKey struct{}

// WithCaller makes calls with the context come from a principal in place of the client's own; from the client's if it is nil.
func WithCaller(ctx context.Context, caller []byte) context.Context {
	if caller == nil {
		return ctx
	}
	return context.WithValue(ctx, callerKey{}, caller)
}

// callerOf is the caller of a context's calls.
func callerOf(ctx context.Context, otherwise []byte) []byte {
	if caller, ok := ctx.Value(callerKey{}).([]byte); ok {
		return caller
	}
	return otherwise
}

// Close frees the connections that are not in use.
func (c *Client) Close() {
	c.http.CloseIdleConnections()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, l := range c.lanes {
		if s := l.current(); s != nil {
			s.retire()
		}
	}
}

// Update calls an update method outside any session. It is tried again while it was certainly refused for now; an unknown
// outcome stays unknown, as a *CallError.
func (c *Client) Update(ctx context.Context, canister, method string, arg []byte) (Response, error) {
	return c.write(ctx, call{path: canisterPath(canister, "update", method), canister: canister, name: method, body: arg})
}

// Query calls a query method and sees everything that was acknowledged before. It is tried again until ctx ends.
func (c *Client) Query(ctx context.Context, canister, method string, arg []byte) (Response, error) {
	return c.write(ctx, call{path: canisterPath(canister, "query", method), canister: canister, name: method, body: arg, repeatable: true, reads: true})
}

// QueryStale calls a query method on one node, on whatever state that node has. The query's Caller is not used; the client has
// its own.
func (c *Client) QueryStale(ctx context.Context, addr string, q fsm.Query) (Response, error) {
	var out Response
	err := c.try(ctx, addr, call{path: canisterPath(q.Canister, "query", q.Method) + "?consistency=" + consistencyStale, body: q.Arg}, &out)
	return out, err
}

// Install creates a canister from a Wasm binary or WAT text. An unknown outcome stays unknown.
func (c *Client) Install(ctx context.Context, name string, module, arg []byte) (Response, error) {
	return c.Change(ctx, name, fsm.Message{Kind: fsm.KindInstall, Module: module, Arg: arg})
}

// Change changes the life of a canister, or with KindLimits limits, of the cluster if name is empty: the message's Kind says how,
// Module, Arg and the ways of an upgrade are used where the kind has them; the rest of the message is not. An unknown outcome
// stays unknown.
func (c *Client) Change(ctx context.Context, name string, m fsm.Message) (Response, error) {
	change, err := changeOf(name, m)
	if err != nil {
		return Response{}, err
	}
	return c.write(ctx, change)
}

// changeOf is the request for a change.
func changeOf(name string, m fsm.Message) (call, error) {
	out := call{path: "/v1/canisters/" + url.PathEscape(name)}
	switch m.Kind {
	case fsm.KindInstall, fsm.KindUpgrade, fsm.KindReinstall:
		values := url.Values{"mode": {m.Kind.String()}}
		if len(m.Arg) > 0 {
			values.Set("arg", string(m.Arg))
		}
		if m.SkipPreUpgrade {
			values.Set("skip_pre_upgrade", "true")
		}
		if m.Memory != canister.MemoryByModules {
			values.Set("wasm_memory", m.Memory.String())
		}
		out.path, out.body = out.path+"?"+values.Encode(), m.Module
	case fsm.KindLimits:
		if out.path += "/limits"; name == "" {
			out.path = "/v1/limits"
		}
		out.body = m.Arg
	case fsm.KindStop, fsm.KindStart:
		out.path += "/" + m.Kind.String()
	case fsm.KindDelete:
		out.method = http.MethodDelete
	default:
		return out, fmt.Errorf("%s is no change of a canister's life", m.Kind)
	}
	return out, nil
}

// Limits asks for the limits of the cluster, by name, as of everything that was acknowledged before.
func (c *Client) Limits(ctx context.Context) (map[string]uint64, error) {
	var out map[string]uint64
	err := c.exchange(ctx, call{method: http.MethodGet, path: "/v1/limits", repeatable: true, reads: true}, &out)
	return out, err
}

// Interface asks for the description of a canister's methods in Candid, as of everything that was acknowledged before; empty if
// the canister carries none or is not there.
func (c *Client) Interface(ctx context.Context, name string) (string, error) {
	var out interfaceAnswer
	err := c.exchange(ctx, call{method: http.MethodGet, path: "/v1/canisters/" + url.PathEscape(name) + "/interface", repeatable: true, reads: true}, &out)
	return out.Candid, err
}

// OpenSession opens a session. A try whose outcome is unknown may leave a session behind that nobody uses.
func (c *Client) OpenSession(ctx context.Context) (*Session, error) {
	r, err := c.write(ctx, call{path: "/v1/sessions", repeatable: true})
	if err != nil {
		return nil, err
	}
	if r.Session == 0 {
		return nil, fmt.Errorf("open session: %s: %s", r.Status, r.Text)
	}
	return &Session{client: c, id: r.Session}, nil
}

// Status asks one node what it is doing.
func (c *Client) Status(ctx context.Context, addr string) (StatusReport, error) {
	var out StatusReport
	err := c.try(ctx, addr, call{method: http.MethodGet, path: "/v1/status"}, &out)
	return out, err
}

// Roots asks one node for the roots of its rounds from a round on, at most limit of them.
func (c *Client) Roots(ctx context.Context, addr string, from uint64, limit int) (RootsReport, error) {
	var out RootsReport
	err := c.try(ctx, addr, call{method: http.MethodGet, path: fmt.Sprintf("/v1/roots?from=%d&max=%d", from, limit)}, &out)
	return out, err
}

func canisterPath(canister, kind, method string) string {
	return "/v1/canisters/" + url.PathEscape(canister) + "/" + kind + "/" + url.PathEscape(method)
}

// call is one request.
type call struct {
	method            string // empty is POST
	path              string
	body              []byte
	session, sequence uint64
	// canister and name, which is its method, are set for a call that a stream can carry.
	canister, name string
	// repeatable: to run it twice is as good as once, so that an unknown outcome may be tried again. reads: it changes nothing at all.
	repeatable, reads bool
}

// Bounds of the pause between two tries.
const (
	minPause = 10 * time.Millisecond
	maxPause = 500 * time.Millisecond
)

// write is exchange for what has a Response.
func (c *Client) write(ctx context.Context, call call) (out Response, err error) {
	err = c.exchange(ctx, call, &out)
	return out, err
}

// exchange tries a call on one node after the other until it has a result, fails for good, or ctx ends. out is untouched unless
// there is a result.
func (c *Client) exchange(ctx context.Context, call call, out any) error {
	var seen *CallError // the worst outcome of the tries so far
	var refusals refusals
	route := route{at: c.first(), patience: probeTime}
	for pause := minPause; ; pause = min(2*pause, maxPause) {
		err := c.tryAwake(ctx, route, call, out)
		if err == nil {
			c.prefer(route.at)
			return nil
		}
		var failed *CallError
		if !errors.As(err, &failed) {
			return err
		}
		if seen == nil || seen.Outcome == OutcomeRefused && (failed.Outcome == OutcomeUnknown || ctx.Err() == nil) {
			seen = failed // but not the end of ctx in place of what kept the tries from their end
		}
		if failed.lasting() && !route.misled(failed, c.cfg.Addresses) {
			failed.Outcome = seen.Outcome // an earlier try may have run, but this one says why the call is wrong
			return failed
		}
		if seen.Outcome == OutcomeUnknown && !call.repeatable {
			return seen
		}
		if refusal := refusals.final(failed, c.cfg.Addresses); refusal != nil {
			return refusal
		}
		if c.cfg.OnRetry != nil {
			c.cfg.OnRetry(failed)
		}
		if follow := route.next(failed, c.cfg.Addresses); !follow && !sleep(ctx, pause/2+rand.N(pause)) {
			return seen
		}
	}
}

func (c *Client) first() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.preferred
}

func (c *Client) prefer(addr string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.preferred = addr
}

// try sends a call to one node. Its errors are *CallError.
func (c *Client) try(ctx context.Context, addr string, call call, out any) error {
	ctx, cancel := context.WithTimeout(ctx, c.cfg.Timeout)
	defer cancel()
	if !c.streams(call) {
		return c.trySingly(ctx, addr, call, out)
	}
	err := c.tryStream(ctx, addr, call, out.(*Response))
	if errors.Is(err, errNotTaken) {
		if err = c.trySingly(ctx, addr, call, out); err == nil {
			c.answeredSingly(addr)
		}
	}
	return err
}

// trySingly is try with a request of its own.
func (c *Client) trySingly(ctx context.Context, addr string, call call, out any) error {
	method := call.method
	if method == "" {
		method = http.MethodPost
	}
	request, err := http.NewRequestWithContext(ctx, method, "http://"+addr+call.path, bytes.NewReader(call.body))
	if err != nil {
		return &CallError{Outcome: OutcomeRefused, Code: http.StatusBadRequest, Address: addr, Reason: err.Error(), Err: err}
	}
	if call.session != 0 {
		request.Header.Set(headerSession, strconv.FormatUint(call.session, 10))
		request.Header.Set(headerSequence, strconv.FormatUint(call.sequence, 10))
	}
	if caller := callerOf(ctx, c.cfg.Caller); len(caller) > 0 {
		request.Header.Set(headerCaller, canister.PrincipalText(caller))
	}
	tellTime(request)
	code, answer, err := exchange(c.http, request)
	if err != nil {
		return &CallError{Outcome: OutcomeOf(err), Address: addr, Reason: err.Error(), Err: err}
	}
	c.heard(addr)
	if code == http.StatusOK {
		if err := json.Unmarshal(answer, out); err != nil {
			return &CallError{Outcome: OutcomeUnknown, Code: code, Address: addr, Reason: "answer is not readable: " + err.Error(), Err: err}
		}
		return nil
	}
	return c.failed(addr, code, answer)
}

// failed is what a node has said of a call without a result.
func (c *Client) failed(addr string, code int, answer []byte) *CallError {
	var told failure
	if err := json.Unmarshal(answer, &told); err != nil || told.Outcome == 0 {
		return &CallError{Outcome: OutcomeUnknown, Code: code, Address: addr, Reason: fmt.Sprintf("answer with HTTP status %d is not a node's", code)}
	}
	return &CallError{Outcome: told.Outcome, Code: code, Address: addr, Reason: told.Error, leader: told.LeaderHTTP}
}

// Session is a numbered row of messages, each of which runs at most once however often it is sent. Calls wait for each other:
// the numbers that run only grow.
type Session struct {
	client *Client
	id     uint64

	// mu guards sequence, the number of the newest message.
	mu       sync.Mutex
	sequence uint64
}

// ID is the session's number in the cluster.
func (s *Session) ID() uint64 { return s.id }

// Update numbers a message and sends it, with the same number, until one node gives its result or ctx ends. On an error with
// an unknown outcome the message may still run, once; the session goes on with the next number.
func (s *Session) Update(ctx context.Context, canister, method string, arg []byte) (Response, error) {
	return s.write(ctx, call{path: canisterPath(canister, "update", method), canister: canister, name: method, body: arg})
}

// Change is Client.Change as a message of the session, which runs at most once like Update's.
func (s *Session) Change(ctx context.Context, name string, m fsm.Message) (Response, error) {
	change, err := changeOf(name, m)
	if err != nil {
		return Response{}, err
	}
	return s.write(ctx, change)
}

func (s *Session) write(ctx context.Context, call call) (Response, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sequence++
	call.session, call.sequence, call.repeatable = s.id, s.sequence, true
	return s.client.write(ctx, call)
}
