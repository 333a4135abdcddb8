package main

import (
	"errors"
	"fmt"
	"hash/fnv"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
)

// folder is a run's temporary directory. It starts empty, and has the same name each time the run is repeated.
type folder struct {
	path  string
	lock  *fsutil.Lock
	spare bool // a concurrent run holds the usual name, so this directory has another
}

// emptyFolder creates a run's temporary directory. Concurrent runs of the same seed and program get different ones.
func emptyFolder(o *config, seed uint64) (*folder, error) {
	here, _ := os.Getwd()
	h := fnv.New64a()
	fmt.Fprintln(h, seed, here, filepath.Base(o.program[0]), strings.Join(o.program[1:], "\x00"))
	all := filepath.Join(os.TempDir(), fmt.Sprintf("exactly-%d", os.Getuid()))
	const most = 1000
	for i := range uint64(most) { // names are short: a socket's path may have 107 bytes
		path := filepath.Join(all, fmt.Sprintf("%08x", uint32(h.Sum64()>>32+i)))
		lock, err := lockFile(path + ".lock")
		if errors.Is(err, fsutil.ErrLocked) {
			continue
		}
		if err != nil {
			return nil, err
		}
		if err := os.RemoveAll(path); err != nil { // a killed run may have left something
			return nil, err
		}
		return &folder{path, lock, i > 0}, os.Mkdir(path, 0o700)
	}
	return nil, fmt.Errorf("%d runs of this program are already active in %s", most, all)
}

// lockFile creates and locks a file. It retries if the previous holder removes the file or its directory meanwhile.
func lockFile(path string) (*fsutil.Lock, error) {
	for {
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			return nil, err
		}
		lock, err := fsutil.TryLock(path, 0o600)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil || lock.Current() {
			return lock, err
		}
		_ = lock.Close()
	}
}

func (f *folder) remove() {
	_ = os.RemoveAll(f.path)
	_ = os.Remove(f.path + ".lock")
	_ = f.lock.Close()
	// The parent is shared by all runs, so removing it succeeds only for the last one.
	_ = os.Remove(filepath.Dir(f.path))
}
