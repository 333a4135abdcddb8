package kv

import (
	"maps"
	"testing"

	"github.com/hashicorp/raft"
)

// This is the usual test of a snapshot. It restores into a new instance, and so passes despite the bug.
func TestSnapshotRestoresTheValues(t *testing.T) {
	original := newStore()
	for _, entry := range []string{
		`{"op":"set","key":"a","value":"1"}`,
		`{"op":"set","key":"b","value":"2"}`,
		`{"op":"delete","key":"a"}`,
	} {
		if reply := original.Apply(&raft.Log{Data: []byte(entry)}); reply != nil {
			t.Fatalf("%s returned %v", entry, reply)
		}
	}

	snapshots := raft.NewInmemSnapshotStore()
	sink, err := snapshots.Create(raft.SnapshotVersionMax, 3, 1, raft.Configuration{}, 0, nil)
	if err != nil {
		t.Fatal(err)
	}
	saved, err := original.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	if err := saved.Persist(sink); err != nil {
		t.Fatal(err)
	}

	_, reader, err := snapshots.Open(sink.ID())
	if err != nil {
		t.Fatal(err)
	}
	restored := newStore()
	if err := restored.Restore(reader); err != nil {
		t.Fatal(err)
	}
	if want := map[string]string{"b": "2"}; !maps.Equal(restored.values, want) {
		t.Errorf("restored %v, want %v", restored.values, want)
	}
}
