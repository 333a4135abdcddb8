package offline

import (
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/internal/recovery/replicadir"
)

// warnOfMissingMembers names the members of a local cluster that have no folder in dir.
func warnOfMissingMembers(c *cobra.Command, dir string) {
	cluster, err := replicadir.ReadCluster(dir)
	if err != nil { // another version may lay out its members differently
		return
	}
	for _, member := range cluster.Nodes {
		if path := filepath.Join(dir, member.ID); !isDir(path) {
			printWarnings(c, []string{path + " is left out: the folder of that member is missing"})
		}
	}
}

// warnOfMissingLogs names the replicas below dir that have no log to replay.
func warnOfMissingLogs(c *cobra.Command, dir string) {
	entries, _ := replicadir.List(dir) // the replay reports the error
	for _, e := range entries {
		if e.IsReplica && !e.HasLog && e.Path != dir {
			reason := "it has no log that can be read"
			if e.HasLostLog {
				reason = "it has lost its " + layout.LogFile
			}
			printWarnings(c, []string{fmt.Sprintf("%s is not replayed: %s", e.Path, reason)})
		}
	}
}
