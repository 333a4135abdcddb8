package drillreport

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/fuzzer/raftdrill"
)

func TestRaftSentenceClaimsOnlyWhatWasCompared(t *testing.T) {
	node := &raftdrill.Node{Name: "a", ComparedTo: 100, Snapshots: []raftdrill.Snapshot{{Index: 100}}}
	r := &Raft{Result: &raftdrill.Result{Nodes: []*raftdrill.Node{node, node}}}
	if got := r.Sentence(); !strings.Contains(got, "nodes agree.") || !strings.Contains(got, "no later state") {
		t.Errorf("a full comparison: %s", got)
	}

	node.Snapshots = append(node.Snapshots, raftdrill.Snapshot{Index: 900})
	r.Warnings = []*raftdrill.Finding{{}}
	if got := r.Sentence(); !strings.Contains(got, "agree apart from") || strings.Contains(got, "no later state") {
		t.Errorf("a partial comparison: %s", got)
	}
}
