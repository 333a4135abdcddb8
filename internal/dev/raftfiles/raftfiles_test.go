package raftfiles

import (
	"io"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

// The readers' tests rely on both formats of times, of which only the old one keeps the zone.
func TestFoldersHaveBothFormatsOfTimes(t *testing.T) {
	for name, want := range map[string]int{"a": 3600, "b": 0} {
		dir := filepath.Join(t.TempDir(), name)
		Append(t, dir, Command(1, 1, "x"))

		store, err := raftboltdb.NewBoltStore(filepath.Join(dir, "raft.db"))
		check(t, err)
		var l raft.Log
		check(t, store.GetLog(1, &l))
		check(t, store.Close())
		if _, offset := l.AppendedAt.Zone(); offset != want {
			t.Errorf("%s has the offset %d, want %d", name, offset, want)
		}
	}
}

func TestRaftOpensTheSnapshot(t *testing.T) {
	dir := t.TempDir()
	folder := Snapshot(t, dir, Command(7, 2, ""), []byte("state"))

	store, err := raft.NewFileSnapshotStore(dir, 1, io.Discard)
	check(t, err)
	meta, state, err := store.Open(filepath.Base(folder))
	check(t, err)
	defer state.Close()
	if meta.Index != 7 || meta.Term != 2 || meta.Size != 5 {
		t.Errorf("got %+v", meta)
	}
}
