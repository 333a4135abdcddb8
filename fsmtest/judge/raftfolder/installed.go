package raftfolder

import (
	"bytes"
	"slices"
)

// IsInLog reports whether the node's own log has the snapshot's last entry.
func (s *Snapshot) IsInLog() bool { return s.Node.Log.has(s.Index, s.Term) }

// has reports whether a log, which may be nil, has an entry.
func (l *Log) has(index, term uint64) bool {
	if l == nil {
		return false
	}
	spans := l.overlapping(span{first: index, last: index})
	return len(spans) > 0 && spans[0].term == term
}

// IsInstalled reports whether the log of a snapshot's node shows that its machine did not write that snapshot. At the
// index of a restored backup it shows nothing: a snapshot that is taken before the next command has that index too.
func (c *Cluster) IsInstalled(s *Snapshot) bool {
	log := s.Node.Log
	if log == nil || s.IsInLog() || c.backups[s.Index] || c.IsReplaced(s) {
		return false
	}

	// Compaction removes only the beginning of a log.
	if log.First() <= s.Index {
		return true
	}

	// A new member's log begins after the copy. Compaction would have left TrailingLogs entries, and the original's
	// node shows a lower bound for that setting.
	return log.First() == s.Index+1 && slices.ContainsFunc(c.Originals(s), func(t *Snapshot) bool {
		return t.IsInLog() && log.Last()-log.First() < t.Node.Newest().Index-t.Node.Log.First()
	})
}

// Originals returns the other nodes' snapshots of which s may be a copy. Nodes that agree may save equal bytes too.
func (c *Cluster) Originals(s *Snapshot) []*Snapshot {
	return slices.DeleteFunc(c.Snapshots(), func(t *Snapshot) bool {
		return t.Node == s.Node || t.Index != s.Index || !bytes.Equal(t.CRC, s.CRC) || t.Taken.After(s.Taken)
	})
}

// followsInstall reports whether a span was appended after an installed snapshot, which a newer one may have replaced.
// The entries before it may then be stale.
func (c *Cluster) followsInstall(s span) bool {
	// The no-op of Raft.Restore looks like the beginning of a term, unless another log has that.
	isMidTerm := s.log.midTerm[s.first] || slices.ContainsFunc(c.logs(), func(l *Log) bool {
		first, hasTerm := l.termStarts[s.term]
		return hasTerm && first < s.first
	})
	newest := c.nodeOf(s.log).Newest()
	return isMidTerm && newest != nil && newest.Index+1 >= s.first
}
