package node

import (
	"github.com/lockstep-raft/lockstep/node/internal/datadir"
	"github.com/lockstep-raft/lockstep/raftguard"
)

// Types that describe a data directory. For their fields, see package node/internal/datadir.
type (
	// DataDirError reports a data directory that the node must not use.
	DataDirError = datadir.DataDirError
	// Founding is the configuration for Import: the DataDir, ClusterID, ID and Members of the replica to create.
	Founding = datadir.ImportConfig
	// Evidence records what a replica knew when it detected a divergence.
	Evidence = datadir.Evidence
	// KnownDivergenceError reports that a data directory holds evidence of an earlier divergence.
	KnownDivergenceError = datadir.KnownDivergenceError
)

// Import creates a replica's data directory from a copy of a checkpoint, which it verifies in full. Use it to rebuild
// a cluster or to move a state to a new one. Every replica of the new cluster must be imported from the same
// checkpoint with the same members.
func Import(f Founding, checkpoint string) error { return datadir.Import(f, checkpoint) }

// CheckVersions returns a *snapshot.VersionError if the data directory, its log or a checkpoint has a version that
// this program cannot read. It changes nothing, and ignores missing and corrupt files.
func CheckVersions(dir string) error { return datadir.CheckVersions(dir) }

// StoredCommit returns the newest entry that the replica in a data directory knew to be committed, or zero.
func StoredCommit(dir string) raftguard.Position { return datadir.StoredCommit(dir) }

// Rescue returns the `cluster import` command line that rebuilds replica id from whatever is readable in the data
// directory source. folder is the path of the new data directory. The operator runs such a command for each member,
// with the same source.
func Rescue(source, folder, cluster, id string, members []string) string {
	return datadir.Rescue(source, folder, cluster, id, members)
}
