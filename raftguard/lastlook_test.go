package raftguard

import (
	"bytes"
	"errors"
	"io"
	"testing"

	"github.com/hashicorp/raft"
)

func TestLastLook(t *testing.T) {
	store := raft.NewInmemStore()
	for i := uint64(1); i <= 20; i++ {
		if err := store.StoreLog(&raft.Log{Index: i, Term: 3}); err != nil {
			t.Fatal(err)
		}
	}
	for name, tc := range map[string]struct {
		index, term, applied uint64
		want                 error
		conflict             bool
	}{
		"beyond the log":    {index: 30, term: 5, applied: 10},
		"in the log, same":  {index: 15, term: 3, applied: 10},
		"in the log, other": {index: 15, term: 5, applied: 10, want: errConflict, conflict: true},
		"applied meanwhile": {index: 10, term: 3, applied: 12, want: errStaleInstall},
	} {
		var ended error
		g := &installGuard{log: store, onConflict: func(err error) { ended = err }}
		g.attach(beaten{term: 5, applied: tc.applied})
		r := g.checkedReader(bytes.NewReader([]byte("stream")), &raft.InstallSnapshotRequest{LastLogIndex: tc.index, LastLogTerm: tc.term})
		text, err := io.ReadAll(r)
		if !errors.Is(err, tc.want) || (ended != nil) != tc.conflict {
			t.Errorf("%s: %v, ended by %v, want %v", name, err, ended, tc.want)
		}
		rest, err := io.ReadAll(r)
		if err != nil || string(text)+string(rest) != "stream" {
			t.Errorf("%s: drained %q, %v", name, string(text)+string(rest), err)
		}
	}
}
