package raftfolder

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"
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

// MayHaveCommitted reports whether a majority of a node's voters may have committed its superseded entries.
func (c *Cluster) MayHaveCommitted(n *Node) bool {
	members := n.configuration()
	voters := votersOf(members)
	if n.Superseded == 0 || voters == nil {
		return false
	}
	index := n.Tail.Last() + 1
	if s := n.Newest(); s != nil {
		index = max(index, s.Index+1)
	}
	term := n.Log.from(index)[0].term

	// Later snapshots keep the members that RecoverCluster has put at index 1.
	showsRecovery := func(s *Snapshot) bool {
		return s.ConfigurationIndex == 1 && !slices.Equal(votersOf(s.Configuration), voters)
	}

	// A leader of the same voters may replace an entry of a majority, as in figure 8 of the Raft paper.
	holders, hasRival, isRecovered := 0, false, false
	for _, other := range c.Nodes {
		if other.Log.has(index, term) {
			holders++
		} else if theirs := votersOf(other.configuration()); theirs != nil && !slices.Equal(theirs, voters) {
			hasRival = true
			isRecovered = isRecovered || slices.ContainsFunc(other.Snapshots, showsRecovery)
		}
	}

	// A folder does not say whether its node votes. Without a sign of a recovery, only a certain majority counts.
	if !isRecovered {
		holders -= len(members.Servers) - len(voters)
	}
	return hasRival && 2*holders > len(voters)
}

// configuration returns the one with which the node would start.
func (n *Node) configuration() (latest raft.Configuration) {
	var index uint64
	if s := n.Newest(); s != nil {
		latest, index = s.Configuration, s.Index
	}
	if n.Log != nil && n.Log.latestIndex > index {
		return n.Log.latest
	}
	return latest
}

// votersOf returns the sorted IDs of the voters.
func votersOf(c raft.Configuration) (ids []raft.ServerID) {
	for _, server := range c.Servers {
		if server.Suffrage == raft.Voter {
			ids = append(ids, server.ID)
		}
	}
	slices.Sort(ids)
	return ids
}
