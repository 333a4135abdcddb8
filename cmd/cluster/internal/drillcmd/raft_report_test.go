package drillcmd

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/raftdrill"
)

func TestRaftSentenceClaimsOnlyWhatWasCompared(t *testing.T) {
	node := &raftdrill.Node{Name: "a", ComparedTo: 100, Snapshots: []raftdrill.Snapshot{{Index: 100}}}
	r := &raftReport{Result: &raftdrill.Result{Nodes: []*raftdrill.Node{node, node}}}
	if got := r.Sentence(); !strings.Contains(got, "nodes agree.") || !strings.Contains(got, "no later state") {
		t.Errorf("a full comparison: %s", got)
	}

	r.Applied = 98
	if got := r.Sentence(); !strings.Contains(got, "replayed 98 commands") {
		t.Errorf("commands before the newest snapshot: %s", got)
	}

	node.Snapshots = append(node.Snapshots, raftdrill.Snapshot{Index: 900})
	r.Warnings = []*raftdrill.Finding{{}}
	if got := r.Sentence(); !strings.Contains(got, "agree apart from") || strings.Contains(got, "no later state") {
		t.Errorf("a partial comparison: %s", got)
	}
}

func TestRaftPageNamesEachViolationOnce(t *testing.T) {
	r := &raftReport{Result: &raftdrill.Result{}}
	for _, node := range []string{"a", "b", "c", "d"} {
		r.Violations = append(r.Violations,
			&raftdrill.Finding{Summary: node + " has diverged", Details: []string{node + " lacks a key"}})

		var page strings.Builder
		if err := r.WritePage(&page); err != nil {
			t.Fatal(err)
		}
		for _, f := range r.Violations {
			for _, text := range []string{f.Summary, f.Details[0]} {
				if n := strings.Count(page.String(), text); n != 1 {
					t.Errorf("with %d violations, the page has %q %d times", len(r.Violations), text, n)
				}
			}
		}
	}
}
