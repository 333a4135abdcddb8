package raftdrill

import (
	"bytes"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/raftfolder"
)

// compareWithinNodes compares each snapshot with the node's previous one plus the log.
func (d *drill) compareWithinNodes() error {
	for _, n := range d.cluster.Nodes {
		if s := n.Newest(); s != nil && d.cluster.IsInstalled(s) {
			d.caveat("%s is a copy that the leader installed, which shows nothing of that node's memory", nameOf(s))
		}

		var previous *raftfolder.Snapshot
		for _, s := range n.Snapshots {
			if !d.isComparable(s) || d.tooLarge != "" {
				continue
			}

			if d.reaches(previous, s.Index) {
				err := d.compare(previous, s, s.Index)
				if err == nil && len(d.Nodes) == 1 {
					d.nodes[n].ComparedTo = s.Index
				}
				if err := d.recordFailure(err); err != nil {
					return err
				}
			} else if previous != nil || len(n.Snapshots) == 1 {
				d.caveat("%s was not compared with a replay from %s, since entry %d is gone or fails",
					nameOf(s), nameOf(previous), d.reach(previous)+1)
			}
			previous = s
		}
	}
	return nil
}

// compareNodes compares the newest snapshots of each two nodes that the log connects.
func (d *drill) compareNodes() error {
	nodes := d.cluster.Nodes

	// Nodes have one group if they were compared, directly or through others.
	groups := make([]int, len(nodes))
	for j, b := range nodes {
		groups[j] = j
		for i, a := range nodes[:j] {
			s, t := d.newestPair(a, b)
			if s == nil {
				continue
			}
			if err := d.compare(s, t, t.Index); err != nil {
				if err := d.recordFailure(err); err != nil {
					return err
				}
				continue
			}

			d.noteCompared(s)
			d.noteCompared(t)
			merged := groups[i]
			for k := range j {
				if groups[k] == merged {
					groups[k] = j
				}
			}
		}
	}

	if len(nodes) > 1 && d.tooLarge == "" {
		d.reportUncompared(groups)
	}
	return nil
}

// compareRestarts compares the states that each two nodes reach after a restart. Snapshots that agree do not settle
// that: Restore may build memory that no snapshot holds in another way than Apply, and later entries read it.
func (d *drill) compareRestarts() error {
	for j, b := range d.cluster.Nodes {
		for _, a := range d.cluster.Nodes[:j] {
			s, t := a.Newest(), b.Newest()
			if indexOf(s) > indexOf(t) {
				s, t = t, s
			}

			shared := min(d.restartIndex(a), d.restartIndex(b))
			areCopies := indexOf(s) == indexOf(t) && (t == nil || bytes.Equal(s.CRC, t.CRC))
			isSettled := areCopies || d.judgedTo[[2]*raftfolder.Snapshot{s, t}] >= shared
			if isSettled || !d.reaches(s, shared) || !d.reaches(t, shared) {
				continue
			}
			if err := d.recordFailure(d.compare(s, t, shared)); err != nil {
				return err
			}
		}
	}
	return nil
}

// restartIndex returns the last index of the cluster's history that a node reaches with its own folder.
func (d *drill) restartIndex(n *raftfolder.Node) uint64 {
	return min(max(indexOf(n.Newest()), n.Tail.Last()), d.reach(n.Newest()))
}

// newestPair returns a snapshot of each node, such that the log leads from s to t, or nil.
func (d *drill) newestPair(a, b *raftfolder.Node) (s, t *raftfolder.Snapshot) {
	for _, x := range a.Snapshots {
		for _, y := range b.Snapshots {
			from, to := x, y
			if from.Index > to.Index {
				from, to = to, from
			}
			hasCopy := d.cluster.IsInstalled(x) || d.cluster.IsInstalled(y)
			if !hasCopy && d.isComparable(to) && d.reaches(from, to.Index) && from.Index >= indexOf(s) {
				s, t = from, to
			}
		}
	}
	return s, t
}

// noteCompared records that s was compared with a snapshot of another node.
func (d *drill) noteCompared(s *raftfolder.Snapshot) {
	node := d.nodes[s.Node]
	node.ComparedTo = max(node.ComparedTo, s.Index)

	// A node that has taken a snapshot itself has had its last entry, and usually keeps it.
	if !s.IsInLog() && (s.Node.HasLog() || len(d.cluster.Originals(s)) > 0) {
		d.caveat("%s may be a copy that the leader installed, which shows nothing of that node's memory", nameOf(s))
	}
}

func (d *drill) reportUncompared(groups []int) {
	const advice = "take a snapshot on each node just before it stops"
	var alone []string
	for _, n := range d.cluster.Nodes {
		s := n.Newest()
		isCopy := s != nil && d.cluster.IsInstalled(s)
		switch isAlone := d.nodes[n].ComparedTo == 0; {
		case isAlone && isCopy:
			d.undecided("%s was not compared, since the leader installed its snapshot %d: %s", n.Name, s.Index, advice)
		case isAlone:
			alone = append(alone, n.Name)
		case !isCopy && !d.compared[s]:
			d.undecided("%s, its newest, cannot be compared with any other: %s", nameOf(s), advice)
		}
	}
	if alone != nil {
		d.undecided("no snapshot of %s can be compared with another node's: %s", strings.Join(alone, " or "), advice)
	}
	if slices.ContainsFunc(d.Nodes, func(n *Node) bool { return n.ComparedTo == 0 }) {
		return
	}

	if i := slices.IndexFunc(groups, func(g int) bool { return g != groups[0] }); i >= 0 {
		d.undecided("the log between the snapshots of %s and %s is gone: %s", d.Nodes[0].Name, d.Nodes[i].Name, advice)
	}
}
