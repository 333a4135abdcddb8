package layout

import (
	"os"
	"path/filepath"
	"strings"
)

// Names in a local cluster's directory. It also has a LockFile and a ModulesDir.
const (
	ClusterFile = "cluster.json"
	LogsDir     = "logs"
	// DisposableFile marks a cluster that was given no directory and was never continued, so that it may be removed.
	DisposableFile = "disposable"
)

// ClusterFormat is the version of ClusterFile.
const ClusterFormat = 1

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

// IsCheckpointName reports whether a name begins like that of a checkpoint, also a quarantined one.
func IsCheckpointName(name string) bool {
	return strings.HasPrefix(strings.TrimPrefix(name, QuarantinePrefix), CheckpointPrefix)
}
