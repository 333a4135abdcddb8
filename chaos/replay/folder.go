package replay

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/internal/logstore"
	"github.com/lockstep-raft/lockstep/node"
)

// Names in a replica's data folder, as package node writes them.
const (
	// LogFile is the replica's log.
	LogFile = "raft.db"

	lockFile       = "lock"
	identityFile   = "node.json"
	checkpointsDir = "checkpoints"
	checkpointName = "checkpoint-"
	manifestFile   = "manifest"
)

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
	for name, needed := range map[string]bool{LogFile: true, lockFile: false, identityFile: false} {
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
	if text, err := os.ReadFile(filepath.Join(f.Path, identityFile)); err == nil {
		var id struct{ Cluster, Node string }
		if json.Unmarshal(text, &id) == nil {
			f.Node, f.Cluster = id.Node, id.Cluster
		}
	}
	var err error
	if f.Checkpoints, err = ListCheckpoints(filepath.Join(f.Path, checkpointsDir)); err != nil {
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
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("list checkpoints: %w", err)
	}
	type found struct {
		path  string
		order [3]uint64 // index, term, number
	}
	var all []found
	for _, e := range entries {
		if order, ok := parseCheckpointName(e.Name()); ok && e.IsDir() {
			all = append(all, found{filepath.Join(dir, e.Name()), order})
		}
	}
	slices.SortFunc(all, func(a, b found) int { return slices.Compare(a.order[:], b.order[:]) })
	var paths []string
	for i, c := range all {
		if i+1 == len(all) || all[i+1].order[0] != c.order[0] {
			paths = append(paths, c.path)
		}
	}
	return paths, nil
}

// parseCheckpointName reads checkpoint-INDEX-TERM-N.
func parseCheckpointName(name string) (order [3]uint64, ok bool) {
	rest, ok := strings.CutPrefix(name, checkpointName)
	parts := strings.Split(rest, "-")
	if !ok || len(parts) != len(order) {
		return order, false
	}
	for i, p := range parts {
		n, err := strconv.ParseUint(p, 10, 64)
		if err != nil {
			return order, false
		}
		order[i] = n
	}
	return order, true
}
