package serve

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/lockstep-raft/lockstep/node"
)

// TestSurveyNamesFailedReplicas: a failed replica prevents the start, and its reason must not become "no leader".
func TestSurveyNamesFailedReplicas(t *testing.T) {
	failed := func(round uint64) *node.StatusReport {
		return &node.StatusReport{State: node.StateFailed, Reason: "disk full", Round: round}
	}
	follows := func(round uint64) *node.StatusReport {
		return &node.StatusReport{State: node.StateRunning, Leader: "n3", Round: round}
	}
	dying := follows(4)
	dying.CrashLoop = &node.CrashLoopReport{Round: 5, Deaths: 2, Calls: []string{"app.Grow"}}
	type replicas = []*node.StatusReport // nil for a replica that does not answer
	for name, c := range map[string]struct {
		replicas   replicas
		led, final bool
		failure    string
	}{
		"healthy":         {replicas: replicas{follows(5), follows(5), follows(5)}, led: true, failure: "^<nil>$"},
		"one silent":      {replicas: replicas{nil, follows(5), follows(5)}, failure: "^<nil>$"},
		"one keeps dying": {replicas: replicas{nil, dying, follows(4)}, failure: "^n2 HAS DIED 2 TIMES IN ROUND 5"},
		"minority, others have passed its round": {replicas: replicas{failed(4), follows(5), follows(5)},
			final: true, failure: "^n1 has failed: disk full$"},
		"minority, others may fail too": {replicas: replicas{failed(4), follows(4), follows(3)},
			failure: "^n1 has failed: disk full$"},
		"failed after a silent one": {replicas: replicas{nil, failed(4), follows(5)},
			failure: "^n2 has failed: disk full$"},
		"majority in different rounds": {replicas: replicas{failed(4), failed(2), follows(3)},
			final: true, failure: "^n1 has failed: disk full\nn2 has failed: disk full$"},
		"majority in one round": {replicas: replicas{failed(4), failed(4), follows(3)},
			final: true, failure: "(?s)^2 of 3 replicas have FAILED IN ROUND 5.*\nn2 has failed: disk full$"},
	} {
		t.Run(name, func(t *testing.T) {
			var nodes []string
			for i, report := range c.replicas {
				server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
					if report == nil {
						panic(http.ErrAbortHandler)
					}
					report.Node = fmt.Sprint("n", i+1)
					_ = json.NewEncoder(w).Encode(report)
				}))
				defer server.Close()
				nodes = append(nodes, server.Listener.Addr().String())
			}
			client, err := node.NewClient(node.ClientConfig{Addresses: nodes})
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			var s survey
			s.update(t.Context(), client, nodes)
			if s.led != c.led || s.final != c.final || !regexp.MustCompile(c.failure).MatchString(fmt.Sprint(s.failure)) {
				t.Errorf("got %+v, want led %v, final %v, failure %q", s, c.led, c.final, c.failure)
			}
		})
	}
}

// The replicas of an earlier crash loop may have more memory now, so only a further death ends the wait.
func TestSurveyEndsWhenTheReplicasDieAgain(t *testing.T) {
	var deaths atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(node.StatusReport{Node: "n1", State: node.StateRunning, Leader: "n1", Round: 4,
			Peers:     []node.PeerReport{{ID: "n1"}},
			CrashLoop: &node.CrashLoopReport{Round: 5, Deaths: int(deaths.Load())}})
	}))
	defer server.Close()
	nodes := []string{server.Listener.Addr().String()}
	client, err := node.NewClient(node.ClientConfig{Addresses: nodes})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()

	var s survey
	for _, count := range []int64{7, 7, 8} {
		deaths.Store(count)
		s.update(t.Context(), client, nodes)
		if s.final != (count == 8) || s.led == s.final || !strings.Contains(fmt.Sprint(s.failure), "--to 4") {
			t.Errorf("after %d deaths: %+v", count, s)
		}
	}

	var warning strings.Builder
	surveyOnce(t.Context(), nodes).warn(&warning)
	text := warning.String()
	if !strings.HasPrefix(text, "warning: n1 HAS DIED 8") || strings.Contains(text, "import") {
		t.Errorf("the warning is %q", text)
	}

	s.countDeaths([]node.StatusReport{{Node: "n1", State: node.StateRunning}})
	if len(s.diedAgain) > 0 {
		t.Error("a replica that has finished the round still counts as dying")
	}
}
