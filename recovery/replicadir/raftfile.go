//go:build unix

package replicadir

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/node/logstore"
	"github.com/lockstep-raft/lockstep/raftguard"
)

// lock takes a shared lock on the file that a running replica locks exclusively. A copied directory may lack the file.
func (f *Folder) lock() error {
	lock, err := fsutil.TryLockShared(filepath.Join(f.Path, layout.LockFile))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case errors.Is(err, fsutil.ErrLocked):
		return fmt.Errorf("%s %w", f.Path, ErrInUse)
	case err != nil:
		return fmt.Errorf("lock %s: %w", f.Path, err)
	}
	f.closers = append(f.closers, lock.Close)
	return nil
}

func (f *Folder) openLog(read func(string) (logstore.Store, error)) error {
	log, err := read(filepath.Join(f.Path, layout.LogFile))
	switch {
	case errors.Is(err, logstore.ErrInUse):
		return fmt.Errorf("%s %w", f.Path, ErrInUse)
	case errors.As(err, new(*logstore.DamageError)):
		return fmt.Errorf("%w; take the folder of another replica", err)
	case err != nil:
		return err
	}
	f.closers = append(f.closers, log.Close)
	f.Log, f.stable = raftguard.CheckedLog(log), raftguard.StrictStable(log)
	return nil
}
