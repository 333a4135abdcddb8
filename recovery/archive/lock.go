package archive

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
)

func claimAndLock(dir string) (*fsutil.Lock, error) {
	if err := claim(dir); err != nil {
		return nil, err
	}
	lock, err := fsutil.TryLock(filepath.Join(dir, lockFile), 0o600)
	if errors.Is(err, fsutil.ErrLocked) {
		return nil, fmt.Errorf("another process is writing the archive %s", dir)
	}
	return lock, err
}

// reclaim creates the archive's folder again if it was moved or removed, as when a user rotates it.
func (w *Writer) reclaim() error {
	if w.lock.Current() {
		return nil
	}
	lock, err := claimAndLock(w.dir)
	if err != nil {
		return err
	}
	_ = w.lock.Close() // it locks the moved or removed folder
	w.lock = lock

	histories, err := list(w.dir, historyPattern)
	for _, h := range histories {
		w.histories = max(w.histories, h.number)
	}
	return err
}

func claim(dir string) error {
	if isHistory(dir) {
		return fmt.Errorf("%s is one history of an archive: name the archive's own folder", dir)
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("create the archive's folder: %w", err)
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	if !Is(dir) && slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return !fsutil.IsClutter(e.Name()) }) {
		return fmt.Errorf("%s is neither an archive nor empty: name a new folder", dir)
	}

	_ = os.Chmod(dir, 0o700) // a mount point may have another owner, and the folders below it are private anyway
	return fsutil.SyncParents(dir)
}
