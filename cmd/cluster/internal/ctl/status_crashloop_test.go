package ctl

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/node"
)

func TestStatusOfReplicasThatKeepDying(t *testing.T) {
	healthy := func(id string) replicaStatus {
		r := running(id, 6, "a")
		r.Status.Node, r.Status.DataDir, r.Status.Cluster = id, "/data/"+id, "demo"
		r.Status.Peers = []node.PeerReport{{ID: "n1"}, {ID: "n2"}, {ID: "n3"}}
		return r
	}
	dying := func(id string) replicaStatus {
		r := healthy(id)
		r.Status.CrashLoop = &node.CrashLoopReport{Round: 7, Deaths: 2, Calls: []string{"app.Grow", "app.\x1b[2J"}}
		return r
	}
	ahead := healthy("n3")
	ahead.Status.Round = 90
	dead := func(id string) replicaStatus { return replicaStatus{ID: id, Error: "connection refused"} }

	const command = "cluster import /data/n1 --data /data/n2-rescued --cluster-id demo --id n2 " +
		"--member n1 --member n3 --to 6\n"
	for name, tc := range map[string]struct {
		all   clusterStatus
		drops string // empty if there is no rescue
	}{
		"all":                   {clusterStatus{dying("n1"), dying("n2"), dying("n3")}, "round 7 and"},
		"the others are down":   {clusterStatus{dying("n1"), dead("n2"), dead("n3")}, "round 7 and"},
		"one is left":           {clusterStatus{dying("n1"), dead("n2"), healthy("n3")}, "round 7 and"},
		"that one has gone on":  {clusterStatus{dying("n1"), dead("n2"), ahead}, "rounds 7 to 90"},
		"a majority is running": {clusterStatus{dying("n1"), healthy("n2"), healthy("n3")}, ""},
	} {
		var b strings.Builder
		if err := tc.all.print(&b, false); err != nil {
			t.Fatal(err)
		}
		text, wantsRescue := b.String(), tc.drops != ""

		_, later, named := strings.Cut(text, "n1 HAS DIED 2 TIMES IN ROUND 7 (app.Grow, app.")
		_, later, advisesMemory := strings.Cut(later, "give it more")
		rescues := strings.Contains(later, "DROPS "+tc.drops) && strings.Contains(later, command)
		if !named || !advisesMemory || strings.Contains(text, "\x1b") {
			t.Errorf("%s: want the round, its escaped calls and more memory:\n%s", name, text)
		}
		if rescues != wantsRescue || strings.Contains(text, "cluster import") != wantsRescue {
			t.Errorf("%s: want a rescue: %v:\n%s", name, wantsRescue, text)
		}
		if failed := tc.all.judge() != nil; failed != wantsRescue {
			t.Errorf("%s: the exit code is %d", name, exitCode(tc.all.judge()))
		}
	}
}
