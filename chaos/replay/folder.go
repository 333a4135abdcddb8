package replay

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/internal/replica/logstore"
	"github.com/lockstep-raft/lockstep/node"
)

// LogFile is the name of a replica's log.
const LogFile = layout.LogFile

// ErrInUse marks a folder that a running replica uses.
var ErrInUse = errors.New("is in use by another process: stop that replica first, or work on a copy")

// ErrNoReplica marks a folder that is not a replica's.
var ErrNoReplica = errors.New("is not a replica's data folder (it has no raft.db): name the folder of one replica, " +
	"such as RUN/n1, or that of a run")

// Folder is the data directory of a stopped replica, opened read-only. The replica cannot start until Close.
type Folder struct {
	Path          string
	Node, Cluster string // the node ID and cluster ID from node.json; empty without that file
	// Log is the replica's log. Reading a corrupt entry returns an error.
	Log raft.LogStore
	// Checkpoints are its checkpoint folders, oldest first.
	Checkpoints []string

	stable  raft.StableStore // the term and vote, with checksums
	readLog func(path string) (logstore.Store, error)
	closers []func() error
}

// OpenFolder opens a replica's data directory. It fails if the directory is in use (ErrInUse), is not a replica's
// (ErrNoReplica), is corrupt, or has another format version (*snapshot.VersionError).
func OpenFolder(path string) (*Folder, error) { return openFolder(path, logstore.Read) }

func openFolder(path string, readLog func(string) (logstore.Store, error)) (*Folder, error) {
	f := &Folder{Path: path, readLog: readLog}
	for name, needed := range map[string]bool{LogFile: true, layout.LockFile: false, layout.MetaFile: false} {
		info, err := os.Stat(filepath.Join(path, name))
		if errors.Is(err, fs.ErrNotExist) && !needed {
			continue
		}
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
			return nil, fmt.Errorf("%q %w", path, ErrNoReplica)
		}
		if err == nil && !info.Mode().IsRegular() { // opening a pipe would wait for its other end
			return nil, fmt.Errorf("%q %w: its %s is not a regular file", path, ErrNoReplica, name)
		}
	}
	if err := node.CheckVersions(path); err != nil {
		return nil, err
	}
	if err := f.open(); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

func (f *Folder) open() error {
	if err := f.lock(); err != nil {
		return err
	}
	if text, err := os.ReadFile(filepath.Join(f.Path, layout.MetaFile)); err == nil {
		var id struct{ Cluster, Node string }
		if json.Unmarshal(text, &id) == nil {
			f.Node, f.Cluster = id.Node, id.Cluster
		}
	}
	var err error
	if f.Checkpoints, err = ListCheckpoints(filepath.Join(f.Path, layout.CheckpointsDir)); err != nil {
		return err
	}
	return f.openLog()
}

// VerifyLog reads every log entry, the term and the vote, and returns an error if one is corrupt. It also returns the
// number of entries that it has verified.
func (f *Folder) VerifyLog() (entries uint64, err error) {
	first, firstErr := f.Log.FirstIndex()
	last, lastErr := f.Log.LastIndex()
	if err := errors.Join(firstErr, lastErr); err != nil {
		return 0, err
	}
	for index := max(first, 1); index <= last; index++ {
		if err := f.Log.GetLog(index, new(raft.Log)); errors.Is(err, raft.ErrLogNotFound) {
			return entries, fmt.Errorf("log entry %d is missing", index)
		} else if err != nil {
			return entries, err
		}
		entries++
	}
	_, err = logstore.ReadVote(f.stable)
	return entries, err
}

// Close closes the log and releases the lock.
func (f *Folder) Close() error {
	var errs []error
	for _, c := range slices.Backward(f.closers) {
		errs = append(errs, c())
	}
	f.closers = nil
	return errors.Join(errs...)
}

// ListCheckpoints returns the checkpoint directories in dir, oldest first, or none if dir does not exist. Of several
// checkpoints with the same log index it returns only the newest, which supersedes the others.
func ListCheckpoints(dir string) ([]string, error) {
	all, _, err := layout.Checkpoints(dir)
	var paths []string
	for i, c := range all {
		if i+1 == len(all) || all[i+1].Index != c.Index {
			paths = append(paths, filepath.Join(dir, c.String()))
		}
	}
	return paths, err
}
