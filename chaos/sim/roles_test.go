package sim

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
)

func eventsOfPlan(t *testing.T, lines string) []history.Event {
	t.Helper()
	path := filepath.Join(t.TempDir(), "history.jsonl")
	text := "lockstep-plan 1\nseed 1\ntime run=6s quiet=20s\nworkload name=small clients=4 rate=40\n" + lines
	o := testPool(t).Run(t.Context(), Job{Plan: parse(t, text), History: path})
	if o.Err != nil || o.Result.Verdict.Judgement == verdict.Violation {
		t.Fatal(o.Result.Verdict.Sentence)
	}
	return readEvents(t, path)
}

// An isolated leader steps down long before it hears of the next term.
func TestIsolatedLeaderIsRecordedAsFollower(t *testing.T) {
	roles, refusals := map[uint8]history.Role{}, 0
	for _, e := range eventsOfPlan(t, "replica 1\nreplica 2\nreplica 3\nat 1s for 4s partition nodes=leader\n") {
		switch {
		case e.Kind == history.RoleChanged:
			roles[e.Node] = e.Role
		case e.Kind == history.Returned && strings.Contains(e.Text, "not the leader"):
			if refusals++; roles[e.Node] == history.Leader {
				t.Fatalf("node %d is still recorded as the leader at %v", e.Node, &e)
			}
		}
	}
	if refusals == 0 {
		t.Error("no replica refused a call")
	}
}

func TestSoleReplicaIsRecordedAsLeader(t *testing.T) {
	if !slices.ContainsFunc(eventsOfPlan(t, "replica 1\n"), func(e history.Event) bool { return e.Role == history.Leader }) {
		t.Error("the history has no leader")
	}
}
