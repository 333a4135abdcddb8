package httpapi

import (
	"context"
	"fmt"
	"net/http"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// queryName is the metric label of queries.
const queryName = "query"

// query handles GET or POST /v1/canisters/{canister}/query/{method}.
func (s *Server) query(w http.ResponseWriter, r *http.Request) {
	s.acceptQuery(w, r, func(rep Replica, q fsm.Query, consistency string) {
		a, err := s.read(r.Context(), rep, q, consistency)
		if err != nil {
			s.end(w, queryName, nil, wire.Refused(err))
			return
		}
		s.cfg.Metrics.Calls.CountQuery(&q, &a.Result)
		markCalled(w, a.Mark(q.Canister))
		s.end(w, queryName, newResponse(s.cfg.ID, a), nil)
	})
}

// acceptQuery reads a query, and calls answer once the local state has the requested consistency. If it does not call
// answer, it has responded with an error or by forwarding the request.
func (s *Server) acceptQuery(
	w http.ResponseWriter, r *http.Request, answer func(rep Replica, q fsm.Query, consistency string),
) {
	const name = queryName
	ctx := r.Context()
	rep, err := s.backend.Serving()
	if err != nil {
		s.end(w, name, nil, wire.Refused(err))
		return
	}
	body, release, err := s.body(w, r, s.messageLimit(r, rep, fsm.KindUpdate, 0))
	if err != nil {
		s.end(w, name, nil, err)
		return
	}
	defer release()
	caller, err := headerPrincipal(r)
	if err != nil {
		s.end(w, name, nil, err)
		return
	}
	q := fsm.Query{Canister: r.PathValue("canister"), Method: r.PathValue("method"), Arg: body, Caller: caller,
		FromPage: fromPage(r)}
	if len(body) == 0 {
		q.Arg = argument(r)
	}
	consistency := r.URL.Query().Get("consistency")
	switch consistency {
	case "", wire.ConsistencyLinearizable:
		if !rep.IsLeader() {
			s.forwardRequest(w, r, name, body)
			return
		}
		err = rep.WaitLinearizable(ctx)
	case wire.ConsistencyStale:
	default:
		err = wire.BadRequest("consistency is %q, must be %s or %s",
			consistency, wire.ConsistencyLinearizable, wire.ConsistencyStale)
	}
	if err != nil {
		s.end(w, name, nil, err)
		return
	}
	answer(rep, q, consistency)
}

// limits handles GET /v1/limits as a linearizable read.
func (s *Server) limits(w http.ResponseWriter, r *http.Request) {
	s.readLinearizable(w, r, "limits", func(m Machine) any { return m.Limits().Named() })
}

// canisterInterface handles GET /v1/canisters/{canister}/interface. Like a query, it takes ?consistency=stale.
func (s *Server) canisterInterface(w http.ResponseWriter, r *http.Request) {
	answer := func(m Machine) any {
		name, _ := canisterName(m, r.PathValue("canister"))
		did, _ := m.Interface(name)
		return wire.InterfaceAnswer{Candid: did}
	}

	rep, err := s.backend.Serving()
	if err == nil && r.URL.Query().Get("consistency") == wire.ConsistencyStale {
		writeJSON(w, http.StatusOK, answer(rep.Machine()))
		return
	}
	s.readLinearizable(w, r, "interface", answer)
}

// readLinearizable serves a linearizable read. A follower forwards the request. The leader waits until all acknowledged
// messages are applied, then calls the given function and responds with its result as JSON.
func (s *Server) readLinearizable(w http.ResponseWriter, r *http.Request, name string, answer func(Machine) any) {
	ctx := r.Context()
	rep, err := s.backend.Serving()
	if err != nil {
		s.failCall(w, wire.Refused(err))
		return
	}
	if !rep.IsLeader() {
		s.forwardRequest(w, r, name, nil)
		return
	}
	if err := rep.WaitLinearizable(ctx); err != nil {
		s.failCall(w, err)
		return
	}
	writeJSON(w, http.StatusOK, answer(rep.Machine()))
}

// read runs a query on the local replica. It first waits until the server is below its limit on concurrent queries.
func (s *Server) read(ctx context.Context, rep Replica, q fsm.Query, consistency string) (wire.Answer, error) {
	if err := ctxwait.Acquire(ctx, s.queries); err != nil {
		return wire.Answer{}, fmt.Errorf("wait for other queries: %w", err)
	}
	defer func() { <-s.queries }()
	q.Canister, _ = canisterName(rep.Machine(), q.Canister)
	if consistency == wire.ConsistencyStale {
		return rep.Query(q)
	}
	return rep.QueryLinearized(ctx, q)
}
