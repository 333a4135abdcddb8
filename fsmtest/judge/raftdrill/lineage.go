package raftdrill

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/raftfolder"
)

// isComparable reports whether a snapshot restores, and must fit the cluster's history. A replaced one must if the
// node would restart from it and go on with its log: raft does not check the snapshot's term against that.
func (d *drill) isComparable(s *raftfolder.Snapshot) bool {
	isStart := s == s.Node.Newest() && s.Node.Log != nil && s.Node.Log.Last() >= s.Index
	return d.restored[s] && (isStart || !d.cluster.IsReplaced(s))
}

// noteReplaced explains the snapshots that a recovery has left behind.
func (d *drill) noteReplaced() {
	const cause = "ends with an entry that a later leader has replaced, as after RecoverCluster"
	for _, s := range d.cluster.Snapshots() {
		switch {
		case !d.cluster.IsReplaced(s):
		case s != s.Node.Newest():
			d.caveat("%s %s, and was not compared", nameOf(s), cause)
		case d.compared[s]:
			d.caveat("%s %s, but a restart begins with it until that node takes another", nameOf(s), cause)
		default:
			d.undecided("%s %s: let that node catch up, apply a command or call Barrier, and take a snapshot",
				nameOf(s), cause)
		}
	}
}

// reportConflicts makes one violation of the entries in which members differ. It holds whatever the machine is.
func (d *drill) reportConflicts() {
	var v divergence
	for _, c := range d.cluster.Conflicts {
		text := fmt.Sprintf("between %s and %s, %s", c.A.Name, c.B.Name, c.Evidence)
		if c.IsOverwritten() {
			d.caveat("%s, but a snapshot was installed since", text)

			// It may have replaced the state that was right.
			if min(d.nodes[c.A].ComparedTo, d.nodes[c.B].ComparedTo) < c.Last() {
				d.undecided("%s, and they were not both compared after that: take a snapshot on each", text)
			}
			continue
		}
		v.pairs = append(v.pairs, []string{c.A.Name, c.B.Name})
		v.details = append(v.details, text)
	}
	if v.pairs == nil {
		return
	}

	d.Violations = slices.Insert(d.Violations, 0, &Finding{Problem: Divergence, Nodes: v.nodes(),
		Summary: "the committed log has diverged on " + strings.Join(v.nodes(), ", "),
		Details: append(v.details, "a shared entry or a recovery's snapshot shows that they are of one cluster. A "+
			"member may have bootstrapped itself before it joined, or may have been recovered alone")})
}
