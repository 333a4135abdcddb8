//go:build unix

package replay

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/lockstep-raft/lockstep/internal/logstore"
	"github.com/lockstep-raft/lockstep/node/logfile"
	"github.com/lockstep-raft/lockstep/raftguard"
)

// lock shares the lock that a running replica holds alone. A folder that was copied without it has nobody to keep out.
func (f *Folder) lock() error {
	file, err := os.Open(filepath.Join(f.Path, lockFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("lock %s: %w", f.Path, err)
	}
	f.closers = append(f.closers, file.Close)
	err = syscall.Flock(int(file.Fd()), syscall.LOCK_SH|syscall.LOCK_NB)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return fmt.Errorf("%s %w", f.Path, ErrInUse)
	}
	if err != nil {
		return fmt.Errorf("lock %s: %w", f.Path, err)
	}
	return nil
}

func (f *Folder) openLog() error {
	log, err := f.readLog(filepath.Join(f.Path, LogFile))
	switch {
	case errors.Is(err, logstore.ErrInUse):
		return fmt.Errorf("%s %w", f.Path, ErrInUse)
	case errors.As(err, new(*logfile.DamageError)):
		return fmt.Errorf("%w; take the folder of another replica", err)
	case err != nil:
		return err
	}
	f.closers = append(f.closers, log.Close)
	f.Log = raftguard.CheckedLog(log)
	return nil
}
