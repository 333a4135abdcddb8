package replicadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
	"github.com/lockstep-raft/lockstep/internal/layout"
)

// Entry is a folder that may hold a state.
type Entry struct {
	Path string
	// IsReplica is also set for a subfolder that this user may not enter, so that no replica is overlooked.
	IsReplica bool
	// HasLostLog is set for a replica that had a log, and has none now. Its checkpoints may lack acknowledged rounds.
	HasLog, HasLostLog bool
}

// List returns dir, and then the replicas directly below it. In a local cluster's folder, it also returns the other
// subfolders, since a member may have nothing left but checkpoints.
func List(dir string) ([]Entry, error) {
	files, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}

	entries := []Entry{describe(dir)}
	isCluster := layout.Has(dir, layout.ClusterFile)
	for _, file := range files {
		if e := describe(filepath.Join(dir, file.Name())); e.IsReplica || (isCluster && mayBeMember(e.Path)) {
			entries = append(entries, e)
		}
	}
	return entries, nil
}

// WithLog returns the paths of the entries of List that have a log. It returns none if dir cannot be read.
func WithLog(dir string) (paths []string) {
	entries, _ := List(dir)
	for _, e := range entries {
		if e.HasLog {
			paths = append(paths, e.Path)
		}
	}
	return paths
}

func describe(path string) Entry {
	name := filepath.Base(path)
	_, err := os.Stat(filepath.Join(path, layout.MetaFile))
	isHidden := errors.Is(err, fs.ErrPermission) && name != "lost+found" && !strings.HasPrefix(name, ".")

	e := Entry{Path: path, HasLog: layout.Has(path, layout.LogFile)}
	e.IsReplica = err == nil || e.HasLog || isHidden

	// A folder that was restored and never started has no log yet. It is joining, or has never been locked.
	e.HasLostLog = !e.HasLog && layout.Has(path, layout.LockFile) && HasJoined(path)
	return e
}

func mayBeMember(path string) bool {
	name := filepath.Base(path)
	info, err := os.Stat(path)
	return err == nil && info.IsDir() && !fsutil.IsClutter(name) && name != layout.CheckpointsDir &&
		!layout.IsCheckpointName(name)
}
