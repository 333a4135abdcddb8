package httpapi

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/node/internal/telemetry"
)

// A token with the role read may use every GET, and the few other routes that change no replicated state.
func TestRoutesThatNeedTheRoleWrite(t *testing.T) {
	reads := []string{"POST /v1/canisters/{canister}/query/{method}", "POST /v1/states", "POST /v1/states/{state}/read",
		"DELETE /v1/states/{state}", "POST /v1/json/{canister}/query/{method}",
		"POST /v2/json/{canister}/query/{method}", "POST /v2/json/{canister}/watch/{method}", "POST /v1/backup/hold",
		"POST /dashboard/answers"}
	s := &Server{cfg: Config{Metrics: telemetry.NewMetrics("n1", nil)}}
	reading := s.readOnly(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	for _, r := range append(s.routeTable(), route{pattern: "PUT /v1/status"}) {
		method, path, _ := strings.Cut(strings.TrimSuffix(r.pattern, "{$}"), " ")
		answer := httptest.NewRecorder()
		reading.ServeHTTP(answer, httptest.NewRequest(method, path, nil))
		want := method == http.MethodGet || slices.Contains(reads, r.pattern)
		if allowed := answer.Code != http.StatusForbidden; allowed != want {
			t.Errorf("%s: allowed with the role read is %v, want %v", r.pattern, allowed, want)
		}
	}
}

func TestHelpListsRoutes(t *testing.T) {
	f := &fakeNode{id: "n1"}
	s := serve(t, f)
	line := "\n  open a session         curl -X POST http://" + s.Addr() + "/v1/sessions\n"
	handlerTest{"GET /help", http.StatusOK, line, ""}.check(t, s, f, nil)
}
