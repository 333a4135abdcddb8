package localcluster

import (
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
	"github.com/lockstep-raft/lockstep/internal/layout"
)

const (
	maxManifestSize = 1 << 20
	temporaryPrefix = "lockstep-run-"
)

// ErrFolder is wrapped by errors about a directory that holds other files, is in use, or has a different cluster size.
var ErrFolder = errors.New("data folder")

// Folder is a cluster's folder, locked for this process from OpenFolder to Close. Package layout lists
// its files.
type Folder struct {
	// Path is absolute. name is the path passed to OpenFolder, for error messages.
	Path string
	name string
	// Manifest is nil in a new directory until SetManifest is called.
	Manifest  *Manifest
	temporary *fsutil.TempDir // nil unless the directory is temporary
	closed    bool
	locks     []*fsutil.Lock
	ports     Ports
}

// OpenFolder opens or creates a cluster's directory, locks it and makes it private; "" creates a temporary one. A
// directory that is not empty must hold a valid cluster.json. Errors wrap ErrFolder.
func OpenFolder(path string) (*Folder, error) {
	if path == "" {
		return newTemporaryFolder()
	}
	abs, err := filepath.Abs(path)
	if err != nil {
		return nil, fmt.Errorf("%w %s: %w", ErrFolder, path, err)
	}
	f := &Folder{Path: abs, name: path}
	if err := f.open(); err != nil {
		return nil, errors.Join(fmt.Errorf("%w %s: %w", ErrFolder, path, err), f.Close())
	}
	return f, nil
}

func (f *Folder) open() error {
	if err := CheckVersions(f.Path); err != nil {
		return err
	}
	if err := os.MkdirAll(f.Path, 0o755); err != nil {
		return err
	}
	if err := f.checkOurs(); err != nil {
		return err
	}
	if err := f.lock(layout.LockFile); err != nil {
		return err
	}
	m, err := readManifest(filepath.Join(f.Path, layout.ClusterFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	f.Manifest = m

	// Only now is it known to be a cluster's folder. Each replica reports what stays open in its own.
	_ = fsutil.MakePrivate(f.Path)
	return f.keepContinued()
}

// keepContinued durably removes the mark by which a later cluster up could remove the cluster that is being continued.
func (f *Folder) keepContinued() error {
	if f.Manifest == nil || !layout.Has(f.Path, layout.DisposableFile) {
		return nil
	}
	if err := os.Remove(filepath.Join(f.Path, layout.DisposableFile)); err != nil {
		return err
	}
	return fsutil.SyncDir(f.Path)
}

// checkOurs returns an error if the folder holds anything other than a cluster. It writes nothing.
func (f *Folder) checkOurs() error {
	entries, err := os.ReadDir(f.Path)
	if err != nil {
		return err
	}
	foreign := ""
	for _, e := range entries {
		switch e.Name() {
		case layout.ClusterFile:
			return nil
		case layout.LockFile, layout.DisposableFile, layout.ClusterFile + ".tmp": // the temporary name of 0.2.0
		default:
			if !fsutil.IsTemp(e.Name(), layout.ClusterFile) && !fsutil.IsClutter(e.Name()) {
				foreign = e.Name()
			}
		}
	}
	if foreign != "" {
		return fmt.Errorf("it has no %s but other files (%s): it is not a cluster's folder; name a new or an empty one",
			layout.ClusterFile, foreign)
	}
	return nil
}

// lock locks a file in the directory exclusively. The kernel releases the lock when this process exits.
func (f *Folder) lock(name string) error {
	path := filepath.Join(f.Path, name)
	lock, err := fsutil.TryLock(path, 0o600)
	if errors.Is(err, fsutil.ErrLocked) {
		holder := "another process"
		if pid, readErr := os.ReadFile(path); readErr == nil && len(pid) > 0 && len(pid) < 16 {
			holder = "process " + strings.TrimSpace(string(pid))
		}
		return fmt.Errorf("it is in use by %s: stop that run first, or name another folder", holder)
	}
	if err != nil {
		return fmt.Errorf("lock %s: %w", name, err)
	}
	f.locks = append(f.locks, lock)
	return os.WriteFile(path, []byte(strconv.Itoa(os.Getpid())+"\n"), 0o600)
}

// HasCluster reports whether path contains a cluster.json, valid or not.
func HasCluster(path string) bool {
	_, err := os.Stat(filepath.Join(path, layout.ClusterFile))
	return path != "" && err == nil
}

// Temporary reports whether Close removes the directory.
func (f *Folder) Temporary() bool { return f.temporary != nil }

// Keep prevents a temporary directory from being removed.
func (f *Folder) Keep() error {
	if f.temporary == nil {
		return nil
	}
	err := f.temporary.Keep()
	f.temporary = nil
	return err
}

// DataPath returns a replica's data directory.
func (f *Folder) DataPath(id string) string { return filepath.Join(f.Path, id) }

// LogPath returns the file that receives a replica's standard output and error.
func (f *Folder) LogPath(id string) string { return filepath.Join(f.Path, layout.LogsDir, id+".log") }

// Close unlocks the folder, after removing it if it is temporary.
func (f *Folder) Close() error {
	if f.closed {
		return nil
	}
	f.closed = true
	errs := []error{f.ports.Close()} // first, so that the next process to lock the folder finds them free
	if f.temporary != nil {
		errs = append(errs, f.temporary.Remove())
	}
	for _, file := range f.locks {
		errs = append(errs, file.Close())
	}
	return errors.Join(errs...)
}

// newTemporaryFolder creates a folder that is removed when the run ends.
func newTemporaryFolder() (*Folder, error) {
	dir, err := fsutil.MakeTempDir("", temporaryPrefix)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrFolder, err)
	}
	f := &Folder{Path: dir.Path, name: dir.Path, temporary: dir}
	if err := f.lock(layout.LockFile); err != nil {
		return nil, errors.Join(fmt.Errorf("%w %s: %w", ErrFolder, dir.Path, err), f.Close())
	}
	return f, nil
}

// newClusterID generates a random cluster ID.
func newClusterID() string {
	var b [8]byte
	rand.Read(b[:]) // never fails
	return hex.EncodeToString(b[:])
}
