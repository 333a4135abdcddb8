package logstore

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/node/internal/wal"
)

// Kind names a store.
type Kind string

// The log stores. WAL syncs once per append, Bolt twice.
const (
	WAL  Kind = "wal"
	Bolt Kind = "bolt"
)

// Validate returns an error if k is not a known store.
func (k Kind) Validate() error {
	if k != WAL && k != Bolt {
		return fmt.Errorf("the log store is %q, must be %s or %s", string(k), WAL, Bolt)
	}
	return nil
}

// KindOf returns the kind of a log file. Any file that is not in package wal's format is assumed to be Bolt.
func KindOf(path string) Kind {
	file, err := os.Open(path)
	if err != nil {
		return Bolt
	}
	defer file.Close()
	if wal.Is(file) {
		return WAL
	}
	return Bolt
}

// Store is an open log file. Its entries and values carry the checksums of package raftguard, but the Store does not
// verify them.
type Store interface {
	raft.LogStore
	raft.StableStore
	io.Closer
	// ReusableBytes returns the space in the file that new entries can take. The file never shrinks.
	ReusableBytes() uint64
}

// ErrInUse means that another process has locked the file.
var ErrInUse = errors.New("the log is in use")
