package raftfolder

import (
	"cmp"
	"slices"

	"github.com/hashicorp/raft"
)

// IsReplaced reports whether the cluster has gone on without a snapshot's last entry. RecoverCluster saves a node's
// whole log, also the uncommitted entries that the next leader lacks.
func (c *Cluster) IsReplaced(s *Snapshot) bool { return c.replaced[s] }

// mayBeRecovered reports whether s has the marks of RecoverCluster, which deletes the log.
func (s *Snapshot) mayBeRecovered() bool { return s.ConfigurationIndex == 1 && !s.IsInLog() }

// contradicts reports whether no log can have the last entries of both snapshots.
func (s *Snapshot) contradicts(t *Snapshot) bool {
	return s.Term != t.Term && cmp.Compare(s.Term, t.Term) != cmp.Compare(s.Index, t.Index)
}

// yieldsTo reports whether s looks like the recovery of a deposed leader, which has yet to catch up with t.
func (s *Snapshot) yieldsTo(t *Snapshot) bool {
	isWaiting := s.mayBeRecovered() && s.Node.Log == nil && s.Node.hasEmptyLog
	return isWaiting && s.Term < t.Term && s.contradicts(t) && s.hasMembersOf(t)
}

func (c *Cluster) committedSnapshots() []*Snapshot {
	return slices.DeleteFunc(c.Snapshots(), c.IsReplaced)
}

// findReplaced prepares IsReplaced.
func (c *Cluster) findReplaced() {
	spans := c.validSpans()
	for _, s := range c.Snapshots() {
		c.replaced[s] = s.mayBeRecovered() && slices.ContainsFunc(spans, func(t span) bool {
			hadBegun := t.first <= s.Index || t.first == s.Index+1 && t.log.midTerm[t.first] && s != s.Node.Newest()
			return t.term > s.Term && hadBegun
		})
	}

	// Without a log, it is unknown which of two snapshots has prevailed. An older one is not needed.
	rest := c.committedSnapshots()
	for _, s := range rest {
		isOlder := s.mayBeRecovered() && s != s.Node.Newest()
		c.replaced[s] = isOlder && slices.ContainsFunc(rest, s.contradicts) || slices.ContainsFunc(rest, s.yieldsTo)
	}
}

// findBackups finds the indexes at which Raft.Restore has put in a backup. It skips that index in the log, and then
// appends a no-op, which otherwise only begins a term. Commands may come in between.
func (c *Cluster) findBackups() error {
	for _, s := range c.Snapshots() {
		next := c.History.from(s.Index)
		if len(next) == 0 || next[0].first != s.Index+1 || next[0].term != s.Term {
			continue
		}

		entries, err := next.Read(next[0].first, next[0].last)
		if err != nil {
			return err
		}
		c.backups[s.Index] = slices.ContainsFunc(entries, func(e raft.Log) bool { return e.Type == raft.LogNoop })
	}
	return nil
}
