package offline

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/lockstep-raft/lockstep/chaos/replay"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/node/logstore"
	"github.com/lockstep-raft/lockstep/recovery/replicadir"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// verifyLogs verifies the log of the replica whose folder is dir, or those of the replicas in a cluster's folder. A log
// that a replica has lost counts as corrupt.
func verifyLogs(dir string) (results []*checked, err error) {
	folders, err := replicadir.List(dir)
	if err != nil {
		return nil, err
	}

	var lost []*checked
	for _, folder := range folders {
		path := filepath.Join(folder.Path, layout.LogFile)
		if folder.HasLostLog {
			lost = append(lost, &checked{Path: path, Log: true, File: path, Fault: "the file is missing"})
		}
		if folder.HasLog {
			result, err := verifyLog(path)
			if err != nil {
				return nil, err
			}
			results = append(results, result)
		}
	}
	return append(results, lost...), nil
}

// verifyLog verifies a replica's log file. It skips the log of a running replica, and a folder of another format
// version. It returns an error only if the file could not be read.
func verifyLog(path string) (*checked, error) {
	result := &checked{Path: path, Log: true}
	folder, err := replay.OpenFolder(filepath.Dir(path))
	var corruption *logstore.DamageError
	switch {
	case errors.Is(err, replay.ErrInUse):
		result.Note = "its replica is running"
	case snapshot.IsOtherVersion(err):
		result.Note = err.Error()
	case errors.As(err, &corruption):
		result.File, result.Fault = path, fmt.Sprintf("page %d: %s", corruption.Page, corruption.Reason)
	case err != nil:
		return nil, fmt.Errorf("verify %s: %w", path, err)
	default:
		defer folder.Close()
		return verifyEntries(path, folder)
	}
	return result, nil
}

// verifyEntries verifies the contents of an open log. An I/O error says nothing about them, so it is returned.
func verifyEntries(path string, folder *replay.Folder) (*checked, error) {
	entries, err := folder.VerifyLog()
	if errors.As(err, new(*os.PathError)) {
		return nil, fmt.Errorf("verify %s: %w", path, err)
	}
	result := &checked{Path: path, Log: true, Sound: err == nil,
		valid: fmt.Sprintf("%d entries, the term and the vote", entries)}
	if err != nil {
		result.File, result.Fault = path, err.Error()
	}
	return result, nil
}
