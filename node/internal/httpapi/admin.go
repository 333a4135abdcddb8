package httpapi

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/internal/telemetry"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// audit handles POST /v1/audit. It is never forwarded.
func (s *Server) audit(w http.ResponseWriter, r *http.Request) {
	report, err := s.backend.Audit(r.Context())
	switch mismatch, found := errors.AsType[*fsm.AuditError](err); {
	case found:
		s.fail(w, http.StatusConflict, wire.Refused(mismatch))
	case err != nil:
		s.fail(w, http.StatusServiceUnavailable, wire.Refused(err))
	default:
		writeJSON(w, http.StatusOK, report)
	}
}

// logs handles GET /v1/logs?from=NUMBER. With wait=TIME it waits up to that long (at most telemetry.MaxLogWait) if
// there is no line yet. With view=dashboard, it returns an eventReport.
func (s *Server) logs(w http.ResponseWriter, r *http.Request) {
	from, err := queryNumber(r, "from", numbers{absent: 1, low: 1, high: 1 << 63})
	var wait time.Duration
	if text := r.URL.Query().Get("wait"); text != "" {
		var fault error
		if wait, fault = time.ParseDuration(text); fault != nil || wait < 0 {
			err = errors.Join(err, wire.BadRequest("wait is %q, must be a time such as 5s", text))
		}
	}
	if err != nil {
		s.fail(w, http.StatusBadRequest, wire.Refused(err))
		return
	}
	report, changed := s.cfg.Logs.From(from)
	if len(report.Lines) == 0 && wait > 0 {
		timer := time.NewTimer(min(wait, telemetry.MaxLogWait))
		defer timer.Stop()
		select {
		case <-changed:
		case <-timer.C:
		case <-r.Context().Done():
		}
		report, _ = s.cfg.Logs.From(from)
	}
	rep := s.backend.Current()
	report.Node, report.Leads = s.cfg.ID, rep != nil && rep.IsLeader()
	s.nameCanisters(report.Lines)
	if r.URL.Query().Get("view") == "dashboard" {
		writeJSON(w, http.StatusOK, s.events(report, s.packagesFor(r.Context(), report.Lines)))
		return
	}
	writeJSON(w, http.StatusOK, report)
}

// nameCanisters sets the Name of each log line from its canister ID. The name is empty if the canister no longer
// exists.
func (s *Server) nameCanisters(lines []wire.LogLine) {
	m := s.backend.Machine()
	if m == nil {
		return
	}
	names := map[uint64]string{}
	for _, c := range m.Status().Canisters {
		names[uint64(c.ID)] = c.Name
	}
	for i := range lines {
		lines[i].Name = names[lines[i].Canister]
	}
}

// members handles GET /v1/members as a linearizable read.
func (s *Server) members(w http.ResponseWriter, r *http.Request) {
	rep, err := s.backend.Serving()
	if err != nil {
		s.failCall(w, wire.Refused(err))
		return
	}
	s.readLinearizable(w, r, "members", func(Machine) any { return rep.Members() })
}

// changeMembers handles POST /v1/members.
func (s *Server) changeMembers(w http.ResponseWriter, r *http.Request) {
	body, release, err := s.body(w, r, fixedLimit(wire.MaxChangeBytes))
	if err != nil {
		s.failCall(w, err)
		return
	}
	defer release()
	var change wire.MemberChange
	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&change); err != nil {
		s.failCall(w, wire.BadRequest(`the body must be JSON such as {"action":"remove","id":"n3"}: %w`, err))
		return
	}
	if rep, err := s.backend.Serving(); err == nil && !rep.IsLeader() {
		s.forwardRequest(w, r, "members", body)
		return
	}
	switch report, err := s.backend.ChangeMembers(r.Context(), change); {
	case err == nil:
		writeJSON(w, http.StatusOK, report)
	case wire.OutcomeOf(err) == wire.OutcomeUnknown:
		s.fail(w, http.StatusGatewayTimeout, fmt.Errorf("%w; the change may have begun: send it again", err))
	default:
		s.failCall(w, err)
	}
}
