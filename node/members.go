package node

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/raft"
)

// checkMembers refuses to start a replica that is told of other members than those in its log: it would take part in elections of a cluster that its data
// is not of. Addresses may differ. Once the members were changed, the stored ones count, whatever it is told.
func (g *folderGround) checkMembers(p *Parts) error {
	if g.dir.Roster() != nil {
		return nil
	}
	told := make([]string, 0, len(g.cfg.Peers))
	for _, peer := range g.cfg.Peers {
		told = append(told, peer.ID)
	}
	slices.Sort(told)
	stored := g.dir.says().Members
	if stored == nil {
		stored = storedMembers(p)
	}
	switch {
	case len(stored) == 0: // the folder is new, or what it holds cannot be read, which others find out
		return nil
	case slices.Equal(stored, told):
		return g.dir.record(func(i *identity) { i.Members = stored })
	}
	reason := fmt.Sprintf("is of a cluster with the members %s, and this node was told of %s: start it with the --peer names of the first list",
		strings.Join(stored, ", "), strings.Join(told, ", "))
	if !hasRounds(p) {
		return &DataDirError{g.dir.path, reason + ", or remove the folder, which holds no data yet"}
	}
	reason += ". Members change with cluster member while the cluster runs. If it cannot run, stop them all, make a new folder for each where it runs, and start them with those:"
	for _, id := range told {
		reason += "\n  " + Rescue(g.dir.path, g.dir.path+"-"+id, g.cfg.ClusterID, id, told)
	}
	return &DataDirError{g.dir.path, reason}
}

// storedMembers are those of the newest membership in the log, or else in the newest checkpoint, ascending; none if there is none, or if it is not the first.
func storedMembers(p *Parts) []string {
	var newest raft.Configuration
	from := uint64(1)
	if metas, err := p.Checkpoints.List(); err == nil && len(metas) > 0 {
		if metas[0].ConfigurationIndex > 1 {
			return nil
		}
		newest, from = metas[0].Configuration, metas[0].Index+1
	}
	first, _ := p.Logs.FirstIndex() // whoever uses the log deals with its errors
	last, _ := p.Logs.LastIndex()
	for at := last; at >= max(from, first, 1); at-- {
		var entry raft.Log
		if p.Logs.GetLog(at, &entry) == nil && entry.Type == raft.LogConfiguration {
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
func hasRounds(p *Parts) bool {
	if metas, err := p.Checkpoints.List(); err != nil || len(metas) > 0 {
		return true
	}
	first, err := p.Logs.FirstIndex()
	last, lastErr := p.Logs.LastIndex()
	if err != nil || lastErr != nil {
		return true
	}
	for at := max(first, 1); at <= last; at++ {
		var entry raft.Log
		if err := p.Logs.GetLog(at, &entry); err != nil || entry.Type == raft.LogCommand {
			return true
		}
	}
	return false
}
