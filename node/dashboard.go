package node

import (
	"context"
	_ "embed"
	"encoding/json"
	"html/template"
	"net/http"
	"strings"
	"sync"
	"time"
)

// The dashboard is one page that needs nothing from elsewhere.
var (
	//go:embed dashboard/page.html
	dashboardPage string
	//go:embed dashboard/page.css
	dashboardStyle string
	//go:embed dashboard/page.js
	dashboardScript string

	dashboard = template.Must(template.New("dashboard").Parse(dashboardPage))
)

// home is GET /: the dashboard for a browser, and how to use the API for everybody else.
func (s *server) home(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Vary", "Accept")
	if !strings.Contains(r.Header.Get("Accept"), "text/html") {
		s.help(w, r)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Content-Security-Policy", "default-src 'none'; script-src 'unsafe-inline'; style-src 'unsafe-inline'; img-src data:; connect-src 'self'; frame-ancestors 'none'; base-uri 'none'")
	_ = dashboard.Execute(w, map[string]any{"Style": template.CSS(dashboardStyle), "Script": template.JS(dashboardScript)}) // a reader that has left is told nothing
}

// ClusterReport is the body of /v1/cluster: what each replica says of itself.
type ClusterReport struct {
	Cluster  string          `json:"cluster"`
	Time     time.Time       `json:"time"`
	Replicas []ReplicaReport `json:"replicas"`
}

// ReplicaReport is one replica's status, or why it gives none.
type ReplicaReport struct {
	ID     string        `json:"id"`
	HTTP   string        `json:"http"`
	Status *StatusReport `json:"status,omitempty"`
	Error  string        `json:"error,omitempty"`
}

// cluster is GET /v1/cluster. A replica that is silent holds the answer up for probeTime at most.
func (s *server) cluster(w http.ResponseWriter, r *http.Request) {
	members := s.backend.Peers()
	report := ClusterReport{Cluster: s.cfg.ClusterID, Time: time.Now(), Replicas: make([]ReplicaReport, len(members))}
	ctx, cancel := context.WithTimeoutCause(r.Context(), probeTime, errSilent)
	defer cancel()
	var asked sync.WaitGroup
	for i, p := range members {
		report.Replicas[i] = ReplicaReport{ID: p.ID, HTTP: p.HTTP}
		asked.Go(func() { s.describe(ctx, p, &report.Replicas[i]) })
	}
	asked.Wait()
	writeJSON(w, http.StatusOK, report)
}

// describe asks one replica.
func (s *server) describe(ctx context.Context, p Peer, to *ReplicaReport) {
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
	code, answer, err := exchange(s.forward, request)
	if err != nil {
		to.Error = "does not answer"
		return
	}
	var status StatusReport
	if err := json.Unmarshal(answer, &status); err != nil || code != http.StatusOK {
		to.Error = "its answer is not readable"
		return
	}
	to.Status = &status
}
