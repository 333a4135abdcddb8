package datadir

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// CheckMembers refuses to start a replica that is told of other members than those in its log: it would take part in elections of a cluster that its data
// is not of. Addresses may differ. Once the members were changed, the stored ones count, whatever it is told.
func (d *Dir) CheckMembers(peers []wire.Peer, logs raft.LogStore, checkpoints raft.SnapshotStore) error {
	if d.Roster() != nil {
		return nil
	}
	told := make([]string, 0, len(peers))
	for _, peer := range peers {
		told = append(told, peer.ID)
	}
	slices.Sort(told)
	stored := d.metadata().Members
	if stored == nil {
		stored = storedMembers(logs, checkpoints)
	}
	switch {
	case len(stored) == 0: // the folder is new, or what it holds cannot be read, which others find out
		return nil
	case slices.Equal(stored, told):
		return d.update(func(i *Meta) { i.Members = stored })
	}
	reason := fmt.Sprintf("is of a cluster with the members %s, and this node was told of %s: start it with the --peer names of the first list",
		strings.Join(stored, ", "), strings.Join(told, ", "))
	if !hasRounds(logs, checkpoints) {
		return &DataDirError{d.Path, reason + ", or remove the folder, which holds no data yet"}
	}
	reason += ". Members change with cluster member while the cluster runs. If it cannot run, stop them all, make a new folder for each where it runs, and start them with those:"
	for _, id := range told {
		reason += "\n  " + Rescue(d.Path, d.Path+"-"+id, d.metadata().Cluster, id, told)
	}
	return &DataDirError{d.Path, reason}
}

// storedMembers are those of the newest membership in the log, or else in the newest checkpoint, ascending; none if there is none, or if it is not the first.
func storedMembers(logs raft.LogStore, checkpoints raft.SnapshotStore) []string {
	var newest raft.Configuration
	from := uint64(1)
	if metas, err := checkpoints.List(); err == nil && len(metas) > 0 {
		if metas[0].ConfigurationIndex > 1 {
			return nil
		}
		newest, from = metas[0].Configuration, metas[0].Index+1
	}
	first, _ := logs.FirstIndex() // whoever uses the log deals with its errors
	last, _ := logs.LastIndex()
	for at := last; at >= max(from, first, 1); at-- {
		var entry raft.Log
		if logs.GetLog(at, &entry) == nil && entry.Type == raft.LogConfiguration {
			if at > 1 {
				return nil
			}
			newest = raft.DecodeConfiguration(entry.Data)
			break
		}
	}
	var names []string
	for _, s := range newest.Servers {
		names = append(names, string(s.ID))
	}
	slices.Sort(names)
	return names
}

// hasRounds reports whether there is a round that could be lost.
func hasRounds(logs raft.LogStore, checkpoints raft.SnapshotStore) bool {
	if metas, err := checkpoints.List(); err != nil || len(metas) > 0 {
		return true
	}
	first, err := logs.FirstIndex()
	last, lastErr := logs.LastIndex()
	if err != nil || lastErr != nil {
		return true
	}
	for at := max(first, 1); at <= last; at++ {
		var entry raft.Log
		if err := logs.GetLog(at, &entry); err != nil || entry.Type == raft.LogCommand {
			return true
		}
	}
	return false
}
