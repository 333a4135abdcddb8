package httpapi

import (
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/apicompat"
	"github.com/lockstep-raft/lockstep/node/internal/icapi"
	"github.com/lockstep-raft/lockstep/node/internal/telemetry"
)

// TestReleasedRoutesStay: every method and path of a release is answered by a handler of its own.
func TestReleasedRoutesStay(t *testing.T) {
	released, err := apicompat.Released("../../..", "route")
	if err != nil {
		t.Fatal(err)
	}
	if len(released) == 0 {
		t.Fatal("no route is listed")
	}
	s := &Server{cfg: Config{Metrics: telemetry.NewMetrics("n1", nil)}}
	routes := s.routes()
	placeholder := regexp.MustCompile(`\{[a-z$]+\}`)
	for _, line := range released {
		words := strings.Fields(line)
		if slices.Contains(words[1:], "") || len(words) != 3 {
			t.Fatalf("%q is no route", line)
		}
		path := placeholder.ReplaceAllStringFunc(words[2], func(p string) string { return strings.Trim(p, "{}$") })
		if _, found := icapi.RouteOf(path); found {
			continue
		}
		_, pattern := routes.Handler(httptest.NewRequest(words[1], path, nil))
		if !strings.HasPrefix(pattern, words[1]+" ") {
			t.Errorf("released, and gone: %s (now %q)", line, pattern)
		}
	}
}

func TestNewRoutesNeedTheRoleWrite(t *testing.T) {
	routes := (&Server{cfg: Config{Metrics: telemetry.NewMetrics("n1", nil)}}).routes()
	for listed := range readRoutes {
		method, path, _ := strings.Cut(strings.TrimSuffix(listed, "{$}"), " ")
		if _, pattern := routes.Handler(httptest.NewRequest(method, path, nil)); pattern != listed {
			t.Errorf("%s is no route", listed)
		}
	}
	routes.HandleFunc("GET /v1/new", func(http.ResponseWriter, *http.Request) {})
	answer := httptest.NewRecorder()
	if readOnly(routes, routes).ServeHTTP(answer,
		httptest.NewRequest("GET", "/v1/new", nil)); answer.Code != http.StatusForbidden {
		t.Errorf("status %d", answer.Code)
	}
}
