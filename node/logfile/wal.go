package logfile

import (
	"errors"

	"github.com/lockstep-raft/lockstep/internal/wal"
)

// walPageBytes turns an offset into the page that a DamageError names.
const walPageBytes = 4096

// checkWAL is Entries for a file of package wal, which checks its records when it is opened. Without each, no entry is read.
func checkWAL(path string, each func(index uint64, stored []byte) error) error {
	log, err := wal.Read(path)
	if damage, found := errors.AsType[*wal.DamageError](err); found {
		return bad(uint64(damage.Offset)/walPageBytes, "%s", damage.Reason)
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
