package httpapi

import (
	"context"
	"errors"
	"fmt"
	"mime"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/ic/envelope"
	"github.com/lockstep-raft/lockstep/node/internal/icapi"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// Package icapi answers requests to the Internet Computer's HTTP interface, but only on the leader. This file gets them
// there. The icp tool does not retry a request, so the node retries it while leaders change. That is safe, because the
// state machine runs each request ID only once.

const (
	cborType = "application/cbor"
	// icRetryInterval is the pause between two attempts to reach a leader.
	icRetryInterval = 25 * time.Millisecond
	// managementTimeout is the minimum default timeout of a call to the management canister, which may have to compile
	// a module.
	managementTimeout = 3 * time.Minute
)

// serveIC answers a request to the Internet Computer's HTTP interface, after its token and origin have been checked.
func (s *Server) serveIC(w http.ResponseWriter, r *http.Request, route icapi.Route, fromPage bool) {
	if route.Type == "" {
		rep, err := s.backend.Serving()
		writeCBOR(w, icapi.Status(err == nil && rep.Leader() != ""))
		return
	}
	untimed := r.Context()
	s.timed(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		call, release, err := s.readIC(w, r, route, fromPage)
		var body []byte
		if err == nil {
			defer release()
			ctx := r.Context()
			if call.Manages() && r.Header.Get(wire.HeaderTimeout) == "" && s.cfg.RequestTimeout < managementTimeout {
				var cancel context.CancelFunc
				ctx, cancel = context.WithTimeout(untimed, managementTimeout)
				defer cancel()
				_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(managementTimeout + wire.HeadTimeout))
			}
			body, err = s.answerIC(ctx, call)
			markCalled(w, call.Mark)
		}
		if s.count("ic_"+string(route.Type), err); err != nil {
			failIC(w, err)
		} else if body == nil {
			w.WriteHeader(http.StatusAccepted)
		} else {
			writeCBOR(w, body)
		}
	})).ServeHTTP(w, r)
}

// icCall is a request to the Internet Computer's HTTP interface, with what is needed to forward it to the leader.
type icCall struct {
	*icapi.Request
	http     *http.Request
	body     []byte
	fromPage bool
}

// readIC reads and decodes the body of a request to the Internet Computer's HTTP interface. Unless there is an error,
// the caller must call release, which returns the body's bytes to the budget for request bodies.
func (s *Server) readIC(
	w http.ResponseWriter, r *http.Request, route icapi.Route, fromPage bool,
) (call *icCall, release func(), err error) {
	// Requiring this content type also forces a browser to send a CORS preflight request, so a page of another origin
	// cannot use the credentials that the browser has stored for this one.
	if given, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type")); given != cborType {
		return nil, nil, &wire.StatusError{Code: http.StatusUnsupportedMediaType,
			Err: errors.New("the header Content-Type must be " + cborType)}
	}
	rep, err := s.backend.Serving()
	if err != nil {
		return nil, nil, wire.Refused(err)
	}
	limit := fixedLimit(envelope.MaxOverheadBytes)
	if route.Type != envelope.ReadState {
		limit = s.messageLimit(r, rep, fsm.KindUpdate, envelope.MaxOverheadBytes)
	}
	call = &icCall{http: r, fromPage: fromPage}
	if call.body, release, err = s.body(w, r, limit); err != nil {
		return nil, nil, err
	}
	if call.Request, err = route.Parse(call.body, fromPage); err != nil {
		release()
	}
	return call, release, err
}

// answerIC has the leader answer a request, locally or by forwarding, and retries until it is answered or ctx is done.
// It does not retry if the leader is busy, or if another node forwarded the request. A nil body without an error means
// that the call is under way, and the client must poll for its result.
func (s *Server) answerIC(ctx context.Context, call *icCall) ([]byte, error) {
	mayRun := false
	for {
		rep, err := s.backend.Serving()
		if err != nil {
			return nil, withOutcome(err, mayRun)
		}
		var body []byte
		if rep.IsLeader() {
			body, err = s.ic.Answer(ctx, icLeader{rep, s}, call.Request)
		} else {
			body, err = s.forwardIC(ctx, call)
		}
		if _, final := errors.AsType[*wire.StatusError](err); err == nil || final {
			return body, err
		}
		underWay := call.Content.Type == envelope.Call && wire.OutcomeOf(err) == wire.OutcomeUnknown
		if underWay && errors.Is(ctx.Err(), context.DeadlineExceeded) {
			return nil, nil
		}
		mayRun = mayRun || underWay
		if errors.Is(err, wire.ErrBusy) || call.http.Header.Get(wire.HeaderForwarded) != "" {
			return nil, withOutcome(err, mayRun)
		}
		select {
		case <-time.After(icRetryInterval):
		case <-ctx.Done():
			return nil, withOutcome(err, mayRun)
		}
	}
}

