package ondisk

import (
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"
)

type mock struct{ raft.MockFSM }

func open(dir string) (*store, error) {
	db, err := bbolt.Open(filepath.Join(dir, "db"), 0o600, nil)
	return &store{db: db}, err
}

func lockstepFSM(t testing.TB) raft.FSM {
	s, err := open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	return s
}
