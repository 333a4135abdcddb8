package offline

import (
	"fmt"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/recovery/replicadir"
)

// warnOfMissingMembers names the members of a local cluster that have no data in dir, and reports whether there is one.
func warnOfMissingMembers(c *cobra.Command, dir string) (isMissing bool) {
	cluster, err := replicadir.ReadCluster(dir)
	if err != nil { // another version may lay out its members differently
		return false
	}
	entries, _ := replicadir.List(dir) // the caller reports the error

	for _, member := range cluster.Nodes {
		path := filepath.Join(dir, member.ID)
		if !slices.ContainsFunc(entries, func(e replicadir.Entry) bool { return e.Path == path && e.IsReplica }) {
			printWarnings(c, []string{path + " is left out: the data of that member is missing"})
			isMissing = true
		}
	}
	return isMissing
}

// warnOfMissingLogs names the replicas below dir that have no log to replay, and reports whether one had a log.
func warnOfMissingLogs(c *cobra.Command, dir string) (isLost bool) {
	entries, _ := replicadir.List(dir) // the replay reports the error
	for _, e := range entries {
		if !e.IsReplica || e.HasLog || e.Path == dir {
			continue
		}

		reason := "it has no log that can be read"
		if e.HasLostLog {
			reason = "it has lost its " + layout.LogFile
		}
		printWarnings(c, []string{fmt.Sprintf("%s is not replayed: %s", e.Path, reason)})

		// A restored member has no log until its first start.
		isNew := replicadir.ReadMeta(e.Path).Node != "" && !replicadir.HasJoined(e.Path)
		isLost = isLost || !isNew
	}
	return isLost
}
