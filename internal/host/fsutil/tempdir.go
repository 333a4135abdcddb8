package fsutil

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"sync"
)

// This file creates temporary directories that are cleaned up even if their process is killed.
//
// The owning process holds a lock on the file TEMPORARY in each directory. The kernel releases the lock when the
// process exits. The next call of MakeTempDir with the same parent and prefix finds the file unlocked and removes the
// directory.

// tempDirMark is the name of the file that marks a folder as temporary. It holds the owner's process ID.
const tempDirMark = "TEMPORARY"

// TempDir is a temporary folder of this process.
type TempDir struct {
	// Path is absolute if the parent is.
	Path string
	mark *Lock
}

// livingTempDirs keeps this process's TempDirs reachable. Otherwise the garbage collector could close a lock file and
// release its lock.
var livingTempDirs sync.Map

// MakeTempDir creates a directory in parent ("" means os.TempDir) whose name begins with prefix. It first removes those
// left by killed processes. The caller must call Remove or Keep.
func MakeTempDir(parent, prefix string) (*TempDir, error) {
	if parent == "" {
		parent = os.TempDir()
	}
	sweepTempDirs(parent, prefix)
	path, err := os.MkdirTemp(parent, prefix)
	if err != nil {
		return nil, fmt.Errorf("make a temporary folder: %w", err)
	}
	d := &TempDir{Path: path}
	livingTempDirs.Store(d, nil)
	if err := d.lock(); err != nil {
		return nil, errors.Join(fmt.Errorf("mark the temporary folder %s: %w", path, err), d.Remove())
	}
	return d, nil
}

// lock creates the marker file. It locks the file before renaming it into place, so that no other process can find it
// unlocked while this one is alive.
func (d *TempDir) lock() error {
	unnamed := filepath.Join(d.Path, tempDirMark+".new")
	var err error
	if d.mark, err = TryLock(unnamed, 0o644); err != nil {
		return err
	}
	if err := os.WriteFile(unnamed, []byte(strconv.Itoa(os.Getpid())+"\n"), 0o644); err != nil {
		return err
	}
	return os.Rename(unnamed, filepath.Join(d.Path, tempDirMark))
}

// Keep makes the directory permanent.
func (d *TempDir) Keep() error {
	if d.mark == nil {
		return nil
	}
	err := os.Remove(filepath.Join(d.Path, tempDirMark))
	return errors.Join(err, d.unlock())
}

// Remove removes the folder, even after Keep. It is not an error if the folder is already gone.
func (d *TempDir) Remove() error {
	return errors.Join(os.RemoveAll(d.Path), d.unlock())
}

func (d *TempDir) unlock() error {
	livingTempDirs.Delete(d)
	if d.mark == nil {
		return nil
	}
	err := d.mark.Close()
	d.mark = nil
	return err
}

// sweepTempDirs removes the directories of killed processes. Errors are ignored: either the directory belongs to
// another user, or the next process will try again.
func sweepTempDirs(parent, prefix string) {
	for _, name := range Glob(parent, prefix+"*", tempDirMark) {
		if lock, err := TryLockExisting(name); err == nil {
			os.RemoveAll(filepath.Dir(name))
			lock.Close()
		}
	}
}
