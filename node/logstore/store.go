//go:build unix

package logstore

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"
	bbolterrors "go.etcd.io/bbolt/errors"

	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
	"github.com/lockstep-raft/lockstep/node/internal/wal"
	"github.com/lockstep-raft/lockstep/raftguard"
)

// Open opens a log file of either kind for writing. A missing file is created with the given kind. Corruption is
// reported as a *DamageError.
func Open(path string, kind Kind) (Store, error) {
	// Check first: on a corrupt page bbolt panics, in a goroutine of its own.
	err := Check(path)
	if errors.Is(err, fs.ErrNotExist) {
		err = create(path, kind)
	}
	if err != nil {
		return nil, err
	}
	return open(path, wal.Open, writeOptions())
}

func writeOptions() *bbolt.Options {
	return &bbolt.Options{Timeout: time.Second, NoFreelistSync: true, FreelistType: bbolt.FreelistMapType}
}

// create makes an empty log atomically: a file that a crash left half written would count as corrupt.
func create(path string, kind Kind) error {
	if kind == WAL {
		return wal.Create(path)
	}
	temp := path + ".new"
	if err := os.RemoveAll(temp); err != nil {
		return err
	}
	store, err := open(temp, wal.Open, writeOptions())
	if err != nil {
		return err
	}
	if err := store.Close(); err != nil {
		return err
	}
	if err := os.Rename(temp, path); err != nil {
		return err
	}
	return fsutil.SyncDir(filepath.Dir(path))
}

// Read opens a log file of either kind read-only. Corruption is reported as a *DamageError.
func Read(path string) (Store, error) {
	store, err := open(path, wal.Read, &bbolt.Options{ReadOnly: true, Timeout: time.Second})
	if errors.Is(err, bbolterrors.ErrTimeout) {
		return nil, ErrInUse
	}
	// A read-only open locks the file, but bbolt validates only the first pages and trusts the rest.
	if corruption := Check(path); corruption != nil {
		if err == nil {
			_ = store.Close() // it was only read
		}
		return nil, corruption
	}
	return store, err
}

// Salvage is like Read, but also opens a log whose file header is corrupt. The newest write may then be missing, so use
// the result only to recover data, never to run a replica. If nothing can be salvaged, it returns the error of Read.
func Salvage(path string) (Store, error) {
	store, err := Read(path)
	if !errors.As(err, new(*DamageError)) {
		return store, err
	}
	if CheckSalvageable(path) == nil {
		if store, err := open(path, wal.Read, &bbolt.Options{ReadOnly: true, Timeout: time.Second}); err == nil {
			return store, nil
		}
	} else if log, err := wal.Salvage(path); err == nil {
		return decoding{log}, nil
	}
	return nil, err
}

func open(path string, openWAL func(string) (*wal.Log, error), options *bbolt.Options) (store Store, err error) {
	if KindOf(path) == WAL {
		store, err = openWAL(path)
	} else {
		var bolt boltStore
		bolt.BoltStore, err = raftboltdb.New(raftboltdb.Options{Path: path, BoltOptions: options})
		store = bolt
	}
	if err != nil {
		return nil, fmt.Errorf("open log %s: %w", path, err)
	}
	return decoding{store}, nil
}

// boltStore is the Store of the kind Bolt.
type boltStore struct{ *raftboltdb.BoltStore }

// ReusableBytes implements Store.
func (b boltStore) ReusableBytes() uint64 { return uint64(b.Stats().FreeAlloc) }

// decoding wraps a log whose file structure was verified, and reports an entry that cannot be decoded as corrupt.
type decoding struct{ Store }

// GetLog implements raft.LogStore. It returns raft.ErrLogNotFound and the errors of a closed or failing file unchanged.
// Any other error becomes a *raftguard.EntryError.
func (d decoding) GetLog(index uint64, entry *raft.Log) error {
	err := d.Store.GetLog(index, entry)
	if err == nil || errors.Is(err, raft.ErrLogNotFound) ||
		errors.Is(err, bbolterrors.ErrDatabaseNotOpen) || errors.As(err, new(*os.PathError)) {
		return err
	}
	return &raftguard.EntryError{Index: index, Err: err}
}
