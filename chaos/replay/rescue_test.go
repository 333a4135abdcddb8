package replay

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/node/logstore"
	"github.com/lockstep-raft/lockstep/pagetrie"
	"github.com/lockstep-raft/lockstep/raftguard"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// A cluster whose engine computed a different state has acknowledged later messages. The rescue keeps all of them.
func TestRescueGoesOnBehindADifference(t *testing.T) {
	dir := t.TempDir()
	disk, err := logstore.Open(filepath.Join(dir, LogFile), logstore.WAL)
	if err != nil {
		t.Fatal(err)
	}
	r := newRecording(t, raftguard.CheckedLog(disk))
	r.puts(2)
	other := &fsm.Round{Time: int64(r.index) * 1000, Attested: fsm.Attestation{Round: 3, Root: pagetrie.Hash{1}}, Messages: []fsm.Message{put("behind", "it")}}
	data, err := other.Encode()
	if err != nil {
		t.Fatal(err)
	}
	r.append(raft.LogCommand, data)
	other.Attested = fsm.Attestation{}
	want, err := r.m.ApplyRound(r.index, other)
	if err := errors.Join(err, disk.Close(),
		os.WriteFile(filepath.Join(dir, layout.LockFile), nil, 0o644)); err != nil {
		t.Fatal(err)
	}
	rescued, err := Rescue(dir, t.TempDir())
	if err != nil || rescued.Rounds != 4 || rescued.Differs != 3 || rescued.Lost != "" {
		t.Fatalf("rescued %+v, error %v", rescued, err)
	}
	c, err := snapshot.OpenDir(rescued.Checkpoint)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if c.Root != want.Root {
		t.Errorf("root %s, want %s", c.Root, want.Root)
	}
}

func TestRescueReadsBehindACorruptHead(t *testing.T) {
	const rounds = 21
	rescue := func(kind logstore.Kind, sector int) uint64 {
		dir := t.TempDir()
		path := filepath.Join(dir, LogFile)
		disk, err := logstore.Open(path, kind)
		if err != nil {
			t.Fatal(err)
		}
		newRecording(t, raftguard.CheckedLog(disk)).puts(rounds - 1)
		content, err := os.ReadFile(path)
		if err := errors.Join(err, disk.Close()); err != nil {
			t.Fatal(err)
		}
		clear(content[sector:][:512])
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := logstore.Open(path, kind); err == nil {
			t.Errorf("%s: a replica could run on the corrupt log", kind)
		}
		rescued, err := Rescue(dir, t.TempDir())
		if err != nil || rescued.Lost == "" || rescued.Differs != 0 {
			t.Errorf("%s: rescued %+v, error %v", kind, rescued, err)
		}
		return rescued.Rounds
	}
	if got := rescue(logstore.WAL, 0); got != rounds {
		t.Errorf("wal: %d rounds, want %d", got, rounds)
	}
	// Only one of bbolt's two meta pages leads to the newest write.
	a, b := rescue(logstore.Bolt, 0), rescue(logstore.Bolt, os.Getpagesize())
	if max(a, b) != rounds || min(a, b) < rounds-1 {
		t.Errorf("bolt: %d and %d rounds, want %d and at most one less", a, b, rounds)
	}
}

func TestRescueOfAClustersFolder(t *testing.T) {
	dir := t.TempDir()
	for name, rounds := range map[string]int{"n1": 3, "n2": 5, "n3": 4} {
		replica := filepath.Join(dir, name)
		err := errors.Join(os.Mkdir(replica, 0o700), os.WriteFile(filepath.Join(replica, layout.LockFile), nil, 0o600),
			os.WriteFile(filepath.Join(replica, layout.MetaFile), []byte(`{"format":7}`), 0o600))
		disk, openErr := logstore.Open(filepath.Join(replica, LogFile), logstore.WAL)
		if err := errors.Join(err, openErr); err != nil {
			t.Fatal(err)
		}
		newRecording(t, raftguard.CheckedLog(disk)).puts(rounds)
		if err := disk.Close(); err != nil {
			t.Fatal(err)
		}
	}

	n2 := filepath.Join(dir, "n2")
	if r, err := RescueTo(Furthest(dir), t.TempDir(), 5); err != nil || r.Rounds != 5 || r.From != FromEmpty {
		t.Errorf("rescued %+v, error %v", r, err)
	}
	if err := os.Remove(filepath.Join(n2, LogFile)); err != nil {
		t.Fatal(err)
	}
	if lost := LostLogs(dir); len(lost) != 1 || lost[0] != n2 || Furthest(dir) != filepath.Join(dir, "n3") {
		t.Errorf("the lost logs are %q, and the furthest is %s", lost, Furthest(dir))
	}
}
