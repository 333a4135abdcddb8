package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/node/internal/nodetest"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
	"github.com/lockstep-raft/lockstep/node/link"
	"github.com/lockstep-raft/lockstep/node/logstore"
	"github.com/lockstep-raft/lockstep/raftguard"
)

// From quarantined data only the newest term is used, and no entry after an unreadable one.
func TestLeftoverGoesFurthest(t *testing.T) {
	dir := t.TempDir()
	if found := BestQuarantined(dir); found != nil {
		t.Errorf("found %+v where nothing was set aside", found)
	}
	for name, log := range map[string]struct{ term, first, last, damaged uint64 }{"long": {1, 1, 30, 0},
		"new": {2, 1, 20, 9}, "late": {3, 2, 20, 0}} {
		folder := filepath.Join(dir, QuarantineDir, name)
		if err := os.MkdirAll(folder, 0o755); err != nil {
			t.Fatal(err)
		}
		logs, err := logstore.Open(filepath.Join(folder, RaftFile), logstore.WAL)
		if err != nil {
			t.Fatal(err)
		}
		for at := log.first; at <= log.last && err == nil; at++ {
			err = raftguard.CheckedLog(logs).StoreLog(&raft.Log{Index: at, Term: log.term})
		}
		if log.damaged > 0 { // it gets the checksum of another
			var entry raft.Log
			err = logs.GetLog(1, &entry)
			entry.Index = log.damaged
			err = errors.Join(err, logs.StoreLog(&entry))
		}
		if err := errors.Join(err, logs.Close()); err != nil {
			t.Fatal(err)
		}
	}
	want := wire.FolderReport{Folder: filepath.Join(dir, QuarantineDir, "new"), Term: 2, Index: 8}
	if found := BestQuarantined(dir); found == nil || *found != want {
		t.Errorf("found %+v, want %+v", found, want)
	}
}

// A mistyped cluster name can be corrected until the folder has joined a cluster.
func TestMistypedClusterIsCorrected(t *testing.T) {
	dir := t.TempDir()
	open := func(cluster string) error {
		d, err := Open(dir, Meta{Format: Format, Cluster: cluster, Node: "n1"})
		if err != nil {
			return err
		}
		if cluster == "demo" {
			err = d.Belong(link.Identity{1})
		}
		return errors.Join(err, d.Close())
	}
	if err := errors.Join(open("dmeo"), open("demo"), open("demo")); err != nil {
		t.Fatal(err)
	}
	var refused *DataDirError
	if err := open("other"); !errors.As(err, &refused) {
		t.Errorf("a folder of another cluster: error %v", err)
	}
}

// The second quarantine stands for one that is repeated after a crash. A corrupt file has no term to keep.
func TestQuarantineKeepsAReadableTerm(t *testing.T) {
	for _, kind := range []logstore.Kind{logstore.Bolt, logstore.WAL} {
		d, err := Open(t.TempDir(), Meta{Format: Format, Cluster: "c", Node: "n"})
		if err != nil {
			t.Fatal(err)
		}
		defer d.Close()
		path := d.File(RaftFile)
		err = errors.Join(createLogWithTerm(path, kind, 7), os.WriteFile(path+".next", []byte("torn"), 0o600))
		if err != nil {
			t.Fatal(err)
		}
		for _, want := range []uint64{7, 7, 0} {
			if want == 0 {
				nodetest.ZeroLog(t, path)
			}
			where, err := d.Quarantine(kind, nil)
			_, missing := os.Stat(filepath.Join(where, RaftFile))
			if got := readableTerm(path); err != nil || missing != nil || got != want {
				t.Errorf("%s: term %d, want %d; errors %v, %v", kind, got, want, err, missing)
			}
		}
	}
}
