package ctl

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/node"
)

func TestStatusRescuesTheRoundsBeforeACommonFailure(t *testing.T) {
	failed := func(id string) replicaStatus {
		r := running(id, 6, "a")
		r.Status.State, r.Status.DataDir, r.Status.Cluster = node.StateFailed, "/data/"+id, "demo"
		r.Status.Peers = []node.PeerReport{{ID: "n1"}, {ID: "n2"}, {ID: "n3"}}
		return r
	}
	const command = "cluster import /data/n1 --data /data/n2-rescued --cluster-id demo --id n2 " +
		"--member n1 --member n3 --to 6\n"
	for name, c := range map[string]struct {
		all    clusterStatus
		rescue bool
	}{
		"all":            {clusterStatus{failed("n1"), failed("n2"), failed("n3")}, true},
		"a majority":     {clusterStatus{failed("n1"), failed("n2"), running("n3", 6, "a")}, true},
		"one":            {clusterStatus{failed("n1"), running("n2", 6, "a"), running("n3", 6, "a")}, false},
		"one applied it": {clusterStatus{failed("n1"), failed("n2"), running("n3", 7, "b")}, false},
	} {
		var b strings.Builder
		if err := c.all.print(&b, false); err != nil {
			t.Fatal(err)
		}
		got := strings.Contains(b.String(), "FAILED IN ROUND 7") && strings.Contains(b.String(), command)
		if got != c.rescue || exitCode(c.all.judge()) != cli.ExitUndecided {
			t.Errorf("%s: want rescue %v and exit code 2:\n%s", name, c.rescue, b.String())
		}
	}
}

func TestASecondRescueNeedsOtherFolders(t *testing.T) {
	from := &node.StatusReport{DataDir: "/$x/rescued/n1-rescued", Cluster: "demo", Peers: []node.PeerReport{{ID: "n1"}}}
	text := strings.Join(rescueCommands(from, ""), "\n")
	for _, want := range []string{"--data '/$x/rescued/n1-rescued-rescued'", "n1-rescued' --data ./rescued-again"} {
		if !strings.Contains(text, want) {
			t.Errorf("%q lacks %q", text, want)
		}
	}
}

// The other member knows that entry 15 of term 3 was committed.
func TestLostCommit(t *testing.T) {
	other := &node.StatusReport{Raft: node.RaftIndexes{CommitAtStart: 15, CommitTermAtStart: 3}}
	for name, tc := range map[string]struct{ last, term, want uint64 }{
		"a log with it":           {last: 15, term: 3},
		"a log of a later term":   {last: 20, term: 4},
		"a shorter log":           {last: 14, term: 3, want: 15},
		"a deposed leader's tail": {last: 20, term: 2, want: 15},
	} {
		x := &node.StatusReport{Raft: node.RaftIndexes{Last: tc.last, LastTerm: tc.term}}
		if got := LostCommit(x, []*node.StatusReport{other}); got != tc.want {
			t.Errorf("%s: got %d, want %d", name, got, tc.want)
		}
	}
}
