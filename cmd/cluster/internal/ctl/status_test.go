package ctl

import (
	"errors"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/node"
)

func running(id string, round uint64, root string) replicaStatus {
	return replicaStatus{Address: id + ":80", ID: id, Status: &node.StatusReport{
		Node: id, State: node.StateRunning, Role: "follower", Round: round, Root: strings.Repeat(root, 64),
	}}
}

func exitCode(err error) int {
	if exit, ok := errors.AsType[*cli.ExitError](err); ok {
		return exit.Code
	}
	return cli.ExitOK
}

func TestStatusSaysWhatIsWrong(t *testing.T) {
	leader := running("n1", 7, "a")
	leader.Status.Role = "leader"
	diverged := running("n2", 5, "b")
	diverged.Status.State, diverged.Status.Role, diverged.Status.DataDir = node.StateDiverged, "stopped", "/data/n2"
	diverged.Status.Divergence = &node.DivergenceReport{Round: 4, Own: "bbbb", Attested: "aaaa"}
	failed := running("n3", 6, "c")
	failed.Status.State, failed.Status.Reason = node.StateFailed, "disk full"
	failing := running("n3", 7, "a")
	failing.Status.Checkpoints = node.CheckpointStatus{Round: 5, Failed: 4, Failure: "no space left"}
	slow := running("n3", 7, "a")
	slow.Status.DiskWarning = "the disk is slow"
	aside := running("n3", 7, "a")
	receiving := running("n3", 7, "a")
	receiving.Status.Transfers = []node.TransferReport{{Direction: "receiving", Peer: "n1", Index: 512, State: "running", Bytes: 3 << 20, Total: 12 << 20,
		Rate: 3 << 20, Remaining: 3}, {Direction: "receiving", Peer: "n1", Index: 400, State: "failed"}, {Direction: "sending", Peer: "n3", Index: 7, State: "running"}}
	aside.Status.SetAside = "/data/n3/set-aside/1: the log begins at index 9"
	joining := running("n2", 0, "b")
	joining.Status.Joining = true
	whole := running("n1", 9, "a")
	whole.Status.Cluster, whole.Status.DataDir = "demo", "/my data/n1"
	whole.Status.Raft = node.RaftIndexes{Last: 12, LastTerm: 2}
	whole.Status.Peers = []node.PeerReport{{ID: "n1"}, {ID: "n2"}, {ID: "n3"}}
	starting := running("n3", 0, "")
	starting.Status.State = node.StateStarting
	further, behind := running("n3", 0, "b"), running("n2", 0, "b")
	further.Status.Joining, further.Status.DataDir, further.Status.Cluster, further.Status.Peers = true, "/data/n3", "demo", whole.Status.Peers
	further.Status.LeftBehind = &node.FolderReport{Folder: "/data/n3/set-aside/1", Term: 3, Index: 9}
	behind.Status.Joining, behind.Status.DataDir, behind.Status.Cluster = true, "/data/n2", "demo"
	behind.Status.LeftBehind = &node.FolderReport{Folder: "/data/n2/set-aside/1", Term: 1, Index: 90}
	termless := running("n2", 0, "b")
	termless.Status.Joining, termless.Status.TermWait = true, "it needs n3"
	founding := running("n2", 0, "b")
	founding.Status.Founding = "no answer from n1"
	other := running("n2", 7, "b")
	leader.Status.Identity, other.Status.Identity = "aaaaaaaaaaaa", "bbbbbbbbbbbb"
	other.Status.Mismatches = []node.MismatchReport{{Peer: "n1", Reason: "two clusters"}}
	ahead, unconfirmed := running("n2", 7, "a"), running("n1", 7, "a")
	ahead.Status.Raft.CommitAtStart, unconfirmed.Status.Role, unconfirmed.Status.Raft.Last = 12, "leader", 9
	accident, survivor := running("n2", 90, "b"), running("n1", 9, "a")
	*accident.Status, *survivor.Status = *whole.Status, *whole.Status
	accident.Status.Node, accident.Status.Role, accident.Status.Raft.Last = "n2", "leader", 95
	accident.Status.Identity, survivor.Status.Identity = "bbbb", "aaaa"
	for _, c := range []struct {
		name string
		all  clusterStatus
		code int
		says []string
	}{
		{"well", clusterStatus{leader, running("n2", 5, "b"), running("n3", 7, "a")}, cli.ExitOK,
			[]string{"n2       n2:80    running  follower  0     5      2    bbbbbbbbbbbbbbbb  -           -"}},
		{"diverged", clusterStatus{leader, diverged}, cli.ExitBad,
			[]string{"n2       n2:80    diverged  stopped", "n2 HAS DIVERGED at round 4: its root is bbbb, the leader attests aaaa. It serves nothing; the evidence is in /data/n2."}},
		{"too many diverged", clusterStatus{running("n1", 5, "b"), diverged, diverged}, cli.ExitBad, []string{"2 of 3 replicas have diverged"}},
		{"one diverged, one silent", clusterStatus{running("n1", 5, "b"), diverged, {Address: "n9:80", ID: "n9", Error: "refused"}}, cli.ExitBad,
			[]string{"1 of 3 replicas have diverged, and the others that answer are too few"}},
		{"two roots", clusterStatus{leader, running("n2", 7, "d")}, cli.ExitBad, []string{"n1 and n2 DISAGREE after round 7"}},
		{"failed", clusterStatus{leader, failed}, cli.ExitUndecided, []string{"n3 is failed: disk full"}},
		{"silent", clusterStatus{leader, {Address: "n9:80", ID: "n9", Error: "refused"}}, cli.ExitUndecided,
			[]string{"n9       n9:80    no answer", "n9 at n9:80 does not answer: refused"}},
		{"nobody leads", clusterStatus{running("n2", 5, "b")}, cli.ExitOK, []string{"No replica that answers is the leader"}},
		{"checkpoints fail", clusterStatus{leader, failing}, cli.ExitOK,
			[]string{"5 (failing)", "n3 CANNOT TAKE CHECKPOINTS (4 failed), and its log grows until it can: no space left"}},
		{"slow disk", clusterStatus{leader, slow}, cli.ExitOK, []string{"n3: the disk is slow."}},
		{"term lost", clusterStatus{leader, termless}, cli.ExitOK,
			[]string{"n2 does not know the Raft term, and acknowledges nothing: it needs n3."}},
		{"log set aside", clusterStatus{leader, aside}, cli.ExitOK,
			[]string{"n3 could not use its log and its checkpoints", "kept in /data/n3/set-aside/1: the log begins at index 9"}},
		{"a checkpoint comes", clusterStatus{leader, receiving}, cli.ExitOK,
			[]string{"n3 is being sent the checkpoint at index 512 by n1: 3072 KiB of 12 MiB, 3072 KiB/s."}},
		{"a majority lost its disks", clusterStatus{whole, joining}, cli.ExitUndecided,
			[]string{"follower (joining)", "has sent the state: n2. Start", "The most data is in /my data/n1 of n1, up to log entry 12.",
				"\n  cluster import '/my data/n1' --data '/my data/n1-rescued' --cluster-id demo --id n1 --member n2 --member n3\n",
				"\n  cluster import '/my data/n1' --data '/my data/n3-rescued' --cluster-id demo --id n3 --member n1 --member n2\n"}},
		{"a majority lost its disks, and one is silent", clusterStatus{whole, joining, {Address: "n3:80", ID: "n3", Error: "refused"}}, cli.ExitUndecided,
			[]string{"n3 may have more data, or complete a majority: start them, or look at their folders, first.\nThe most data is in"}},
		{"what was set aside goes further", clusterStatus{whole, behind, further}, cli.ExitUndecided, []string{
			"\n  cluster import /data/n3/set-aside/1 --data '/my data/n1-rescued' --cluster-id demo --id n1 " +
				"--member n2 --member n3 --accept lost-writes\n"}},
		{"one starts", clusterStatus{joining, starting}, cli.ExitUndecided,
			[]string{"follower (joining)", "rebuild from the replica with the most data.\n"}},
		{"it has not begun", clusterStatus{founding}, cli.ExitUndecided,
			[]string{"n2 has not joined a cluster yet: no answer from n1."}},
		{"two clusters", clusterStatus{leader, other}, cli.ExitUndecided, []string{"NOT OF ONE CLUSTER: two clusters.",
			"THESE ARE SEVERAL CLUSTERS, each with data of its own: n1 (identity aaaaaaaa…); n2 (identity bbbbbbbb…)."}},
		{"the leader lacks committed entries", clusterStatus{unconfirmed, ahead}, cli.ExitUndecided,
			[]string{"n2 knows the log as committed up to entry 12, but that of leader n1 lacks that entry."}},
		{"two empty folders began a cluster", clusterStatus{survivor, accident}, cli.ExitUndecided, []string{
			"If it is the one that you want to keep:\nReplace n1: stop it",
			"To keep the cluster of n1, without the writes of the others:\nThe most data is in /my data/n1 of n1"}},
		{"nobody", nil, cli.ExitOK, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			var b strings.Builder
			if err := c.all.print(&b, false); err != nil {
				t.Fatal(err)
			}
			for _, want := range c.says {
				if !strings.Contains(b.String(), want) {
					t.Errorf("does not say %q:\n%s", want, b.String())
				}
			}
			if got := exitCode(c.all.judge()); got != c.code {
				t.Errorf("exit code %d, want %d", got, c.code)
			}
		})
	}
}

func TestShowBytes(t *testing.T) {
	for in, want := range map[string]string{
		"": "", "hello\n\tyou": "hello\n\tyou", "größer": "größer", "\x00": "0x00", "\xff\xfe": "0xfffe", "a\x1b[31m": "0x611b5b33316d",
	} {
		if got := showBytes([]byte(in)); got != want {
			t.Errorf("%q is shown as %q, want %q", in, got, want)
		}
	}
}

func TestOutdatedWriterIsAProblem(t *testing.T) {
	s := clusterStatus{running("n1", 7, "a"), running("n2", 7, "a")}
	s[0].Status.Role = "leader"
	for _, r := range s {
		r.Status.Leader = "n1"
		r.Status.Rules = 10
		r.Status.OutdatedWriters = []node.WriterReport{{Host: "10.0.0.9", Rules: 9, After: 4}}
	}

	lines := s.troubles()
	isNamedOnce := len(lines) == 1 && strings.Contains(lines[0], "WRITER at 10.0.0.9")
	if !isNamedOnce || exitCode(s.judge()) != cli.ExitUndecided {
		t.Errorf("got %q, and %v", lines, s.judge())
	}
	if !s.reached(7) {
		t.Error("--wait would wait for the writer")
	}
}
