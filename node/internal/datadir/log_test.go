package datadir

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/lockstep-raft/lockstep/node/logstore"
	"github.com/lockstep-raft/lockstep/raftguard"
)

// A folder that release 0.2.0 imported has no log either. Starts that fail early must not make it look used.
func TestOpenLog_TellsImportedFromDeleted(t *testing.T) {
	path := t.TempDir()
	meta := `{"format":5,"cluster":"c","node":"n1","identity":"01000000000000000000000000000002"}`
	if err := os.MkdirAll(filepath.Join(path, CheckpointsDir, "checkpoint-9-1-0"), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(path, MetaFile), []byte(meta), 0o644); err != nil {
		t.Fatal(err)
	}
	start := func(cluster string, openLog bool) error {
		d, err := Open(path, Meta{Format: Format, Cluster: cluster, Node: "n1"})
		if err != nil {
			return err
		}
		defer d.Close()
		if !openLog {
			return nil
		}
		log, err := d.OpenLog(logstore.Bolt)
		if err != nil {
			return err
		}
		return log.Close()
	}
	if start("mistyped", true) == nil {
		t.Fatal("the folder of another cluster was opened")
	}
	for _, openLog := range []bool{false, true, true} {
		if err := start("c", openLog); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Remove(filepath.Join(path, RaftFile)); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if err := start("c", true); !raftguard.IsLoss(err) {
			t.Fatalf("without the log: %v", err)
		}
	}
}
