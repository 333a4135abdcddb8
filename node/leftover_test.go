package node

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/internal/logstore"
	"github.com/lockstep-raft/lockstep/node/link"
	"github.com/lockstep-raft/lockstep/raftguard"
)

// Of what was set aside the newest term counts, and no entry behind one that cannot be read.
func TestLeftoverGoesFurthest(t *testing.T) {
	dir := t.TempDir()
	if found := leftover(dir); found != nil {
		t.Errorf("found %+v where nothing was set aside", found)
	}
	for name, log := range map[string]struct{ term, first, last, damaged uint64 }{"long": {1, 1, 30, 0}, "new": {2, 1, 20, 9}, "late": {3, 2, 20, 0}} {
		folder := filepath.Join(dir, setAsideDir, name)
		if err := os.MkdirAll(folder, 0o755); err != nil {
			t.Fatal(err)
		}
		logs, err := logstore.Open(filepath.Join(folder, raftFile), logstore.WAL)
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
	want := FolderReport{filepath.Join(dir, setAsideDir, "new"), 2, 8}
	if found := leftover(dir); found == nil || *found != want {
		t.Errorf("found %+v, want %+v", found, want)
	}
}

// A cluster's name that was mistyped can be corrected as long as the folder was of no cluster.
func TestMistypedClusterIsCorrected(t *testing.T) {
	dir := t.TempDir()
	open := func(cluster string) error {
		d, err := openDataDir(dir, identity{Format: dataFormat, Cluster: cluster, Node: "n1"})
		if err != nil {
			return err
		}
		if cluster == "demo" {
			err = d.Belong(link.Identity{1})
		}
		return errors.Join(err, d.close())
	}
	if err := errors.Join(open("dmeo"), open("demo"), open("demo")); err != nil {
		t.Fatal(err)
	}
	var refused *DataDirError
	if err := open("other"); !errors.As(err, &refused) {
		t.Errorf("a folder of another cluster: error %v", err)
	}
}
