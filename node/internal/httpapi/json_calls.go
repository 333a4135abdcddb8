package httpapi

import (
	"context"
	"fmt"
	"net/http"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// invalidCall is a method that no Go program can have.
//
// A call in a session that cannot be converted may be the retry of one that ran before an upgrade removed its method or
// changed its parameters. Refusing it would tell the client that it did not run. So the leader proposes a call of this
// method in its place. The session then either returns the stored result, or uses up the sequence number, so that a
// copy that is still under way cannot run later.
const invalidCall = "(invalid-json-call)"

// updateJSON handles POST /v1/json/{canister}/update/{method}.
func (s *Server) updateJSON(w http.ResponseWriter, r *http.Request) {
	r.Header.Del(wire.HeaderCaller) // a Go program does not see its caller
	msg, in := s.accept(w, r, fsm.KindUpdate, "update")
	if in == nil {
		return
	}
	defer in.release()

	answer, err := s.submitJSON(r.Context(), in.replica, msg)
	in.answerJSON(answer, err)
}

// submitJSON converts a message whose argument is JSON, submits it, and converts its result.
func (s *Server) submitJSON(ctx context.Context, rep Replica, msg fsm.Message) (jsonAnswer, error) {
	// A new leader may not have applied an acknowledged upgrade yet.
	if err := rep.WaitLinearizable(ctx); err != nil {
		return jsonAnswer{}, wire.Refused(err)
	}

	request := fsm.Query{Canister: msg.Canister, Method: msg.Method, Arg: msg.Arg}
	call, invalid, err := s.convert(ctx, rep.Machine(), request)
	switch {
	case err != nil:
		return jsonAnswer{}, err
	case invalid == nil:
		msg.Method, msg.Arg = call.method, call.arg
	case msg.Session == 0:
		return jsonAnswer{}, invalid
	default:
		msg.Method, msg.Arg = invalidCall, nil
	}

	if err := admit(ctx, rep, &msg); err != nil {
		return jsonAnswer{}, err
	}
	a, err := rep.Submit(ctx, msg)
	if err != nil {
		return jsonAnswer{}, err
	}

	// An upgrade may have come between the conversion and the call.
	current, _ := s.programs.lookup(rep.Machine(), msg.Canister)
	result := goResult{Answer: a, canister: msg.Canister, call: call, invalid: invalid, current: current}
	return result.json(), nil
}

// queryJSON handles GET or POST /v1/json/{canister}/query/{method}.
func (s *Server) queryJSON(w http.ResponseWriter, r *http.Request) {
	r.Header.Del(wire.HeaderCaller)
	s.acceptQuery(w, r, func(rep Replica, q fsm.Query, consistency string) {
		answer, err := s.readJSON(r.Context(), rep, q, consistency)
		s.endJSON(w, queryName, answer, err)
	})
}

// readJSON converts a query whose argument is JSON, runs it, and converts its result.
func (s *Server) readJSON(ctx context.Context, rep Replica, q fsm.Query, consistency string) (jsonAnswer, error) {
	call, invalid, err := s.convert(ctx, rep.Machine(), q)
	switch {
	case err != nil:
		return jsonAnswer{}, err
	case invalid != nil:
		return jsonAnswer{}, invalid
	case !isQuery(call.program.Methods[call.method]):
		return jsonAnswer{}, wire.BadRequest("%s is an update: use /update/ in the path", q.Method)
	}

	q.Method, q.Arg = call.method, call.arg
	a, err := s.read(ctx, rep, q, consistency)
	if err != nil {
		return jsonAnswer{}, wire.Refused(err)
	}

	current, _ := s.programs.lookup(rep.Machine(), q.Canister)
	result := goResult{Answer: a, canister: q.Canister, call: call, current: current}
	return result.json(), nil
}

// convert converts the call that q describes in JSON. invalid is the reason if the call does not fit the program, and
// err is set if the server had no time for it. Conversions share the limit on concurrent queries, since they take CPU
// time and a multiple of the body's memory.
func (s *Server) convert(ctx context.Context, m Machine, q fsm.Query) (call goCall, invalid, err error) {
	if err := ctxwait.Acquire(ctx, s.queries); err != nil {
		return goCall{}, nil, wire.Refused(fmt.Errorf("wait for other calls: %w", err))
	}
	defer func() { <-s.queries }()

	p, invalid := s.programs.lookup(m, q.Canister)
	if invalid == nil {
		call, invalid = p.newCall(q.Method, q.Arg, m.Limits().ArgBytes)
	}
	return call, invalid, nil
}

// openSessionJSON handles POST /v1/json/sessions.
func (s *Server) openSessionJSON(w http.ResponseWriter, r *http.Request) {
	r.Header.Del(wire.HeaderCaller)
	msg, in := s.accept(w, r, fsm.KindOpenSession, "session")
	if in == nil {
		return
	}
	defer in.release()

	a, session, err := submitOpenSession(r.Context(), in.replica, msg)
	answer := newJSONAnswer(a)
	if answer.Session = session; session == 0 {
		answer.fail(http.StatusConflict, outcomeRefused, a.Text)
	}
	in.answerJSON(answer, err)
}

// answerJSON is answer for a call in JSON.
func (in *accepted) answerJSON(answer jsonAnswer, err error) {
	in.server.cfg.Metrics.Tracer.Answered(in.id, fsm.RoundNumber(answer.Round), err)
	in.server.endJSON(in.client, in.name, answer, err)
}

// endJSON is end for a call in JSON.
func (s *Server) endJSON(w http.ResponseWriter, name string, answer jsonAnswer, err error) {
	if s.count(name, err); err != nil {
		s.failCall(w, err)
		return
	}
	markCalled(w, answer.mark)
	writeJSON(w, answer.code, answer)
}
