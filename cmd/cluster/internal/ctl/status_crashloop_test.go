package ctl

import (
	"regexp"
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

	later := dying("n2")
	later.Status.CrashLoop.Round = 900
	restarted, starting := healthy("n3"), healthy("n3")
	restarted.Status.Raft = node.RaftIndexes{Last: 95, CommitAtStart: 95}
	starting.Status.State = node.StateStarting
	follower := dying("n1")
	follower.Status.Leader = "n2"

	const back = `DROPS round 7 and(?s:.*)\n  cluster import /data/n1 --data /data/n2-rescued --cluster-id demo ` +
		`--id n2 --member n1 --member n3 --to 6\n`
	for name, tc := range map[string]struct {
		all    clusterStatus
		rescue string // a pattern; empty if there is none
	}{
		"all":                   {clusterStatus{dying("n1"), dying("n2"), dying("n3")}, back},
		"the others are down":   {clusterStatus{dying("n1"), dead("n2"), dead("n3")}, back},
		"one is left":           {clusterStatus{dying("n1"), dead("n2"), healthy("n3")}, back},
		"that one has gone on":  {clusterStatus{dying("n1"), dead("n2"), ahead}, `import /data/n3 .* --member n2\n`},
		"and was restarted":     {clusterStatus{dying("n1"), dead("n2"), restarted}, `import /data/n3 .* --member n2\n`},
		"and is starting":       {clusterStatus{dying("n1"), dead("n2"), starting}, ""},
		"one was left behind":   {clusterStatus{dying("n1"), later, ahead}, `import /data/n2 .* --to 899\n`},
		"a majority is running": {clusterStatus{dying("n1"), healthy("n2"), healthy("n3")}, ""},
		"it is out of reach":    {clusterStatus{follower, dead("n2"), dead("n3")}, ""},
	} {
		var b strings.Builder
		if err := tc.all.print(&b, false); err != nil {
			t.Fatal(err)
		}
		text, wantsRescue := b.String(), tc.rescue != ""

		_, rest, named := strings.Cut(text, "n1 HAS DIED 2 TIMES IN ROUND 7 (app.Grow, app.")
		_, rest, advisesMemory := strings.Cut(rest, "give it more")
		if !named || !advisesMemory || strings.Contains(text, "\x1b") {
			t.Errorf("%s: want the round, its escaped calls and more memory:\n%s", name, text)
		}
		if !regexp.MustCompile(tc.rescue).MatchString(rest) || strings.Contains(text, "cluster import") != wantsRescue {
			t.Errorf("%s: want the rescue %q:\n%s", name, tc.rescue, text)
		}
		if isHealthy := tc.all.judge() == nil; isHealthy != (name == "a majority is running") {
			t.Errorf("%s: the exit code is %d", name, exitCode(tc.all.judge()))
		}
	}
}
