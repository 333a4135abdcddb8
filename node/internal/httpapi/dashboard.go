package httpapi

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"html/template"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// The dashboard is one self-contained page.
var (
	//go:embed dashboard/page.html
	dashboardPage string
	//go:embed dashboard/page.css
	dashboardStyle string
	//go:embed dashboard/page.js
	dashboardScript string
	//go:embed dashboard/programs.js
	programsScript string

	dashboard = template.Must(template.New("dashboard").Parse(dashboardPage))
)

// home handles GET /. Browsers get the dashboard, other clients the help text.
func (s *Server) home(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Vary", "Accept")
	if !strings.Contains(r.Header.Get("Accept"), "text/html") {
		s.help(w, r)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	siblings := s.siblings()
	w.Header().Set("Content-Security-Policy", pagePolicy+"frame-src 'self'; frame-ancestors 'none'; "+
		strings.Join(append([]string{"connect-src 'self'"}, siblings...), " "))
	// The client may have disconnected.
	_ = dashboard.Execute(w, map[string]any{"Style": template.CSS(dashboardStyle),
		"Script": template.JS(dashboardScript + programsScript + "look();"), "Timeline": s.cfg.Timeline != nil,
		"Siblings": strings.Join(siblings, " ")})
}

// pagePolicy is the part of the Content-Security-Policy that the dashboard and its timeline share.
const pagePolicy = "default-src 'none'; script-src 'unsafe-inline'; style-src 'unsafe-inline'; img-src data:; " +
	"base-uri 'none'; "

// siblings returns the origins to which the dashboard may move when this replica stops answering. These are the other
// configured replicas on loopback, and only in a cluster with a timeline, which they all share.
func (s *Server) siblings() (origins []string) {
	if s.cfg.Timeline == nil || s.cfg.Keys != nil {
		return nil
	}
	for _, p := range s.cfg.Peers {
		if a, err := netip.ParseAddrPort(p.HTTP); err == nil && a.Addr().Is4() && a.Addr().IsLoopback() &&
			p.ID != s.cfg.ID {
			origins = append(origins, "http://"+a.String())
		}
	}
	return origins
}

// timeline handles GET /timeline.
func (s *Server) timeline(w http.ResponseWriter, r *http.Request) {
	if s.cfg.Timeline == nil {
		s.fail(w, http.StatusNotFound, wire.Refused(errors.New("only the replicas of cluster up have a timeline")))
		return
	}
	w.Header().Set("Content-Security-Policy", pagePolicy+"frame-ancestors 'self'; connect-src 'self'")
	w.Header().Set("Cache-Control", "no-store")
	s.cfg.Timeline.ServeHTTP(w, r)
}

// cluster handles GET /v1/cluster. It waits at most wire.ProbeTime for the peers.
func (s *Server) cluster(w http.ResponseWriter, r *http.Request) {
	members := s.backend.Peers()
	report := wire.ClusterReport{
		Cluster: s.cfg.ClusterID, Time: time.Now(), Replicas: make([]wire.ReplicaReport, len(members)),
	}
	ctx, cancel := context.WithTimeoutCause(r.Context(), wire.ProbeTime, wire.ErrSilent)
	defer cancel()
	var asked sync.WaitGroup
	for i, p := range members {
		report.Replicas[i] = wire.ReplicaReport{ID: p.ID, HTTP: p.HTTP}
		asked.Go(func() { s.describe(ctx, p, &report.Replicas[i]) })
	}
	asked.Wait()
	writeJSON(w, http.StatusOK, report)
}

// describe stores the status of the replica p in to.Status or, if it cannot be fetched, the reason in to.Error.
func (s *Server) describe(ctx context.Context, p wire.Peer, to *wire.ReplicaReport) {
	if p.ID == s.cfg.ID {
		own := s.backend.Status()
		to.Status = &own
		return
	}
	request, err := requestTo(ctx, p, http.MethodGet, "/v1/status", nil)
	if err != nil {
		to.Error = err.Error()
		return
	}
	code, answer, err := wire.Exchange(s.peerClient, request)
	if err != nil {
		to.Error = "does not answer"
		return
	}
	var status wire.StatusReport
	if err := json.Unmarshal(answer, &status); err != nil || code != http.StatusOK {
		to.Error = "its answer is not readable"
		return
	}
	to.Status = &status
}
