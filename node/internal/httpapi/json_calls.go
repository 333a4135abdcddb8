package httpapi

import (
	"context"
	"net/http"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// invalidCall is a method that no Go program can have.
//
// An invalid call in a session may be the retry of one that ran before an upgrade removed its method or changed its
// parameters. Refusing it would tell the client that it did not run. So the leader proposes a call of this method in
// its place. The session then either returns the stored result, or uses up the sequence number, so that a copy that is
// still under way cannot run later.
const invalidCall = "(invalid-json-call)"

// updateJSON handles POST /v2/json/{canister}/update/{method}.
func (s *Server) updateJSON(w http.ResponseWriter, r *http.Request) {
	r.Header.Del(wire.HeaderCaller) // a Go program does not see its caller
	msg, in := s.accept(w, r, fsm.KindUpdate, "update")
	if in == nil {
		return
	}
	defer in.release()

	answer, err := s.runUpdate(r.Context(), in.replica, msg, optionsOf(r.URL.Query()))
	in.answerJSON(answer, err)
}

// submitCall submits call in place of msg's method and argument. If invalid is not nil, it is why there is no call.
func submitCall(ctx context.Context, rep Replica, msg fsm.Message, call goCall, invalid error) (wire.Answer, error) {
	switch {
	case invalid == nil:
		msg.Method, msg.Arg = call.method, call.arg
	case msg.Session == 0:
		return wire.Answer{}, invalid
	default:
		msg.Method, msg.Arg = invalidCall, nil
	}

	if err := admit(ctx, rep, &msg); err != nil {
		return wire.Answer{}, err
	}
	return rep.Submit(ctx, msg)
}

// queryJSON handles GET or POST /v2/json/{canister}/query/{method}.
func (s *Server) queryJSON(w http.ResponseWriter, r *http.Request) {
	r.Header.Del(wire.HeaderCaller)
	s.acceptQuery(w, r, func(rep Replica, q fsm.Query, consistency string) {
		answer, err := s.runQuery(r.Context(), rep, q, optionsOf(r.URL.Query()), consistency)
		s.endJSON(w, queryName, answer, err)
	})
}

// readCall runs call in place of q's method and argument.
func (s *Server) readCall(
	ctx context.Context, rep Replica, q fsm.Query, call goCall, consistency string,
) (wire.Answer, error) {
	if !isQuery(call.program.Methods[call.method]) {
		return wire.Answer{}, wire.BadRequest("%s is an update: use /update/ in the path", q.Method)
	}

	q.Method, q.Arg = call.method, call.arg
	a, err := s.read(ctx, rep, q, consistency)
	if err != nil {
		return a, wire.Refused(err)
	}
	s.cfg.Metrics.Calls.CountQuery(&q, &a.Result)
	return a, nil
}

// openSessionJSON handles POST /v2/json/sessions.
func (s *Server) openSessionJSON(w http.ResponseWriter, r *http.Request) {
	r.Header.Del(wire.HeaderCaller)
	msg, in := s.accept(w, r, fsm.KindOpenSession, "session")
	if in == nil {
		return
	}
	defer in.release()

	a, session, err := submitOpenSession(r.Context(), in.replica, msg)
	markIdentity(w, in.replica)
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
	answer.write(w)
}
