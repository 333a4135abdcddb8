package datadir

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/node/logstore"
	"github.com/lockstep-raft/lockstep/raftguard"
)

// OpenLog opens the store for the log, term and vote. It does not add the checksums of package raftguard. kind applies
// only if the file is created. If the file was evidently deleted (see mayCreateLog), the error matches
// raftguard.IsLoss.
func (d *Dir) OpenLog(kind logstore.Kind) (logstore.Store, error) {
	if isMissing(d.File(RaftFile)) {
		if err := d.mayCreateLog(); err != nil {
			return nil, err
		}
	}
	log, err := logstore.Open(d.File(RaftFile), kind)
	if err != nil {
		return nil, err
	}
	if err := d.update(func(i *Meta) { i.Unopened = false }); err != nil {
		return nil, errors.Join(err, log.Close())
	}
	return log, nil
}

// mayCreateLog is called before a missing log file is created. It returns an error if the log must have been deleted:
// the replica has checkpoints and is not joining. Package raftguard cannot detect this, because in a restored cluster
// the directory then looks as if it had just been imported. If the log may be created, mayCreateLog raises the
// directory's format.
func (d *Dir) mayCreateLog() error {
	joining, err := d.Joining()
	if err != nil {
		return err
	}
	if !joining && !d.metadata().Unopened && d.hasCheckpoint() {
		return &raftguard.StableError{Key: "CurrentTerm", Err: fmt.Errorf("it is gone, with %s", RaftFile)}
	}
	return d.RaiseFormat()
}

func (d *Dir) hasCheckpoint() bool {
	// Errors are ignored: opening the checkpoint store has already reported them.
	entries, _ := os.ReadDir(d.File(CheckpointsDir))
	return slices.ContainsFunc(entries, func(e os.DirEntry) bool {
		return strings.HasPrefix(e.Name(), layout.CheckpointPrefix)
	})
}