// withOutcome marks err as an unknown outcome if mayRun is set, because an earlier attempt may have taken effect.
// Otherwise it marks err as a refusal.
func withOutcome(err error, mayRun bool) error {
	if mayRun {
		return &wire.OutcomeError{Outcome: wire.OutcomeUnknown, Err: err}
	}
	return &wire.OutcomeError{Outcome: wire.OutcomeRefused, Err: err}
}

// forwardIC sends a request to the leader once.
func (s *Server) forwardIC(ctx context.Context, call *icCall) ([]byte, error) {
	peer, err := s.leaderFor(call.http.WithContext(ctx))
	if err != nil {
		return nil, wire.Refused(err)
	}
	ctx, done := s.whileLeading(ctx, peer)
	defer done()
	request, err := requestTo(ctx, peer, http.MethodPost, pathOf(call.http), call.body)
	if err != nil {
		return nil, wire.Refused(err)
	}
	request.Header.Set("Content-Type", cborType)
	request.Header.Set(wire.HeaderForwarded, s.cfg.ID)
	if call.fromPage {
		request.Header.Set(headerPage, "1")
	}
	s.cfg.Metrics.Forwarded.Inc()
	response, answer, err := wire.ReadResponse(s.peerClient, request)
	if err != nil {
		return nil, fmt.Errorf("forward to the leader, node %s at %s: %w", peer.ID, peer.HTTP, err)
	}
	call.Mark = wire.CallMark(response.Header.Get(wire.HeaderCalled))
	code := response.StatusCode
	switch code {
	case http.StatusOK:
		return answer, nil
	case http.StatusAccepted:
		return nil, nil
	}
	err = errors.New(strings.TrimSuffix(strings.TrimSpace(string(answer)), resendAdvice))
	if code < http.StatusInternalServerError {
		return nil, &wire.StatusError{Code: code, Err: err}
	}
	return nil, withOutcome(err, code != http.StatusServiceUnavailable)
}

func writeCBOR(w http.ResponseWriter, body []byte) {
	w.Header().Set("Content-Type", cborType)
	w.Header().Set("Content-Length", strconv.Itoa(len(body)))
	_, _ = w.Write(body) // the client may have disconnected
}

const resendAdvice = "; the call may have run or may still run: send the same request again to find out"

// failIC writes the error response to a request to the Internet Computer's HTTP interface. The body is plain text,
// which client libraries (agents) show to the user.
func failIC(w http.ResponseWriter, err error) {
	code, _ := explain(err)
	text := err.Error()
	switch code {
	case http.StatusGatewayTimeout:
		text += resendAdvice
	case http.StatusServiceUnavailable, http.StatusTooManyRequests:
		w.Header().Set("Retry-After", "1")
	}
	http.Error(w, text, code)
}

// icLeader implements icapi.Leader.
type icLeader struct {
	Replica
	server *Server
}

func (l icLeader) View(ctx context.Context, round fsm.RoundNumber) (*fsm.StateView, error) {
	return l.Machine().View(ctx, round)
}

func (l icLeader) Inspect(msg *fsm.Message) (string, error) { return l.Machine().Inspect(msg) }

func (l icLeader) RunQuery(ctx context.Context, q fsm.Query) (wire.Answer, error) {
	return l.server.read(ctx, l.Replica, q, wire.ConsistencyStale) // icapi has brought the state up to date
}

func (l icLeader) Precompile(ctx context.Context, msg *fsm.Message) error {
	return l.server.precompile(ctx, l.Replica, msg)
}

func (l icLeader) Begin(ctx context.Context, msg fsm.Message) (wire.Answer, error) {
	ticket, err := l.Enqueue(msg)
	if err != nil {
		return wire.Answer{}, err
	}
	if ticket.EndsPending(ctx) {
		return wire.Answer{Status: fsm.StatusPending}, nil
	}
	return ticket.Wait(ctx)
}
