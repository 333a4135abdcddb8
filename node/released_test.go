package node

import (
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/api"
)

// TestReleasedRoutesStay: every method and path of a release is answered by a handler of its own.
func TestReleasedRoutesStay(t *testing.T) {
	released, err := api.Released("..", "route")
	if err != nil {
		t.Fatal(err)
	}
	if len(released) == 0 {
		t.Fatal("no route is listed")
	}
	s := &server{cfg: serverConfig{Metrics: newMetrics("n1", nil)}}
	routes := s.routes()
	placeholder := regexp.MustCompile(`\{[a-z$]+\}`)
	for _, line := range released {
		words := strings.Fields(line)
		if slices.Contains(words[1:], "") || len(words) != 3 {
			t.Fatalf("%q is no route", line)
		}
		path := placeholder.ReplaceAllStringFunc(words[2], func(p string) string { return strings.Trim(p, "{}$") })
		_, pattern := routes.Handler(httptest.NewRequest(words[1], path, nil))
		if !strings.HasPrefix(pattern, words[1]+" ") {
			t.Errorf("released, and gone: %s (now %q)", line, pattern)
		}
	}
}
