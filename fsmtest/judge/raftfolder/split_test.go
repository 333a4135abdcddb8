package raftfolder_test

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"github.com/lockstep-raft/lockstep/internal/dev/raftfiles"
)

// recoverAlone makes the node in the folder c the only voter.
func recoverAlone(t *testing.T) {
	store, err := raftboltdb.New(raftboltdb.Options{Path: "c/raft.db", NoSync: true})
	must(t, err)
	defer store.Close()
	snapshots, err := raft.NewFileSnapshotStore("c", 2, io.Discard)
	must(t, err)

	config := raft.DefaultConfig()
	config.LocalID = "c"
	config.LogOutput = io.Discard
	_, transport := raft.NewInmemTransport("")
	alone := raft.Configuration{Servers: raftfiles.Members.Servers[2:]}
	must(t, raft.RecoverCluster(config, &raft.MockFSM{}, store, store, snapshots, transport, alone))
}

// mockState is an empty list, which raft.MockFSM restores.
var mockState = []byte{0x90}

// A stranger has the same members and terms, but reaches the index of the recovery at another time.
func TestRecoveryLinksTheSidesOfASplit(t *testing.T) {
	const strangers = "split after RecoverCluster"
	for shift, want := range map[time.Duration]string{0: "1 conflicts", time.Hour: strangers, -time.Hour: strangers} {
		t.Chdir(t.TempDir())
		entries := logOf("12223")
		raftfiles.Snapshot(t, "a", entries[1], mockState)
		raftfiles.Snapshot(t, "c", entries[1], mockState)
		entries[3].AppendedAt = time.Now().Add(shift)
		raftfiles.Append(t, "a", entries...)
		raftfiles.Append(t, "c", entries[:4]...)
		recoverAlone(t)
		raftfiles.Append(t, "c", &raft.Log{Index: 5, Term: 3, Data: []byte("other")})

		c, err := open(t, "a", "c")
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(len(c.Conflicts), " conflicts")
		}
		if !strings.Contains(got, want) {
			t.Errorf("%v: got %q, want %q", shift, got, want)
		}
	}
}

func TestReplacedEntriesOfAMajority(t *testing.T) {
	for name, c := range map[string]struct {
		b                    string
		isRecovered, isSplit bool
	}{
		"both sides commit":      {b: "12222", isRecovered: true, isSplit: true},
		"only a leader has them": {b: "122", isRecovered: true},
		"figure 8 of the paper":  {b: "12222"},
	} {
		t.Chdir(t.TempDir())
		for dir, terms := range map[string]string{"a": "12222", "b": c.b, "c": "122"} {
			raftfiles.Append(t, dir, logOf(terms)...)
			raftfiles.Snapshot(t, dir, logOf(".2")[0], mockState)
		}
		if c.isRecovered {
			recoverAlone(t)
		}
		raftfiles.Append(t, "c", logOf("...33")...)

		cluster, err := open(t, "a", "b", "c")
		must(t, err)
		if got := cluster.MayHaveCommitted(cluster.Nodes[0]); got != c.isSplit {
			t.Errorf("%s: got %t, want %t", name, got, c.isSplit)
		}
	}
}
