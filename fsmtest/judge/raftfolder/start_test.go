package raftfolder_test

import (
	"cmp"
	"io"
	"os"
	"testing"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"github.com/lockstep-raft/lockstep/internal/dev/raftfiles"
)

// raftStarts reports whether NewRaft accepts a folder.
func raftStarts(t *testing.T, dir string) bool {
	store, errStore := raftboltdb.New(raftboltdb.Options{Path: dir + "/raft.db", NoSync: true})
	snapshots, err := raft.NewFileSnapshotStore(dir, 2, io.Discard)
	must(t, cmp.Or(errStore, err))
	defer store.Close()
	defer func() { _ = recover() }() // it panics at a gap

	config := raft.DefaultConfig()
	config.LocalID = "a"
	config.LogOutput = io.Discard
	_, transport := raft.NewInmemTransport("")
	r, err := raft.NewRaft(config, &raft.MockFSM{}, store, store, snapshots, transport)
	return err == nil && r.Shutdown().Error() == nil
}

func TestFolderPassesOnlyIfRaftStarts(t *testing.T) {
	rename := func(s string) error { return os.Rename(s, "a/snapshots/backup") }
	move := func(string) error { return os.Rename("a/snapshots", "a/disk") }

	for name, c := range map[string]struct {
		log    string
		change func(snapshot string) error
	}{
		"renamed":             {"1222", rename},
		"renamed, no entries": {"", rename},
		"moved":               {"..22", move},
		"moved, a whole log":  {"1222", move},
		"copied":              {"..22", func(s string) error { return os.CopyFS(s+".bak", os.DirFS(s)) }},
		"a linked store": {"..22", func(s string) error {
			return cmp.Or(move(s), os.Symlink("disk", "a/snapshots"))
		}},
		"a linked snapshot": {"..22", func(s string) error {
			return cmp.Or(os.Rename(s, "x"), os.Symlink("../../x", s))
		}},
		"version 0":   {"..22", func(s string) error { return replaceIn(s+"/meta.json", "Version", "x") }},
		"no checksum": {"1222", func(s string) error { return replaceIn(s+"/meta.json", "CRC", "x") }},
		"it lacks peers": {"..22", func(s string) error {
			return cmp.Or(replaceIn(s+"/meta.json", "Version", "x"), replaceIn(s+"/meta.json", "Peers", "y"))
		}},
		"a short term": {"..22", func(string) error {
			store, err := raftboltdb.NewBoltStore("a/raft.db")
			must(t, err)
			return cmp.Or(store.Set([]byte("CurrentTerm"), []byte{2}), store.Close())
		}},
		"an entry lacks peers": {"..22", func(string) error {
			raftfiles.Append(t, "a", &raft.Log{Index: 5, Term: 2, Type: raft.LogAddPeerDeprecated, Data: []byte{0xc1}})
			return nil
		}},
	} {
		t.Chdir(t.TempDir())
		raftfiles.Append(t, "a", logOf(c.log)...)
		const emptyList = 0x90
		must(t, c.change(raftfiles.Snapshot(t, "a", logOf("..2")[0], []byte{emptyList})))

		faults := func(dir string) []string {
			cluster, err := open(t, dir)
			must(t, err)
			cluster.Close()
			return append(cluster.Nodes[0].Corruptions, cluster.Nodes[0].Doubts...)
		}
		if got := faults("a"); (got == nil) != raftStarts(t, "a") {
			t.Errorf("%s: raft disagrees with the faults %q", name, got)
		}

		must(t, os.Remove("a/raft.db"))
		if got := faults("a"); got != nil {
			t.Errorf("%s: the snapshots alone have the faults %q", name, got)
		}
	}
}
