package layout

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Names in a local cluster's directory. It also has a LockFile and a ModulesDir.
const (
	ClusterFile = "cluster.json"
	LogsDir     = "logs"
)

// Names in a replica's data directory.
const (
	MetaFile       = "node.json"
	LockFile       = "lock"
	JoiningFile    = "joining"
	LogFile        = "raft.db"
	CommitFile     = "commit"
	DeathsFile     = "deaths"
	CheckpointsDir = "checkpoints"
	ModulesDir     = "modules"
	EvidenceDir    = "evidence"
	QuarantineDir  = "set-aside"
	// LostCommitsFile is in a subdirectory of QuarantineDir.
	LostCommitsFile = "LOST-COMMITS"
)

// Names in CheckpointsDir.
const (
	CheckpointPrefix = "checkpoint-"
	QuarantinePrefix = "damaged-"
	TempPrefix       = "tmp-"
	OptionalPrefix   = "optional-"
	// ManifestFile is in each checkpoint.
	ManifestFile = "manifest"
	// ReasonFile is in a quarantined one.
	ReasonFile = "REASON"
)

// Has reports whether dir has a file or directory of that name.
func Has(dir, name string) bool {
	_, err := os.Stat(filepath.Join(dir, name))
	return err == nil
}

// Replicas returns the replicas' data directories among dir and its direct subdirectories, in that order. A
// subdirectory that this user may not enter is included, so that the caller reports it instead of overlooking a
// replica.
func Replicas(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	paths := []string{dir}
	for _, e := range entries {
		paths = append(paths, filepath.Join(dir, e.Name()))
	}
	return slices.DeleteFunc(paths, func(path string) bool { return !isReplica(path) }), nil
}

func isReplica(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, MetaFile))
	if errors.Is(err, fs.ErrPermission) {
		name := filepath.Base(dir)
		return name != "lost+found" && !strings.HasPrefix(name, ".")
	}
	return err == nil || Has(dir, LogFile)
}
