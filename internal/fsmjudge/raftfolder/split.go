package raftfolder

import (
	"slices"
	"time"
)

func (s *Snapshot) hasMembersOf(t *Snapshot) bool {
	return slices.Equal(s.Configuration.Servers, t.Configuration.Servers)
}

// linkRecovered links a to b if RecoverCluster has taken it out of b's history, and so deleted their shared entries.
func (c *Cluster) linkRecovered(a, b *Node) error {
	for i := 1; i < len(a.Snapshots); i++ {
		// Only a recovery changes the members without an entry.
		before, s := a.Snapshots[i-1], a.Snapshots[i]
		left := s.mayBeRecovered() && !s.hasMembersOf(before) && slices.ContainsFunc(b.Snapshots, before.hasMembersOf)
		if !left || !b.Log.has(s.Index, s.Term) {
			continue
		}
		entries, err := b.Log.Read(s.Index, s.Index)
		if err != nil {
			return err
		}

		// A stranger may have the same members and terms, but hardly reaches that entry between the two snapshots.
		const skew = time.Second
		at := entries[0].AppendedAt
		if at.After(before.Taken.Add(-skew)) && at.Before(s.Taken.Add(skew)) {
			c.link(a, b)
		}
	}
	return nil
}
