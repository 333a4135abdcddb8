package httpapi

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/node/access"
	"github.com/lockstep-raft/lockstep/node/internal/telemetry"
)

// The routes are listed, so that a new one is open to these roles only after a look at what it reveals.
func TestRoutesOfEachRole(t *testing.T) {
	read := []string{
		"GET /{$}", "GET /help", "GET /metrics", "GET /timeline", "POST /dashboard/answers",
		"GET /v1/status", "GET /v1/cluster", "GET /v1/members", "GET /v1/limits", "GET /v1/roots", "GET /v1/logs",
		"GET /v1/canisters/{canister}/interface", "GET /v2/json", "GET /v2/openapi.json",
		"GET /v1/canisters/{canister}/query/{method}", "POST /v1/canisters/{canister}/query/{method}",
		"GET /v2/json/{canister}/query/{method}", "POST /v2/json/{canister}/query/{method}",
		"GET /v2/json/{canister}/watch/{method}", "POST /v2/json/{canister}/watch/{method}",
	}
	backup := slices.Concat(read, []string{
		"GET /v1/backup", "GET /v1/backup/log", "HEAD /v1/backup/log", "POST /v1/backup/hold",
		"POST /v1/states", "POST /v1/states/{state}/read", "DELETE /v1/states/{state}",
	})

	s := &Server{cfg: Config{Metrics: telemetry.NewMetrics("n1", nil)}}
	for role, want := range map[access.Role][]string{access.Read: read, access.Backup: backup, "": nil} {
		restricted := s.restrictedTo(role, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
		for _, r := range append(s.routeTable(), route{pattern: "PUT /v1/status"}, route{pattern: "HEAD /v1/backup/log"}) {
			method, path, _ := strings.Cut(strings.TrimSuffix(r.pattern, "{$}"), " ")
			answer := httptest.NewRecorder()
			restricted.ServeHTTP(answer, httptest.NewRequest(method, path, nil))
			if allowed := answer.Code != http.StatusForbidden; allowed != slices.Contains(want, r.pattern) {
				t.Errorf("%s with the role %q: %d %s", r.pattern, role, answer.Code, answer.Body)
			}
		}
	}
}
