package httpapi

import (
	"cmp"
	"context"
	"encoding/binary"
	"net/http"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/internal/telemetry"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// update handles POST /v1/canisters/{canister}/update/{method}. It parses the message, lets the canister inspect it,
// submits it for a round and responds with the result.
func (s *Server) update(w http.ResponseWriter, r *http.Request) {
	msg, in := s.accept(w, r, fsm.KindUpdate, "update")
	if in == nil {
		return
	}
	defer in.release()
	ctx := r.Context()
	var a wire.Answer
	err := admit(ctx, in.replica, &msg)
	if err == nil {
		a, err = in.replica.Submit(ctx, msg)
	}
	markCalled(w, a.Mark(msg.Canister))
	in.answer(newResponse(s.cfg.ID, a), err)
}

// openSession handles POST /v1/sessions.
func (s *Server) openSession(w http.ResponseWriter, r *http.Request) {
	msg, in := s.accept(w, r, fsm.KindOpenSession, "session")
	if in == nil {
		return
	}
	defer in.release()
	a, session, err := submitOpenSession(r.Context(), in.replica, msg)
	markIdentity(w, in.replica)
	response := newResponse(s.cfg.ID, a)
	response.Session = session
	in.answer(response, err)
}

// submitOpenSession submits a message that opens a session, and returns the session's number, or 0 if there is none.
func submitOpenSession(ctx context.Context, rep Replica, msg fsm.Message) (a wire.Answer, session uint64, err error) {
	if err = rep.AwaitBootstrap(ctx); err == nil {
		a, err = rep.Submit(ctx, msg)
	}
	if len(a.Reply) == 8 {
		session = binary.BigEndian.Uint64(a.Reply)
	}
	return a, session, err
}

// accepted is a request that the leader has read and must answer.
type accepted struct {
	server  *Server
	replica Replica
	id      telemetry.MessageID
	client  http.ResponseWriter
	name    string // the label under which metrics count the request
	release func() // returns the size of the request's body to the server's budget (see Server.Hold)
}

// accept reads a request and parses its message. On the leader it returns the message and an *accepted, through which
// the caller must respond. That pointer is nil if accept has already responded, with an error or by forwarding the
// request.
func (s *Server) accept(
	w http.ResponseWriter, r *http.Request, kind fsm.Kind, name string,
) (msg fsm.Message, in *accepted) {
	rep, err := s.backend.Serving()
	if err != nil {
		s.end(w, name, nil, wire.Refused(err))
		return msg, nil
	}
	body, release, err := s.body(w, r, s.messageLimit(r, rep, kind, 0))
	if err != nil {
		s.end(w, name, nil, err)
		return msg, nil
	}
	if msg, err = parseMessage(r, kind, body); err != nil {
		release()
		s.end(w, name, nil, err)
		return msg, nil
	}
	s.cfg.Metrics.Tracer.Received(&msg, cmp.Or(r.Header.Get(wire.HeaderForwarded), r.RemoteAddr))
	if !rep.IsLeader() {
		defer release()
		s.forwardRequest(w, r, name, body)
		return msg, nil
	}
	if err := checkIdentity(r.Context(), rep, r.Header.Get(wire.HeaderIdentity)); err != nil {
		release()
		s.end(w, name, nil, err)
		return msg, nil
	}
	return msg, &accepted{
		server: s, replica: rep, id: telemetry.MessageID{Session: msg.Session, Sequence: msg.Sequence}, client: w,
		name: name, release: release,
	}
}

// answer sends the client err, or response if err is nil, and records that in the metrics and the trace.
func (in *accepted) answer(response *wire.Response, err error) {
	in.server.cfg.Metrics.Tracer.Answered(in.id, fsm.RoundNumber(response.Round), err)
	in.server.end(in.client, in.name, response, err)
}
