package offline

import (
	"errors"
	"os"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/replay"
	"github.com/lockstep-raft/lockstep/raftguard"
)

// unreadableLog has one entry, whose read fails with err.
type unreadableLog struct {
	raft.LogStore
	err error
}

func (unreadableLog) FirstIndex() (uint64, error)      { return 1, nil }
func (unreadableLog) LastIndex() (uint64, error)       { return 1, nil }
func (l unreadableLog) GetLog(uint64, *raft.Log) error { return l.err }

// An operator discards a log that is reported as corrupt, so a failing disk must not get that verdict.
func TestVerifyTellsIOErrorsFromCorruption(t *testing.T) {
	failing := &os.PathError{Op: "read", Path: "raft.db", Err: syscall.EIO}
	result, err := verifyEntries("raft.db", &replay.Folder{Log: unreadableLog{err: failing}})
	if !errors.Is(err, syscall.EIO) {
		t.Errorf("an I/O error gave %+v, %v; want the error", result, err)
	}
	for _, corruption := range []error{&raftguard.EntryError{Index: 1, Err: errors.New("bad checksum")}, raft.ErrLogNotFound} {
		result, err := verifyEntries("raft.db", &replay.Folder{Log: unreadableLog{err: corruption}})
		if err != nil || result.Sound || result.Fault == "" {
			t.Errorf("%v gave %+v, %v; want a corrupt log", corruption, result, err)
		}
	}
}
