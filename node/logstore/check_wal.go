package logstore

import (
	"errors"

	"github.com/lockstep-raft/lockstep/node/internal/wal"
)

// walPageBytes is the page size used to convert an offset into DamageError.Page.
const walPageBytes = 4096

// checkWAL implements CheckedEntries for a file of package wal, which verifies its records on open. With a nil
// callback, no entries are read.
func checkWAL(path string, each func(index uint64, stored []byte) error) error {
	log, err := wal.Read(path)
	if corruption, found := errors.AsType[*wal.DamageError](err); found {
		return bad(uint64(corruption.Offset)/walPageBytes, "%s", corruption.Reason)
	}
	if err != nil {
		return err
	}
	defer log.Close()
	if each == nil {
		return nil
	}
	return log.Entries(each)
}
