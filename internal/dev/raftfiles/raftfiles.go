package raftfiles

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

// Members is the configuration of all snapshots.
var Members = raft.Configuration{Servers: []raft.Server{{ID: "a", Address: "a:1"}, {ID: "b", Address: "b:1"},
	{ID: "c", Address: "c:1"}}}

// Command returns an entry whose time follows from its index.
func Command(index, term uint64, data string) *raft.Log {
	return &raft.Log{Index: index, Term: term, Data: []byte(data),
		AppendedAt: time.Unix(1_700_000_000+int64(index), 0).In(time.FixedZone("", 3600))}
}

// Append adds entries to dir/raft.db. A folder named b gets the new format of times.
func Append(t testing.TB, dir string, entries ...*raft.Log) {
	t.Helper()
	check(t, os.MkdirAll(dir, 0o755))
	store, err := raftboltdb.New(raftboltdb.Options{Path: filepath.Join(dir, "raft.db"), NoSync: true,
		MsgpackUseNewTimeFormat: filepath.Base(dir) == "b"})
	check(t, err)
	check(t, errors.Join(store.StoreLogs(entries), store.Close()))
}

// Snapshot adds a snapshot that ends with an entry, and returns its folder.
func Snapshot(t testing.TB, dir string, last *raft.Log, state []byte) string {
	t.Helper()
	const retained = 10
	store, err := raft.NewFileSnapshotStore(dir, retained, io.Discard)
	check(t, err)

	_, transport := raft.NewInmemTransport("")
	sink, err := store.Create(raft.SnapshotVersionMax, last.Index, last.Term, Members, 1, transport)
	check(t, err)
	_, err = sink.Write(state)
	check(t, errors.Join(err, sink.Close()))
	return filepath.Join(dir, "snapshots", sink.ID())
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
