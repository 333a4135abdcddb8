package ctl

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/node"
)

// disputed returns members n1, n2, … with a word for each root of round 7: "a" runs with the root a, "a/b" has
// diverged with the root a against the attested b, "forgot" runs without that root, and "down" does not answer.
func disputed(words string) (s clusterStatus) {
	var peers []node.PeerReport
	for i, word := range strings.Fields(words) {
		r := running(fmt.Sprint("n", i+1), uint64(8+i), "f")
		r.Status.Cluster, r.Status.DataDir = "demo", "/my data/"+r.ID
		r.Status.Raft = node.RaftIndexes{Last: 20, LastTerm: 2}
		switch own, attested, diverged := strings.Cut(word, "/"); {
		case diverged:
			r.Status.State, r.Status.Round = node.StateDiverged, 0
			r.Status.Divergence = &node.DivergenceReport{Round: 7, FoundAt: 8, Own: own, Attested: attested}
		case word == "down":
			r.Status = nil
		case word != "forgot":
			r.roots = map[uint64]string{7: word}
		}
		s = append(s, r)
		peers = append(peers, node.PeerReport{ID: r.ID})
	}
	for _, x := range s.answers() {
		x.Peers = peers
	}
	return s
}

func TestDivergenceAdvice(t *testing.T) {
	for _, c := range []struct {
		name, members string
		change        func(s clusterStatus)
		want, not     []string
	}{
		{name: "wrong leader", members: "b a/b a/b",
			want: []string{"2 of 3 voters (n2, n3)", "n1 DIFFERS", "which the leader attested", "upgrade"},
			not:  []string{"n2 DIFFERS", "Replace", "cluster up", "later log", "COMMIT", "most data"}},
		{name: "wrong leader has repaired itself", members: "forgot a/b a/b",
			change: func(s clusterStatus) { s[0].Status.Corruption = "x.pages: page 7" },
			want:   []string{"n1 MAY BE THE CAUSE", "Check its disk. x.pages: page 7", "import '/my data/n2'"}},
		{name: "old repair in the majority", members: "down a/b a/b",
			change: func(s clusterStatus) { s[1].Status.Corruption = "old" }, not: []string{"THE CAUSE"}},
		{name: "old repair beside a wrong leader", members: "b a/b a/b a/b forgot",
			change: func(s clusterStatus) { s[4].Status.Corruption = "old" }, not: []string{"THE CAUSE"}},
		{name: "wrong leader has not attested yet", members: "b a a",
			change: func(s clusterStatus) {
				for _, r := range s {
					r.Status.Round, r.Status.Root = 7, r.roots[7]
				}
				s[0].Status.Role = "leader"
			},
			want: []string{"n1 DIFFERS", "Stop n1 NOW"}},
		{name: "term before length", members: "b a/b a/b",
			change: func(s clusterStatus) { s[2].Status.Raft = node.RaftIndexes{Last: 19, LastTerm: 3} },
			want:   []string{"import '/my data/n3' --data '/my data/n3-rescued-n1'"}},
		{name: "uncommitted tail", members: "b a/b a/b",
			change: func(s clusterStatus) { s[0].Status.Raft.Last = 22 },
			want:   []string{"n1 may have later log entries", "import '/my data/n2'"}},
		{name: "commit of a later term", members: "b a/b a/b",
			change: func(s clusterStatus) { s[0].Status.Raft.CommitAtStart, s[0].Status.Raft.CommitTermAtStart = 15, 3 },
			want:   []string{"LOSE COMMITTED ENTRIES: n1 knows entry 15"}},
		{name: "committed tail", members: "b a/b a/b",
			change: func(s clusterStatus) { s[0].Status.Raft.Commit = 22 },
			want:   []string{"LOSE COMMITTED ENTRIES: n1 knows entries 21 to 22"}},
		{name: "log still closing", members: "b a/b a/b",
			change: func(s clusterStatus) { s[2].Status.Raft = node.RaftIndexes{} },
			want:   []string{"n3 has not reported the end of its log"}},
		{name: "leader down", members: "down a/b a/b",
			want: []string{"unknown for n1", "n1 may have later", "--id n1"}, not: []string{"DIFFERS"}},
		{name: "all upgraded", members: "a/b a/b a/b",
			want: []string{"3 of 3 voters", "upgrade", "cluster import"}, not: []string{"DIFFERS"}},
		{name: "logs still grow", members: "b a/b a",
			want: []string{"n1, n3 can still commit"}, not: []string{"cluster import", "Replace"}},
		{name: "logs may still grow", members: "down a/b a",
			want: []string{"n1, n3 MAY STILL COMMIT", "cluster import"}},
		{name: "wrong follower", members: "a b/a a",
			want: []string{"n2 DIFFERS", "Replace n2"}, not: []string{"cluster import", "Replace n1"}},
		{name: "unconfirmed log", members: "a a a b/a b",
			change: func(s clusterStatus) { s[4].Status.Raft.CommitAtStart = 20 },
			want:   []string{"n5 may have committed entries"}, not: []string{"Replace n5"}},
		{name: "log of an older term", members: "a a a b/a b",
			change: func(s clusterStatus) { s[4].Status.Raft.LastTerm = 1 }, not: []string{"Replace n5"}},
		{name: "roots forgotten", members: "forgot b/a forgot",
			want: []string{"may be the wrong ones", "Replace n2"}, not: []string{"DIFFERS", "cluster import"}},
		{name: "third voter lags", members: "b a/b forgot",
			change: func(s clusterStatus) { s[2].Status.Round = 5 },
			want:   []string{"No root of round 7"}, not: []string{"Replace"}},
		{name: "third voter has the leader's checkpoint", members: "b a/b b",
			change: func(s clusterStatus) { s[2].Status.Installed, s[2].Status.RootsBegan = 1, 7 },
			not:    []string{"DIFFERS"}},
		{name: "three roots", members: "b a/b c/b",
			want: []string{"No root of round 7", "also the leader", "most data is in"}, not: []string{"DIFFERS"}},
		{name: "silent voters count", members: "b a/b a/b down down", want: []string{"majority of the 5 voters"}},
		{name: "tie", members: "b b a/b a/b", not: []string{"DIFFERS", "Replace"}},
		{name: "non-voters do not count", members: "b a/b a/b b b",
			change: func(s clusterStatus) { s[3].Status.NonVoter, s[4].Status.NonVoter = true, true },
			want:   []string{"2 of 3 voters (n2, n3)", "n5 DIFFERS", "member demote n5"}},
		{name: "one replica at two addresses", members: "b a/b down",
			change: func(s clusterStatus) { s[2] = s[1] }, not: []string{"DIFFERS"}},
		{name: "another cluster", members: "b a/b a/b",
			change: func(s clusterStatus) { s[2].Status.Cluster = "other" }, not: []string{"DIFFERS"}},
		{name: "another user's cluster up", members: "a/b",
			change: func(s clusterStatus) { s[0].Status.Cluster = "0123456789abcdef" }, not: []string{"cluster down"}},
		{name: "cluster up", members: "a/b",
			change: func(s clusterStatus) { s[0].Status.Cluster, s[0].local = "0123456789abcdef", true },
			want: []string{"  cp -a '/my data/.' ./diverged-0123456789abcdef && cluster import " +
				"./diverged-0123456789abcdef/n1 --data ./rescued-0123456789abcdef --nodes 1 && cluster down && " +
				"cluster up --data ./rescued-0123456789abcdef --detach"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := disputed(c.members)
			if c.change != nil {
				c.change(s)
			}
			if code := exitCode(s.judge()); code != cli.ExitBad {
				t.Errorf("exit code %d", code)
			}

			got := strings.Join(s.troubles(), "\n")
			for _, text := range c.want {
				if !strings.Contains(got, text) {
					t.Errorf("missing %q in:\n%s", text, got)
				}
			}
			for _, text := range c.not {
				if strings.Contains(got, text) {
					t.Errorf("unexpected %q in:\n%s", text, got)
				}
			}
		})
	}
}
