// Package tempdir creates temporary directories that are cleaned up even if their process is killed.
//
// The owning process holds a lock on the file TEMPORARY in each directory. The kernel releases the lock when the
// process exits. The next call of Make with the same parent and prefix finds the file unlocked and removes the
// directory.
package tempdir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"sync"

	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
)

// mark is the name of the file that marks a folder as temporary. It holds the owner's process ID.
const mark = "TEMPORARY"

// Dir is a temporary folder of this process.
type Dir struct {
	// Path is absolute if the parent is.
	Path string
	mark *fsutil.Lock
}

// living keeps this process's Dirs reachable. Otherwise the garbage collector could close a lock file and release its
// lock.
var living sync.Map

// Make creates a directory in parent ("" means os.TempDir) whose name begins with prefix. It first removes those left
// by killed processes. The caller must call Remove or Keep.
func Make(parent, prefix string) (*Dir, error) {
	if parent == "" {
		parent = os.TempDir()
	}
	sweep(parent, prefix)
	path, err := os.MkdirTemp(parent, prefix)
	if err != nil {
		return nil, fmt.Errorf("make a temporary folder: %w", err)
	}
	d := &Dir{Path: path}
	living.Store(d, nil)
	if err := d.lock(); err != nil {
		return nil, errors.Join(fmt.Errorf("mark the temporary folder %s: %w", path, err), d.Remove())
	}
	return d, nil
}

// lock creates the marker file. It locks the file before renaming it into place, so that no other process can find it
// unlocked while this one is alive.
func (d *Dir) lock() error {
	unnamed := filepath.Join(d.Path, mark+".new")
	var err error
	if d.mark, err = fsutil.TryLock(unnamed, 0o644); err != nil {
		return err
	}
	if err := os.WriteFile(unnamed, []byte(strconv.Itoa(os.Getpid())+"\n"), 0o644); err != nil {
		return err
	}
	return os.Rename(unnamed, filepath.Join(d.Path, mark))
}

// Keep makes the directory permanent.
func (d *Dir) Keep() error {
	if d.mark == nil {
		return nil
	}
	err := os.Remove(filepath.Join(d.Path, mark))
	return errors.Join(err, d.unlock())
}

// Remove removes the folder, even after Keep. It is not an error if the folder is already gone.
func (d *Dir) Remove() error {
	return errors.Join(os.RemoveAll(d.Path), d.unlock())
}

func (d *Dir) unlock() error {
	living.Delete(d)
	if d.mark == nil {
		return nil
	}
	err := d.mark.Close()
	d.mark = nil
	return err
}

// sweep removes the directories of killed processes. Errors are ignored: either the directory belongs to another user,
// or the next process will try again.
func sweep(parent, prefix string) {
	for _, name := range fsutil.Glob(parent, prefix+"*", mark) {
		if lock, err := fsutil.TryLockExisting(name); err == nil {
			os.RemoveAll(filepath.Dir(name))
			lock.Close()
		}
	}
}
