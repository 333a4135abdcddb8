package node

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net/http"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
)

// errBad marks a request that is wrong in itself: sending it again is of no use.
var errBad = errors.New("bad request")

// update is POST /v1/canisters/{canister}/update/{method}.
func (s *server) update(w http.ResponseWriter, r *http.Request) {
	s.write(w, r, fsm.KindUpdate, "update")
}

// install is POST /v1/canisters/{canister}, with ?mode=upgrade or reinstall for a canister that is there.
func (s *server) install(w http.ResponseWriter, r *http.Request) {
	modes := map[string]fsm.Kind{"": fsm.KindInstall, "install": fsm.KindInstall, "upgrade": fsm.KindUpgrade, "reinstall": fsm.KindReinstall}
	mode := r.URL.Query().Get("mode")
	kind, known := modes[mode]
	if !known {
		s.end(w, "install", nil, bad("mode is %q, must be install, upgrade or reinstall", mode))
		return
	}
	s.write(w, r, kind, kind.String())
}

// stopCanister is POST /v1/canisters/{canister}/stop. It is answered when the canister has stopped.
func (s *server) stopCanister(w http.ResponseWriter, r *http.Request) {
	s.write(w, r, fsm.KindStop, "stop")
}

// startCanister is POST /v1/canisters/{canister}/start.
func (s *server) startCanister(w http.ResponseWriter, r *http.Request) {
	s.write(w, r, fsm.KindStart, "start")
}

// deleteCanister is DELETE /v1/canisters/{canister}.
func (s *server) deleteCanister(w http.ResponseWriter, r *http.Request) {
	s.write(w, r, fsm.KindDelete, "delete")
}

// setLimits is POST /v1/limits and /v1/canisters/{canister}/limits: the body is NAME=NUMBER, separated by spaces.
func (s *server) setLimits(w http.ResponseWriter, r *http.Request) {
	s.write(w, r, fsm.KindLimits, "limits")
}

// limits is GET /v1/limits: the replicated configuration, as of everything that was acknowledged before.
func (s *server) limits(w http.ResponseWriter, r *http.Request) {
	s.readLinearizable(w, r, "limits", func(m Machine) any { return m.Limits().Named() })
}

// hasModule reports whether a message of a kind brings a module.
func hasModule(kind fsm.Kind) bool {
	return kind == fsm.KindInstall || kind == fsm.KindUpgrade || kind == fsm.KindReinstall
}

// warning says what is odd about a canister's new module.
func warning(m Machine, name string) string {
	for _, c := range m.Status().Canisters {
		if c.Name == name && c.Methods == 0 {
			return fsm.NoMethods
		}
	}
	return ""
}

// openSession is POST /v1/sessions.
func (s *server) openSession(w http.ResponseWriter, r *http.Request) {
	s.write(w, r, fsm.KindOpenSession, "session")
}

// write takes a request that goes into a round.
func (s *server) write(w http.ResponseWriter, r *http.Request, kind fsm.Kind, name string) {
	ctx := r.Context()
	rep, err := s.node.serving()
	if err != nil {
		s.end(w, name, nil, refused(err))
		return
	}
	limit := rep.machine.Limits().ArgBytes
	if hasModule(kind) {
		limit = rep.machine.Limits().ModuleBytes
	}
	body, release, err := s.body(w, r, limit)
	if err != nil {
		s.end(w, name, nil, err)
		return
	}
	defer release()
	msg, err := parseMessage(r, kind, body)
	if err != nil {
		s.end(w, name, nil, err)
		return
	}
	traces := s.node.metrics.traces
	traces.received(&msg, cmp.Or(r.Header.Get(headerForwarded), r.RemoteAddr))
	if rep.raft.State() != raft.Leader {
		s.pass(w, r, name, body)
		return
	}
	var a Answer
	if err = s.prepare(ctx, rep, &msg, body); err == nil {
		a, err = rep.batcher.submit(ctx, msg)
	}
	traces.answered(messageID{msg.Session, msg.Sequence}, a.Round, err)
	if err != nil {
		s.end(w, name, nil, err)
		return
	}
	if kind != fsm.KindUpdate && kind != fsm.KindOpenSession {
		s.node.logger.Info("changed by a client", "what", kind, "canister", msg.Canister, "round", uint64(a.Round), "status", a.Status)
	}
	response := newResponse(s.node.cfg.ID, a)
	if kind == fsm.KindOpenSession && len(a.Reply) == 8 {
		response.Session = binary.BigEndian.Uint64(a.Reply)
	}
	if hasModule(kind) && (a.Status == fsm.StatusReplied || a.Status == fsm.StatusNoReply) {
		response.Warning = warning(rep.machine, msg.Canister)
	}
	s.end(w, name, response, nil)
}

// queryName is what queries are counted as.
const queryName = "query"

// query is GET or POST /v1/canisters/{canister}/query/{method}.
func (s *server) query(w http.ResponseWriter, r *http.Request) {
	const name = queryName
	ctx := r.Context()
	rep, err := s.node.serving()
	if err != nil {
		s.end(w, name, nil, refused(err))
		return
	}
	body, release, err := s.body(w, r, rep.machine.Limits().ArgBytes)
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
		if rep.raft.State() != raft.Leader {
			s.pass(w, r, name, body)
			return
		}
		err = rep.waitLinearizable(ctx)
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
	s.end(w, name, newResponse(s.node.cfg.ID, a), nil)
}

// canisterInterface is GET /v1/canisters/{canister}/interface.
func (s *server) canisterInterface(w http.ResponseWriter, r *http.Request) {
	s.readLinearizable(w, r, "interface", func(m Machine) any {
		name, _ := canisterName(m, r.PathValue("canister"))
		did, _ := m.Interface(name)
		return interfaceAnswer{Candid: did}
	})
}

// readLinearizable answers with what the leader's state machine says once it has applied everything that was acknowledged before.
func (s *server) readLinearizable(w http.ResponseWriter, r *http.Request, name string, answer func(Machine) any) {
	ctx := r.Context()
	rep, err := s.node.serving()
	if err != nil {
		s.failCall(w, refused(err))
		return
	}
	if rep.raft.State() != raft.Leader {
		s.pass(w, r, name, nil)
		return
	}
	if err := rep.waitLinearizable(ctx); err != nil {
		s.failCall(w, err)
		return
	}
	writeJSON(w, http.StatusOK, answer(rep.machine))
}

// read runs one query, when fewer than the most that may run do.
func (s *server) read(ctx context.Context, rep *replica, q fsm.Query) (Answer, error) {
	select {
	case s.queries <- struct{}{}:
		defer func() { <-s.queries }()
	case <-ctx.Done():
		return Answer{}, fmt.Errorf("wait for other queries: %w", ctx.Err())
	}
	q.Canister, _ = canisterName(rep.machine, q.Canister)
	return rep.read(q)
}
