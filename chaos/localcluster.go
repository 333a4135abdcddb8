package chaos

import (
	"github.com/lockstep-raft/lockstep/chaos/internal/localcluster"
	"github.com/lockstep-raft/lockstep/recovery/replicadir"
)

// Cluster is a running local cluster: a directory and one supervised process per replica.
type Cluster = localcluster.Cluster

// ClusterConfig configures StartCluster.
type ClusterConfig = localcluster.ClusterConfig

// Folder is a cluster's directory, locked by this process from OpenFolder until Close.
type Folder = localcluster.Folder

// Manifest is the content of a cluster's cluster.json.
type Manifest = localcluster.Manifest

// Member is a replica's name and addresses.
type Member = localcluster.Member

// ProcessState is the state of a replica's process.
type ProcessState = localcluster.ProcessState

// ProcessStatus is a snapshot of a replica's process.
type ProcessStatus = localcluster.ProcessStatus

// ErrFolder is wrapped by errors about a directory that cannot be used for the cluster.
var ErrFolder = localcluster.ErrFolder

// ErrPortInUse is wrapped by the error of a replica that could not listen.
var ErrPortInUse = localcluster.ErrPortInUse

// Cluster sizes.
const (
	DefaultNodes = localcluster.DefaultNodes // the default size of a new cluster
	MaxNodes     = localcluster.MaxNodes     // the largest supported cluster size
)

// Exit codes of a replica's process.
const (
	ExitStopped  = localcluster.ExitStopped  // stopped on request
	ExitDiverged = localcluster.ExitDiverged // its root differs from the leader's
	ExitFailed   = localcluster.ExitFailed   // a system failure or a panic
	ExitUnusable = localcluster.ExitUnusable // it could not start
)

// Process states. The last four are final.
const (
	ProcessRunning    = localcluster.ProcessRunning
	ProcessRestarting = localcluster.ProcessRestarting
	ProcessStopped    = localcluster.ProcessStopped
	ProcessDiverged   = localcluster.ProcessDiverged
	ProcessFailed     = localcluster.ProcessFailed
	ProcessUnusable   = localcluster.ProcessUnusable
)

// StartCluster starts the replicas' processes; use WaitReady to wait until they respond. The caller must call Close.
func StartCluster(c ClusterConfig) (*Cluster, error) { return localcluster.StartCluster(c) }

// ImportCluster creates a cluster in a new or empty directory. All its replicas start from the checkpoint.
func ImportCluster(checkpoint, dir string, nodes int) (members []Member, err error) {
	return localcluster.ImportCluster(checkpoint, dir, nodes)
}

// OpenFolder opens or creates a cluster's directory and locks it; "" creates a temporary one. Errors wrap ErrFolder.
func OpenFolder(path string) (*Folder, error) { return localcluster.OpenFolder(path) }

// HasCluster reports whether path contains a cluster.json, valid or not.
func HasCluster(path string) bool { return localcluster.HasCluster(path) }

// CheckVersions returns a *snapshot.VersionError if cluster.json or a replica's data has an unsupported version.
func CheckVersions(dir string) error { return localcluster.CheckVersions(dir) }

// CheckManifest is like CheckVersions, but checks only cluster.json.
func CheckManifest(dir string) error {
	_, err := replicadir.ReadCluster(dir)
	return err
}
