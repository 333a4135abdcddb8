package storemodel

import (
	"errors"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/sweep"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// unsynced is a file system whose syncs do nothing, which makes it fast. fault may change or refuse a write.
type unsynced struct {
	snapshot.OS
	fault func(path string, b []byte) ([]byte, error)
}

func (unsynced) SyncDir(string) error { return nil }

func (fs unsynced) Create(path string) (snapshot.File, error) {
	f, err := fs.OS.Create(path)
	return unsyncedFile{f, fs, path}, err
}

type unsyncedFile struct {
	snapshot.File
	fs   unsynced
	path string
}

func (unsyncedFile) Sync() error { return nil }

func (f unsyncedFile) WriteAt(b []byte, off int64) (n int, err error) {
	if f.fs.fault != nil {
		if b, err = f.fs.fault(f.path, b); err != nil {
			return 0, err
		}
	}
	return f.File.WriteAt(b, off)
}

func runOn(t *testing.T, seed uint64, fs unsynced) error {
	return Run(t.Context(), Config{Seed: seed, Dir: t.TempDir(), FS: fs, OnStep: func() error { return nil }})
}

func TestCorrectStoresAgree(t *testing.T) {
	for seed := range sweep.Size[uint64](3, 10) {
		if err := runOn(t, seed, unsynced{}); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

func TestBrokenStoresFail(t *testing.T) {
	for want, fault := range map[string]func(string, []byte) ([]byte, error){
		"send it": func(path string, b []byte) ([]byte, error) {
			if strings.Contains(path, "follower/transfer-") {
				return nil, errors.New("refused")
			}
			return b, nil
		},
		"table": func(path string, b []byte) ([]byte, error) {
			if strings.HasSuffix(path, "/table") {
				return make([]byte, len(b)), nil
			}
			return b, nil
		},
	} {
		if err := runOn(t, 1, unsynced{fault: fault}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}
