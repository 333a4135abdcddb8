package real

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/internal/sender"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/node/preflight"
)

// caller sends messages to client ports. It does not retry, so that each attempt is a separate call in the history.
// Only a request that goes through a libraryClient is retried, by node.Client.
type caller struct {
	http      *http.Client
	addresses []string
	// config has the addresses and credentials, for clients of package node.
	config node.ClientConfig
	// streams holds each replica's stream, and streamed counts the results that came on them.
	streams  []streamSlot
	streamed atomic.Uint64
	// library is shared by all libraryClients. It may be nil.
	library *node.Client
	// record receives an event for each wrong line that a replica sends on a stream.
	record func(history.Event)
}

// callTimeout bounds one attempt of a client, and peerTimeout one request between replicas.
const (
	callTimeout = 1500 * time.Millisecond
	peerTimeout = 2 * time.Second
)

func newCaller(c node.ClientConfig, record func(history.Event)) *caller {
	return &caller{config: c, addresses: c.Addresses, record: record, streams: make([]streamSlot, len(c.Addresses)),
		http: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 64, TLSClientConfig: c.TLS.Clone()}}}
}

// timeoutPerMiB is added to callTimeout for the module of an upgrade.
const timeoutPerMiB = 3 * time.Second

// client returns a client that finds the leader and retries. timeout bounds one attempt. The caller must close it.
func (c *caller) client(timeout time.Duration) (*node.Client, error) {
	config := c.config
	config.Timeout = timeout
	return node.NewClient(config)
}

func (c *caller) close() {
	for i := range c.streams {
		c.streams[i].close()
	}
	c.http.CloseIdleConnections()
	if c.library != nil {
		c.library.Close()
	}
}

// request is one message for one replica.
type request struct {
	class             history.Class
	node              int
	canister, method  string
	arg               []byte   // the argument or, for an install or upgrade, the module
	initial           []byte   // the argument of an install or upgrade
	variables         []string // environment variables of an install, as NAME=VALUE
	caller            []byte   // nil is the anonymous principal
	session, sequence uint64
	change            fsm.Kind // the lifecycle change to make; 0 for a method call
	streamed          bool     // send it on a stream if fitsStream allows
	upgrade           canister.UpgradeOptions
	signed            *sender.Request // if not nil, it is sent to the Internet Computer's interface (signed.go)
	// library, if not nil, sends the request.
	library *libraryClient
	// reply is the canister's reply, if any.
	reply []byte
}

// title returns a short name for the request.
func (q *request) title() string {
	m := workload.Message{Canister: q.canister, Method: q.method, Change: q.change}
	return m.Title()
}

// argument returns the argument that the canister's code gets.
func (q *request) argument() []byte {
	switch q.change {
	case fsm.KindInstall, fsm.KindUpgrade, fsm.KindReinstall:
		return q.initial
	}
	return q.arg
}

func (q *request) path() string {
	base := "/v1/canisters/" + url.PathEscape(q.canister)
	switch q.change {
	case fsm.KindOpenSession:
		return "/v1/sessions"
	case fsm.KindInstall, fsm.KindUpgrade, fsm.KindReinstall:
		values := url.Values{"mode": {q.change.String()}, "arg": {string(q.initial)}, "env": q.variables}
		if q.change == fsm.KindUpgrade { // see sender.Unchecked
			for _, risk := range preflight.Risks() {
				values.Add("accept", string(risk))
			}
		}
		if q.upgrade.SkipPreUpgrade {
			values.Set("skip_pre_upgrade", "true")
		}
		if q.upgrade.Memory != canister.MemoryByModules {
			values.Set("wasm_memory", q.upgrade.Memory.String())
		}
		return base + "?" + values.Encode()
	case fsm.KindLimits:
		if q.canister == "" {
			return "/v1/limits"
		}
		return base + "/limits"
	case fsm.KindStop, fsm.KindStart:
		return base + "/" + q.change.String()
	case fsm.KindDelete:
		return base
	}
	kind, more := "update", ""
	switch q.class {
	case history.Query:
		kind = "query"
	case history.StaleQuery:
		kind, more = "query", "?consistency=stale"
	}
	return base + "/" + kind + "/" + url.PathEscape(q.method) + more
}

// send sends a request. It returns the Returned event, without its call number, and the result's status, or 0 if there
// is no result.
func (c *caller) send(ctx context.Context, q *request) (history.Event, fsm.Status) {
	timeout := callTimeout
	if q.change == fsm.KindUpgrade { // on a busy machine, a Go package's megabytes take seconds
		timeout += time.Duration(len(q.arg)>>20) * timeoutPerMiB
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if q.signed != nil {
		return c.sendSigned(ctx, q)
	}
	if q.library != nil {
		return q.library.send(ctx, q)
	}
	if q.streamed && q.fitsStream() {
		return c.sendOnStream(ctx, q)
	}
	method := http.MethodPost
	if q.change == fsm.KindDelete {
		method = http.MethodDelete
	}
	r, err := c.newRequest(ctx, method, target{q.node, q.path()}, bytes.NewReader(q.arg))
	if err != nil {
		return history.Event{Kind: history.Returned, Outcome: history.Refused, Text: err.Error()}, 0
	}
	if q.session != 0 {
		r.Header.Set("Lockstep-Session", strconv.FormatUint(q.session, 10))
		r.Header.Set("Lockstep-Sequence", strconv.FormatUint(q.sequence, 10))
	}
	if q.caller != nil {
		r.Header.Set("Lockstep-Caller", canister.PrincipalText(q.caller))
	}
	return c.roundTrip(q, r)
}

const maxResponseBytes = 16 << 20

func (c *caller) roundTrip(q *request, r *http.Request) (history.Event, fsm.Status) {
	e := history.Event{Kind: history.Returned, Outcome: history.Unknown}
	response, err := c.http.Do(r)
	if err != nil {
		if errors.Is(err, syscall.ECONNREFUSED) {
			e.Outcome = history.Refused
		}
		if u, ok := errors.AsType[*url.Error](err); ok {
			err = u.Err
		}
		e.Text = err.Error()
		return e, 0
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxResponseBytes))
	if err != nil {
		e.Text = err.Error()
		return e, 0
	}
	if response.StatusCode != http.StatusOK {
		var reported struct {
			Error   string       `json:"error"`
			Outcome node.Outcome `json:"outcome"`
		}
		if json.Unmarshal(body, &reported) == nil && reported.Outcome == node.OutcomeRefused {
			e.Outcome = history.Refused
		}
		e.Text = reported.Error
		return e, 0
	}
	var result node.Response
	if err := json.Unmarshal(body, &result); err != nil {
		e.Text = "the answer is not readable: " + err.Error()
		return e, 0
	}
	return q.setResponse(&result)
}

// setResponse stores the canister's reply in q, and converts the response to the event and status that send returns.
func (q *request) setResponse(result *node.Response) (history.Event, fsm.Status) {
	q.reply = result.Reply
	e := sender.ReturnedEvent(q.class, result)
	e.Session = result.Session
	return e, result.Status
}

// openSession opens a session at one replica, and returns it with the round that opened it. It returns zeros on
// failure.
func (c *caller) openSession(ctx context.Context, at int) (session, round uint64) {
	e, _ := c.send(ctx, &request{class: history.Update, node: at, change: fsm.KindOpenSession})
	return e.Session, e.Round
}
