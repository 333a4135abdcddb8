package node

import (
	"context"
	"fmt"
	"net/http"

	"github.com/lockstep-raft/lockstep/fsm"
)

// queryName is what queries are counted as.
const queryName = "query"

// query is GET or POST /v1/canisters/{canister}/query/{method}.
func (s *server) query(w http.ResponseWriter, r *http.Request) {
	const name = queryName
	ctx := r.Context()
	rep, err := s.backend.Serving()
	if err != nil {
		s.end(w, name, nil, refused(err))
		return
	}
	body, release, err := s.body(w, r, rep.Machine().Limits().ArgBytes)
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
	q := fsm.Query{Canister: r.PathValue("canister"), Method: r.PathValue("method"), Arg: body, Caller: caller}
	if len(body) == 0 {
		q.Arg = argument(r)
	}
	switch consistency := r.URL.Query().Get("consistency"); consistency {
	case "", consistencyLinearizable:
		if !rep.IsLeader() {
			s.pass(w, r, name, body)
			return
		}
		err = rep.WaitLinearizable(ctx)
	case consistencyStale:
	default:
		err = bad("consistency is %q, must be %s or %s", consistency, consistencyLinearizable, consistencyStale)
	}
	if err != nil {
		s.end(w, name, nil, err)
		return
	}
	a, err := s.read(ctx, rep, q)
	if err != nil {
		s.end(w, name, nil, refused(err))
		return
	}
	s.end(w, name, newResponse(s.cfg.ID, a), nil)
}

// limits is GET /v1/limits: the replicated configuration, as of everything that was acknowledged before.
func (s *server) limits(w http.ResponseWriter, r *http.Request) {
	s.readLinearizable(w, r, "limits", func(m apiMachine) any { return m.Limits().Named() })
}

// canisterInterface is GET /v1/canisters/{canister}/interface.
func (s *server) canisterInterface(w http.ResponseWriter, r *http.Request) {
	s.readLinearizable(w, r, "interface", func(m apiMachine) any {
		name, _ := canisterName(m, r.PathValue("canister"))
		did, _ := m.Interface(name)
		return interfaceAnswer{Candid: did}
	})
}

// readLinearizable answers with what the leader's state machine says once it has applied everything that was acknowledged before.
func (s *server) readLinearizable(w http.ResponseWriter, r *http.Request, name string, answer func(apiMachine) any) {
	ctx := r.Context()
	rep, err := s.backend.Serving()
	if err != nil {
		s.failCall(w, refused(err))
		return
	}
	if !rep.IsLeader() {
		s.pass(w, r, name, nil)
		return
	}
	if err := rep.WaitLinearizable(ctx); err != nil {
		s.failCall(w, err)
		return
	}
	writeJSON(w, http.StatusOK, answer(rep.Machine()))
}

// read runs one query, when fewer than the most that may run do.
func (s *server) read(ctx context.Context, rep Replica, q fsm.Query) (Answer, error) {
	select {
	case s.queries <- struct{}{}:
		defer func() { <-s.queries }()
	case <-ctx.Done():
		return Answer{}, fmt.Errorf("wait for other queries: %w", ctx.Err())
	}
	q.Canister, _ = canisterName(rep.Machine(), q.Canister)
	return rep.Query(q)
}
