package storedstate

import (
	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/recovery/replicadir"
)

// LaterRounds returns the greatest number of rounds that a replica's log at or in dir has after a log index. It leaves
// out the logs that cannot be read, and reports whether there was one. That of a running replica cannot.
func LaterRounds(dir string, index uint64) (most uint64, unread bool) {
	folders, err := replicadir.List(dir)
	unread = err != nil
	for _, folder := range folders {
		if !folder.IsReplica {
			continue
		}
		rounds, err := roundsAfter(folder.Path, index)
		most = max(most, rounds)
		unread = unread || err != nil
	}
	return most, unread
}

func roundsAfter(replica string, index uint64) (rounds uint64, err error) {
	folder, err := replicadir.Open(replica)
	if err != nil {
		return 0, err
	}
	defer folder.Close()

	first, last, err := replicadir.Ends(folder.Log)
	for i := max(first, index+1); i <= last && err == nil; i++ {
		var entry raft.Log
		if err = folder.Log.GetLog(i, &entry); err == nil && entry.Type == raft.LogCommand {
			rounds++
		}
	}
	return rounds, err
}
