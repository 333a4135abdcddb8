package raftfolder

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"
)

// span is consecutive entries of one term in one file.
type span struct {
	first, last, term uint64
	log               *Log
}

// History is a sequence of entries, which stay in their files. It may have gaps.
type History []span

// add appends entries that come after all others.
func (h *History) add(s span) {
	if n := len(*h); n > 0 {
		if end := &(*h)[n-1]; end.last+1 == s.first && end.term == s.term && end.log == s.log {
			end.last = s.last
			return
		}
	}
	*h = append(*h, s)
}

// First returns the lowest index, or 0 if there are no entries.
func (h History) First() uint64 {
	if len(h) == 0 {
		return 0
	}
	return h[0].first
}

// Last returns the highest index, or 0 if there are no entries.
func (h History) Last() uint64 {
	if len(h) == 0 {
		return 0
	}
	return h[len(h)-1].last
}

// Reach returns the index up to which entries follow the given index without a gap.
func (h History) Reach(index uint64) uint64 {
	for _, s := range h.from(index + 1) {
		if s.first > index+1 {
			break
		}
		index = s.last
	}
	return index
}

// from returns the spans that end at index or later.
func (h History) from(index uint64) History {
	i, _ := slices.BinarySearchFunc(h, index, func(s span, index uint64) int { return cmp.Compare(s.last, index) })
	return h[i:]
}

// overlapping returns the spans that share an index with s.
func (h History) overlapping(s span) History {
	h = h.from(s.first)
	if end := slices.IndexFunc(h, func(other span) bool { return other.first > s.last }); end >= 0 {
		return h[:end]
	}
	return h
}

// Read returns consecutive entries from first on: at least one, at most a few MiB, and none after last.
func (h History) Read(first, last uint64) ([]raft.Log, error) {
	h = h.from(first)
	if len(h) == 0 || h[0].first > first {
		return nil, fmt.Errorf("no log has entry %d", first)
	}

	entries, err := h[0].log.chunk(first, min(last, h[0].last))
	if err == nil && (len(entries) == 0 || entries[0].Index != first) {
		return nil, &corruption{h[0].log.Path, fmt.Sprintf("entry %d cannot be looked up", first)}
	}
	return entries, err
}

// validSpans returns the entries of all logs that no other leader has replaced, by their first indexes.
func (c *Cluster) validSpans() (spans []span) {
	ends := c.termEnds()
	for _, l := range c.logs() {
		for _, s := range l.History {
			s.last = min(s.last, ends[s.term])
			if s.first <= s.last {
				spans = append(spans, s)
			}
		}
	}
	slices.SortStableFunc(spans, func(a, b span) int { return cmp.Compare(a.first, b.first) })
	return spans
}

// merge sets the cluster's history.
func (c *Cluster) merge() {
	for _, s := range c.validSpans() {
		for _, other := range c.History.overlapping(s) {
			if other.term != s.term {
				c.addConflict(Conflict{A: c.nodeOf(other.log), B: c.nodeOf(s.log), last: min(s.last, other.last),
					Evidence: fmt.Sprintf("the committed entry %d has two terms", max(s.first, other.first))})
			}
		}
		s.first = max(s.first, c.History.Last()+1)
		if s.first <= s.last {
			c.History.add(s)
		}
	}
}

// dropDisputed removes the history up to the last conflict. A replay of one side's entries would accuse the other.
func (c *Cluster) dropDisputed() {
	for _, conflict := range c.Conflicts {
		c.History = c.History.from(conflict.last + 1)
		if len(c.History) == 0 {
			c.History = nil
			return
		}
		c.History[0].first = max(c.History[0].first, conflict.last+1)
	}
}

func (c *Cluster) nodeOf(l *Log) *Node {
	return c.Nodes[slices.IndexFunc(c.Nodes, func(n *Node) bool { return n.Log == l })]
}

func (c *Cluster) logs() (logs []*Log) {
	for _, n := range c.Nodes {
		if n.Log != nil {
			logs = append(logs, n.Log)
		}
	}
	return logs
}

// termEnds returns, for each term, the highest index at which an entry of that term is known to be in the history.
//
// No folder stores the commit index, and the higher of two terms at one index need not be the committed one. But a
// snapshot is committed, and the most recent log would win an election. By Raft's log matching property, such an entry
// vouches for the earlier entries of its term, and for those before them in any log.
func (c *Cluster) termEnds() map[uint64]uint64 {
	ends := map[uint64]uint64{}
	snapshots := c.committedSnapshots()
	var head span
	for _, s := range snapshots {
		ends[s.Term] = s.Index
		head = span{term: s.Term, last: s.Index}
	}
	for _, l := range c.logs() {
		end := l.History[len(l.History)-1]
		if cmp.Or(cmp.Compare(end.term, head.term), cmp.Compare(end.last, head.last)) > 0 {
			head = end
		}
	}
	ends[head.term] = head.last

	for grows := true; grows; {
		grows = false
		for _, l := range c.logs() {
			for i := len(l.History) - 1; i > 0; i-- {
				before, s := l.History[i-1], l.History[i]
				vouches := s.first <= ends[s.term] && before.last+1 == s.first && !c.followsInstall(s)

				// An installed snapshot leaves the node's stale entries in place.
				if vouches && before.last > ends[before.term] && !isOverruled(before, snapshots) {
					ends[before.term] = before.last
					grows = true
				}
			}
		}
	}
	return ends
}

// isOverruled reports whether a snapshot shows that a later term had begun by the end of s.
func isOverruled(s span, snapshots []*Snapshot) bool {
	return slices.ContainsFunc(snapshots, func(t *Snapshot) bool { return t.Index <= s.last && t.Term > s.term })
}

// findTail sets the entries that a node would apply after a restart.
func (c *Cluster) findTail(n *Node) {
	if n.Log == nil {
		return
	}
	var start uint64
	if s := n.Newest(); s != nil {
		start = s.Index
	}

	// Without any snapshot, the node may have another snapshot store. A damaged one explains a gap too.
	end := n.Log.Reach(start)
	if end < n.Log.Last() && start > 0 && n.Corruptions == nil {
		n.Corruptions = append(n.Corruptions, fmt.Sprintf("%s has a gap: it lacks entry %d, which raft needs to start "+
			"from snapshot %d", n.Log.Path, end+1, start))
	}

	valid := end
	snapshots := c.committedSnapshots()
	for _, s := range n.Log.from(start + 1) {
		s.first = max(s.first, start+1)
		for _, other := range c.History.overlapping(s) {
			if other.term != s.term {
				valid = min(valid, max(s.first, other.first)-1)
			}
		}
		for _, t := range snapshots {
			if isOverruled(s, []*Snapshot{t}) {
				valid = min(valid, max(s.first, t.Index)-1)
			}
		}

		s.last = min(s.last, valid)
		if s.first <= s.last {
			n.Tail.add(s)
		}
	}
	n.Superseded = end - valid
}
