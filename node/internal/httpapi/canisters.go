package httpapi

import (
	"net/http"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// install handles POST /v1/canisters/{canister}, with ?mode=upgrade, guarded-upgrade or reinstall for an existing
// canister.
func (s *Server) install(w http.ResponseWriter, r *http.Request) {
	modes := map[string]fsm.Kind{
		"":          fsm.KindInstall,
		"install":   fsm.KindInstall,
		"upgrade":   fsm.KindUpgrade,
		"reinstall": fsm.KindReinstall,

		wire.ModeGuardedUpgrade: fsm.KindUpgrade,
	}
	mode := r.URL.Query().Get("mode")
	kind, known := modes[mode]
	if !known {
		s.end(w, "install", nil, wire.BadRequest("mode is %q, must be install, upgrade, %s or reinstall", mode,
			wire.ModeGuardedUpgrade))
		return
	}
	s.change(w, r, kind, kind.String())
}

// stopCanister handles POST /v1/canisters/{canister}/stop. It is answered when the canister has stopped.
func (s *Server) stopCanister(w http.ResponseWriter, r *http.Request) {
	s.change(w, r, fsm.KindStop, "stop")
}

// startCanister handles POST /v1/canisters/{canister}/start.
func (s *Server) startCanister(w http.ResponseWriter, r *http.Request) {
	s.change(w, r, fsm.KindStart, "start")
}

// deleteCanister handles DELETE /v1/canisters/{canister}.
func (s *Server) deleteCanister(w http.ResponseWriter, r *http.Request) {
	s.change(w, r, fsm.KindDelete, "delete")
}

// setLimits handles POST /v1/limits and /v1/canisters/{canister}/limits: the body is NAME=NUMBER, separated by spaces.
func (s *Server) setLimits(w http.ResponseWriter, r *http.Request) {
	s.change(w, r, fsm.KindLimits, "limits")
}

// manage handles POST /v1/canisters/aaaaa-aa/update/{method}, an update call to the management canister.
func (s *Server) manage(w http.ResponseWriter, r *http.Request) {
	r.SetPathValue("canister", fsm.ManagementCanister)
	s.change(w, r, fsm.KindUpdate, "update")
}

// change handles a message that changes a canister or the limits. It is like update, but first compiles the code,
// and checks an upgrade.
func (s *Server) change(w http.ResponseWriter, r *http.Request, kind fsm.Kind, name string) {
	msg, in := s.accept(w, r, kind, name)
	if in == nil {
		return
	}
	defer in.release()
	ctx := r.Context()
	var a wire.Answer
	err := admit(ctx, in.replica, &msg)
	if err == nil {
		err = s.precompile(ctx, in.replica, &msg)
	}
	var warnings []string
	if err == nil && kind == fsm.KindUpgrade {
		warnings, err = s.checkUpgrade(r, in.replica, &msg)
	}
	if err == nil {
		a, err = in.replica.Submit(ctx, msg)
	}
	response := newResponse(s.cfg.ID, a)
	if err == nil && kind != fsm.KindUpdate {
		s.cfg.Logger.Info("changed by a client", "what", kind, "canister", msg.Canister, "round", uint64(a.Round),
			"status", a.Status)
	}
	if err == nil && hasModule(kind) && (a.Status == fsm.StatusReplied || a.Status == fsm.StatusNoReply) {
		response.Warning = warning(in.replica.Machine(), msg.Canister)
		response.Warnings = warnings
	}
	in.answer(response, err)
}

// warning returns a warning for the client if the named canister's module exports no methods, and "" otherwise.
func warning(m Machine, name string) string {
	for _, c := range m.Status().Canisters {
		if c.Name == name && c.Methods == 0 {
			return fsm.NoMethods
		}
	}
	return ""
}
