package client

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
	"github.com/lockstep-raft/lockstep/node/preflight"
)

// Config configures a Client.
type Config struct {
	// Addresses are the client ports of the cluster's nodes, host:port. At least one.
	Addresses []string
	// Timeout bounds one attempt on one node; 0 means 10 s.
	Timeout time.Duration
	// Caller is the principal that canisters see as the caller, at most fsm.MaxCallerBytes; empty is anonymous.
	Caller []byte
	// OnRetry, if not nil, is called with each failed attempt before it is retried.
	OnRetry func(*CallError)
	// SingleRequests makes every call an HTTP request of its own. Otherwise a busy client sends its updates and
	// queries in one stream.
	SingleRequests bool
	// TLS, if set, makes the client use TLS 1.3. Its RootCAs must hold the cluster's ca.crt. nil means plain HTTP.
	TLS *tls.Config
	// Token is sent with every request; "" sends none. It needs TLS.
	Token string
	// Dial opens connections; nil uses TCP.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

// Client calls a cluster over HTTP. It reuses connections and prefers the node that last succeeded. It is safe for
// concurrent use.
type Client struct {
	cfg  Config
	http *http.Client

	// mu guards the fields below: the address to try first, the time of each node's last response, and each node's
	// streaming state.
	mu        sync.Mutex
	preferred string
	answered  map[string]time.Time
	endpoints map[string]*endpoint
}

// CallError is the error of a call that returned no result. Its Outcome says whether the call may have taken effect.
type CallError struct {
	// Outcome says whether the call may have happened.
	Outcome Outcome
	// Code is the HTTP status; 0 when no node answered.
	Code int
	// Address is the node that was asked last.
	Address string
	// Reason is the node's own explanation, or the client's.
	Reason string
	// Err is the underlying error, if any, such as that of the context.
	Err error

	leader string
}

func (e *CallError) Error() string {
	return fmt.Sprintf("%s (outcome %s, node at %s)", e.Reason, e.Outcome, e.Address)
}

// Unwrap returns the cause.
func (e *CallError) Unwrap() error { return e.Err }

// permanent reports whether the same call would fail again anywhere.
func (e *CallError) permanent() bool {
	return e.Outcome == OutcomeRefused && e.Code >= 400 && e.Code < 500 && e.Code != http.StatusTooManyRequests &&
		e.Code != http.StatusRequestTimeout
}

// New returns a client. It does not connect until the first call.
func New(cfg Config) (*Client, error) {
	if len(cfg.Addresses) == 0 {
		return nil, errors.New("client: no addresses of nodes are given")
	}
	for _, a := range cfg.Addresses {
		if err := wire.ValidateAddress(a, 1); err != nil {
			return nil, fmt.Errorf("client: address %w", err)
		}
	}
	if cfg.Timeout == 0 {
		cfg.Timeout = 10 * time.Second
	}
	if cfg.Dial == nil {
		cfg.Dial = (&net.Dialer{Timeout: cfg.Timeout}).DialContext
	}
	c := &Client{
		cfg:       cfg,
		preferred: cfg.Addresses[0],
		answered:  map[string]time.Time{},
		endpoints: map[string]*endpoint{},
		http: &http.Client{
			Transport: &http.Transport{
				MaxIdleConnsPerHost: 256,
				IdleConnTimeout:     wire.IdleTimeout,
				DialContext:         cfg.Dial,
			},
		},
	}
	if err := c.secure(); err != nil {
		return nil, err
	}
	return c, nil
}

type callerKey struct{}

// WithCaller returns a context whose calls use caller instead of Config.Caller. If caller is nil, it returns ctx.
func WithCaller(ctx context.Context, caller []byte) context.Context {
	if caller == nil {
		return ctx
	}
	return context.WithValue(ctx, callerKey{}, caller)
}

// callerOf returns the caller principal that WithCaller stored in ctx. The second argument is the default, which is
// returned if ctx has none.
func callerOf(ctx context.Context, otherwise []byte) []byte {
	if caller, ok := ctx.Value(callerKey{}).([]byte); ok {
		return caller
	}
	return otherwise
}

// Close closes idle connections. Calls in progress continue.
func (c *Client) Close() {
	c.http.CloseIdleConnections()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, l := range c.endpoints {
		if s := l.current(); s != nil {
			s.retire()
		}
	}
}

// Update calls an update method outside a session. It retries temporary refusals, but returns a *CallError if the
// outcome is unknown.
func (c *Client) Update(ctx context.Context, canister, method string, arg []byte) (Response, error) {
	return c.write(ctx, call{
		path: canisterPath(canister, "update", method), canister: canister, name: method, body: arg,
	})
}

// Query runs a linearizable query. It retries temporary failures until ctx is done.
func (c *Client) Query(ctx context.Context, canister, method string, arg []byte) (Response, error) {
	return c.write(ctx, call{
		path: canisterPath(canister, "query", method), canister: canister, name: method, body: arg,
		repeatable: true, reads: true,
	})
}

// QueryStale runs a query on the current state of the node at addr, without retrying. It ignores q.Caller; use
// [WithCaller] instead.
func (c *Client) QueryStale(ctx context.Context, addr string, q fsm.Query) (Response, error) {
	var out Response
	path := canisterPath(q.Canister, "query", q.Method) + "?consistency=" + wire.ConsistencyStale
	err := c.try(ctx, addr, call{path: path, body: q.Arg}, &out)
	return out, err
}

// Install creates a canister from a Wasm binary or WAT text. It does not retry after an unknown outcome, which any
// election can cause. [Session.Change] does.
func (c *Client) Install(ctx context.Context, name string, module, arg []byte) (Response, error) {
	return c.Change(ctx, name, fsm.Message{Kind: fsm.KindInstall, Module: module, Arg: arg})
}

// Change installs, upgrades, reinstalls, stops, starts or deletes the named canister, or sets its limits, as m.Kind
// selects. With fsm.KindLimits, an empty name means the cluster. The only other fields of m that it uses are Module,
// Arg, SkipPreUpgrade, Memory, Extra.Variables and Extra.Guard, which must be empty: the leader finds the invariants.
// It does not retry after an unknown outcome.
//
// The leader refuses an unsafe upgrade with the status 409, unless ctx accepts its risks; see [WithAccepted].
func (c *Client) Change(ctx context.Context, name string, m fsm.Message) (Response, error) {
	change, err := changeOf(ctx, name, m)
	if err != nil {
		return Response{}, err
	}
	return c.write(ctx, change)
}

type acceptedKey struct{}

// WithAccepted returns a context whose upgrades run despite the given risks, such as "broken-clients".
func WithAccepted(ctx context.Context, risks ...preflight.Risk) context.Context {
	var names []string
	for _, r := range risks {
		names = append(names, string(r))
	}
	return context.WithValue(ctx, acceptedKey{}, names)
}

// changeOf builds the request for Change.
func changeOf(ctx context.Context, name string, m fsm.Message) (call, error) {
	out := call{path: "/v1/canisters/" + url.PathEscape(name)}
	switch m.Kind {
	case fsm.KindInstall, fsm.KindUpgrade, fsm.KindReinstall:
		values := url.Values{"mode": {m.Kind.String()}, "env": m.VariableTexts()}
		if m.Extra != nil && m.Extra.Guard != nil {
			if m.Kind != fsm.KindUpgrade || len(m.Extra.Guard.Invariants) > 0 {
				return out, errors.New("a request can carry only the empty guard of an upgrade")
			}
			values.Set("mode", wire.ModeGuardedUpgrade)
		}
		if m.Kind == fsm.KindUpgrade {
			values[wire.ParameterAccept], _ = ctx.Value(acceptedKey{}).([]string)
		}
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
		return out, fmt.Errorf("%s is not a lifecycle change of a canister", m.Kind)
	}
	return out, nil
}

// Limits returns the cluster's limits by name. The read is linearizable.
func (c *Client) Limits(ctx context.Context) (map[string]uint64, error) {
	var out map[string]uint64
	err := c.exchange(ctx, call{method: http.MethodGet, path: "/v1/limits", repeatable: true, reads: true}, &out)
	return out, err
}

// Interface returns a canister's Candid interface, or "" if it has none or does not exist. The read is linearizable.
func (c *Client) Interface(ctx context.Context, name string) (string, error) {
	var out wire.InterfaceAnswer
	err := c.exchange(ctx, call{
		method:     http.MethodGet,
		path:       "/v1/canisters/" + url.PathEscape(name) + "/interface",
		repeatable: true,
		reads:      true,
	}, &out)
	return out.Candid, err
}

// InterfaceStale is like Interface, but reads the local state of the node at addr, as QueryStale does.
func (c *Client) InterfaceStale(ctx context.Context, addr, name string) (string, error) {
	var out wire.InterfaceAnswer
	path := "/v1/canisters/" + url.PathEscape(name) + "/interface?consistency=" + wire.ConsistencyStale
	err := c.try(ctx, addr, call{method: http.MethodGet, path: path}, &out)
	return out.Candid, err
}

// Status returns the status of the node at addr.
func (c *Client) Status(ctx context.Context, addr string) (StatusReport, error) {
	var out StatusReport
	err := c.try(ctx, addr, call{method: http.MethodGet, path: "/v1/status"}, &out)
	return out, err
}

// Roots returns up to limit state roots of the node at addr, starting at round from.
func (c *Client) Roots(ctx context.Context, addr string, from uint64, limit int) (RootsReport, error) {
	var out RootsReport
	err := c.try(ctx, addr,
		call{method: http.MethodGet, path: fmt.Sprintf("/v1/roots?from=%d&max=%d", from, limit)}, &out)
	return out, err
}

func canisterPath(canister, kind, method string) string {
	return "/v1/canisters/" + url.PathEscape(canister) + "/" + kind + "/" + url.PathEscape(method)
}
