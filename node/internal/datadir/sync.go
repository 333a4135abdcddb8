package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
)

// syncNames makes the directory's own name durable, and the names in it that a starting replica relies on. The previous
// process may have been killed between a rename and its sync. A power loss could then take away a log or a checkpoint
// that this process has used for any length of time.
func (d *Dir) syncNames() error {
	dirs := []string{d.Path, d.File(CheckpointsDir)}
	reports, _ := os.ReadDir(d.File(EvidenceDir)) // usually there is none; FindEvidence reports other errors
	for _, e := range reports {
		dirs = append(dirs, d.File(EvidenceDir, e.Name()))
	}
	errs := []error{fsutil.SyncParents(d.Path)}
	for _, dir := range dirs {
		if info, err := os.Stat(dir); err != nil || !info.IsDir() {
			continue
		}
		if err := fsutil.SyncDir(dir); !errors.Is(err, fs.ErrPermission) { // its user reports that, with more context
			errs = append(errs, err)
		}
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("sync data folder: %w", err)
	}
	return nil
}

// mkdirSynced is like os.MkdirAll, but durable.
func mkdirSynced(path string) error {
	if err := os.MkdirAll(path, 0o700); err != nil {
		return err
	}
	return fsutil.SyncParents(path)
}
