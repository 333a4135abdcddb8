package datadir

import (
	"os"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/replica/logstore"
)

// An older program would treat the new log file as corrupt. So an old folder's format version is raised before it gets
// one.
func TestANewLogRaisesTheFormat(t *testing.T) {
	for kind, want := range map[logstore.Kind]int{logstore.Bolt: releasedFormat, logstore.WAL: Format} {
		d, err := Open(t.TempDir(), Meta{Format: releasedFormat, Cluster: "c", Node: "n"})
		if err != nil {
			t.Fatal(err)
		}
		defer d.Close()
		for _, asked := range []logstore.Kind{kind, logstore.WAL} {
			if log, err := d.OpenLog(asked); err != nil || log.Close() != nil || d.metadata().Format != want {
				t.Errorf("made as %s, opened as %s: format %d, %v", kind, asked, d.metadata().Format, err)
			}
		}
	}
}

// A folder stays at format 3 until it holds a bootstrap entry, in its log or a checkpoint. Until then release 5eaa3a7
// can use it.
func TestAFolderKeepsItsFormatUntilItHoldsACharter(t *testing.T) {
	want := Meta{Format: releasedFormat, Cluster: "c", Node: "n"}
	d, err := Open(t.TempDir(), want)
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	log := &raisingLog{raft.NewInmemStore(), d}
	store := func(index uint64, messages ...fsm.Message) int {
		t.Helper()
		data, err := (&fsm.Round{Messages: messages}).Encode()
		if err == nil {
			err = log.StoreLog(&raft.Log{Index: index, Type: raft.LogCommand, Data: data})
		}
		if err != nil {
			t.Fatal(err)
		}
		text, err := os.ReadFile(d.File(MetaFile))
		if err != nil {
			t.Fatal(err)
		}
		again := &Dir{Path: d.Path}
		if err := again.compare(text, want); err != nil {
			t.Fatal(err)
		}
		return again.metadata().Format
	}
	if got := store(1, fsm.Message{Kind: fsm.KindOpenSession}); got != releasedFormat {
		t.Errorf("format %d after an ordinary round", got)
	}
	if got := store(2, fsm.Charter{Cluster: fsm.ClusterIdentity{1},
		Rules: fsm.Rules2}.Message()); got != bootstrapFormat {
		t.Errorf("format %d after a charter", got)
	}
	if got := store(3, fsm.Charter{Cluster: fsm.ClusterIdentity{1},
		Rules: fsm.Rules4}.Message()); got != extendedFormat {
		t.Errorf("format %d after a charter of rule set 4", got)
	}
}
