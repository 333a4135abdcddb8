package serve

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
	"github.com/lockstep-raft/lockstep/internal/layout"
)

// Without --data, each start gets the next numbered folder in $XDG_STATE_HOME/lockstep/up/HASH, where HASH stands for
// the working directory. Numbers order the folders whatever the clock does. Such a folder has a layout.DisposableFile
// until its cluster is continued, and only folders with that file are ever removed.

// keptFolders is the number of disposable folders that a working directory keeps, including the newest.
const keptFolders = 3

// stateHome returns the base directory for state, as the XDG specification defines it.
func stateHome() (string, error) {
	if dir := os.Getenv("XDG_STATE_HOME"); filepath.IsAbs(dir) {
		return dir, nil
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return "", err
	}
	return filepath.Abs(filepath.Join(home, ".local", "state"))
}

// foldersHome returns the parent of the working directory's folders.
func foldersHome() (string, error) {
	state, err := stateHome()
	if err != nil {
		return "", err
	}
	working, err := os.Getwd()
	if err == nil {
		working, err = filepath.EvalSymlinks(working)
	}
	hash := sha256.Sum256([]byte(working))
	return filepath.Join(state, "lockstep", "up", fmt.Sprintf("%x", hash[:6])), err
}

// folderNumbers returns the numbers of the folders in home, in ascending order.
func folderNumbers(home string) (numbers []int, _ error) {
	entries, err := os.ReadDir(home)
	for _, e := range entries {
		if n, err := strconv.Atoi(e.Name()); err == nil && n > 0 {
			numbers = append(numbers, n)
		}
	}
	slices.Sort(numbers)
	return numbers, err
}

// newDisposableFolder creates the working directory's next folder, and returns its absolute path.
func newDisposableFolder() (string, error) {
	home, err := foldersHome()
	if err != nil {
		return "", err
	}
	if err := os.MkdirAll(home, 0o700); err != nil {
		return "", err
	}
	numbers, err := folderNumbers(home)
	if err != nil {
		return "", err
	}

	for n := slices.Max(append(numbers, 0)) + 1; ; n++ {
		dir := filepath.Join(home, strconv.Itoa(n))
		switch err := os.Mkdir(dir, 0o700); {
		case err == nil:
			const note = "A later cluster up may remove this folder, unless it is continued or this file is deleted.\n"
			return dir, os.WriteFile(filepath.Join(dir, layout.DisposableFile), []byte(note), 0o600)
		case !errors.Is(err, fs.ErrExist): // a start with another XDG_RUNTIME_DIR may have been faster
			return "", err
		}
	}
}

func isDisposable(dir string) bool { return layout.Has(dir, layout.DisposableFile) }

// removeOldFolders removes the disposable folders in home except the newest keptFolders, and returns their paths.
func removeOldFolders(home string) (removed []string, err error) {
	numbers, err := folderNumbers(home)
	var dirs []string
	for _, n := range numbers {
		if dir := filepath.Join(home, strconv.Itoa(n)); isDisposable(dir) {
			dirs = append(dirs, dir)
		}
	}

	for _, dir := range dirs[:max(len(dirs)-keptFolders, 0)] {
		isRemoved, removeErr := removeDisposable(dir)
		if isRemoved {
			removed = append(removed, dir)
		}
		err = errors.Join(err, removeErr)
	}
	return removed, err
}

// removeDisposable removes a folder unless it is in use or no longer disposable, and reports whether it did.
func removeDisposable(dir string) (bool, error) {
	// Replicas have locks of their own, since they may outlive their cluster's process or be started by hand.
	for _, path := range append(fsutil.Glob(dir, "*", layout.LockFile), filepath.Join(dir, layout.LockFile)) {
		lock, err := fsutil.TryLock(path, 0o600)
		if errors.Is(err, fsutil.ErrLocked) {
			return false, nil
		} else if err != nil {
			return false, err
		}
		defer lock.Close()
	}
	if !isDisposable(dir) {
		return false, nil
	}

	// The folder vanishes at once, so a start never finds half of it. If this process is killed, the next removal
	// clears the trash.
	trash, err := fsutil.MakeTempDir(filepath.Dir(dir), "trash-")
	if err != nil {
		return false, err
	}
	err = os.Rename(dir, filepath.Join(trash.Path, "folder"))
	return err == nil, errors.Join(err, trash.Remove())
}
