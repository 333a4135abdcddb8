package replicadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/node/logstore"
	"github.com/lockstep-raft/lockstep/snapshot"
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
	closers []func() error
}

// Open opens a replica's data directory. It fails if the directory is in use (ErrInUse), is not a replica's
// (ErrNoReplica), is corrupt, or has another format version (*snapshot.VersionError).
func Open(path string) (*Folder, error) { return openFolder(path, logstore.Read) }

// Salvage is like Open, but reads what it can of a corrupt log file, and returns that corruption apart. If nothing can
// be read, the log is empty.
func Salvage(path string) (f *Folder, corruption, err error) {
	if f, corruption = Open(path); !errors.As(corruption, new(*logstore.DamageError)) {
		return f, nil, corruption
	}
	if f, err = openFolder(path, logstore.Salvage); !errors.As(err, new(*logstore.DamageError)) {
		return f, corruption, err
	}

	checkpoints, listErr := ListCheckpoints(filepath.Join(path, layout.CheckpointsDir))
	return &Folder{Path: path, Log: raft.NewInmemStore(), Checkpoints: checkpoints}, err, listErr
}

func openFolder(path string, readLog func(string) (logstore.Store, error)) (*Folder, error) {
	f := &Folder{Path: path}
	for name, needed := range map[string]bool{layout.LogFile: true, layout.LockFile: false, layout.MetaFile: false} {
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

	meta := ReadMeta(path)
	f.Node, f.Cluster = meta.Node, meta.Cluster
	err := f.lock()
	if err == nil {
		f.Checkpoints, err = ListCheckpoints(filepath.Join(path, layout.CheckpointsDir))
	}
	if err == nil {
		err = f.openLog(readLog)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// VerifyLog reads every log entry, the term and the vote, and returns an error if one is corrupt. It also returns the
// number of entries that it has verified.
func (f *Folder) VerifyLog() (entries uint64, err error) {
	first, last, err := Ends(f.Log)
	if err != nil {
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

// ReadManifest returns a checkpoint's manifest, after verifying everything but the pages.
func ReadManifest(path string) (snapshot.Manifest, error) {
	c, err := snapshot.OpenDir(path)
	if err != nil {
		return snapshot.Manifest{}, err
	}
	return c.Manifest, c.Close()
}

// Log is the read-only part of a raft.LogStore.
type Log interface {
	FirstIndex() (uint64, error)
	LastIndex() (uint64, error)
	GetLog(index uint64, entry *raft.Log) error
}

// Ends returns the first and the last index of a log, or zeros if it is empty.
func Ends(log Log) (first, last uint64, _ error) {
	first, firstErr := log.FirstIndex()
	last, lastErr := log.LastIndex()
	return first, last, errors.Join(firstErr, lastErr)
}

// ReadRound returns the round in a log entry, or nil if the entry is not a round.
func ReadRound(log Log, index uint64) (*fsm.Round, error) {
	var entry raft.Log
	if err := log.GetLog(index, &entry); err != nil || entry.Type != raft.LogCommand {
		return nil, err
	}
	return fsm.DecodeRound(entry.Data)
}
