package ctl

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/node"
)

// answers returns the status of each replica that has responded.
func (s clusterStatus) answers() (all []*node.StatusReport) {
	for _, r := range s {
		if r.Status != nil {
			all = append(all, r.Status)
		}
	}
	return all
}

// lostCommits returns a warning for each log that a replica quarantined because it had committed entries that the
// leader lacked.
func (s clusterStatus) lostCommits() (lines []string) {
	for _, x := range s.answers() {
		for _, lost := range x.LostCommits {
			lines = append(lines, fmt.Sprintf("COMMITTED ENTRIES WERE LOST, with acknowledged writes: on %s, %s. "+
				"This happens when a member's folder is replaced by an older copy. The entries are kept in %s\n"+
				"To accept the loss, move that folder away. To look at them first:\n  cluster import %s --data %s",
				x.Node, lost.Reason, lost.Folder, cli.QuoteArg(lost.Folder),
				cli.QuoteArg("./lost-"+x.Node+"-"+filepath.Base(lost.Folder))))
		}
	}
	return lines
}

// shortLeader returns a line for each replica that knows of committed entries that its leader's log lacks. Such
// a replica quarantines its log when the leader first replicates to it, which can take ten seconds.
func (s clusterStatus) shortLeader() (lines []string) {
	for _, leader := range s.answers() {
		for _, x := range s.answers() {
			if leader.Role == "leader" && lacksCommitOf(leader, x) {
				lines = append(lines, fmt.Sprintf("%s knows the log as committed up to entry %d, but that of "+
					"leader %s lacks that entry.", x.Node, x.Raft.CommitAtStart, leader.Node))
			}
		}
	}
	return lines
}

// justRestored reports whether the replicas hold only the state of one backup, with no later rounds.
func (s clusterStatus) justRestored() bool {
	var first *node.StatusReport
	for _, x := range s.answers() {
		if x.Raft.Last == 0 && x.Identity == "" && x.LeftBehind == nil {
			// This replica has an empty data directory, which does not count.
			continue
		}
		if first == nil {
			first = x
		}
		if x.Origin == "" || x.Origin != first.Origin || x.Raft.Last != x.Checkpoints.Index || x.LeftBehind != nil {
			return false
		}
	}
	return first != nil
}

// apart reports whether replicas x and member hold data of different clusters with the same name, that is, their
// cluster identities differ. Data written by release 0.1.0 has no identity. If x has such data, apart is true only if
// member was restored from a backup and x has refused member as a peer.
func apart(member, x *node.StatusReport) bool {
	refused := slices.ContainsFunc(x.Mismatches, func(m node.MismatchReport) bool { return m.Peer == member.Node })
	return member.Cluster == x.Cluster &&
		(!sameCluster(member, x) || member.Restored && refused && x.Identity+x.Origin == "" && x.Round > 0)
}

// working returns a replica of a cluster that can serve clients, or nil if there is none. The replica is either a
// leader, or belongs to a cluster that was restored from a backup and has enough running replicas to elect one. If
// there are several clusters, a restored one is preferred, since an operator created it on purpose.
func (s clusterStatus) working() (member *node.StatusReport) {
	for _, x := range s.answers() {
		if x.Identity+x.Origin == "" || x.Role != "leader" && !(x.Restored && s.canElect(x)) {
			continue
		}
		if member == nil || x.Restored && !member.Restored ||
			x.Restored == member.Restored && x.Role == "leader" && (member.Role != "leader" || x.Time > member.Time) {
			member = x
		}
	}
	return member
}

// canElect reports whether a majority of x's cluster is running and could vote for the same candidate.
func (s clusterStatus) canElect(x *node.StatusReport) bool {
	voters := 0
	for _, y := range s.answers() {
		same := y.Cluster == x.Cluster && y.Identity == x.Identity && y.Origin == x.Origin
		if same && y.State == node.StateRunning && !y.NonVoter && (!y.Joining || y.Origin != "") {
			voters++
		}
	}
	return 2*voters > len(x.Peers)
}

// replacements returns advice to replace the replicas whose data belongs to a different cluster than the working one,
// or nil if there are none. If the working cluster may have been bootstrapped by accident, after a majority lost its
// disks, replacements also gives advice on rebuilding from the other replicas instead.
func (s clusterStatus) replacements() (lines []string) {
	member := s.working()
	if member == nil {
		return nil
	}
	var names []string
	doubt := false
	for _, x := range s.answers() {
		if !apart(member, x) {
			names = append(names, x.Node)
			continue
		}
		doubt = doubt || !member.Restored && x.Origin == ""
		if slices.ContainsFunc(member.Peers, func(p node.PeerReport) bool { return p.ID == x.Node }) {
			lines = append(lines, fmt.Sprintf("Replace %s: stop it, move %s away, and start it with an empty folder. "+
				"Keep the old one if you need its writes, which this cluster lacks.", x.Node, x.DataDir))
		} else {
			lines = append(lines, fmt.Sprintf("Stop %s: it is not a member of this cluster.", x.Node))
		}
	}
	if lines == nil {
		return nil
	}
	head := "The cluster of " + strings.Join(names, ", ") + " has a majority."
	if !doubt {
		return append([]string{head}, lines...)
	}
	return slices.Concat([]string{head + " If it is the one that you want to keep:"}, lines,
		[]string{"It may also have begun by accident, when a majority lost its folders."}, s.rescue(member))
}

// Furthest returns the peer of x with the most up-to-date log, and its address, or nil if none is ahead of x.
func Furthest(c *cobra.Command, client *node.Client, x *node.StatusReport) (address string, peer *node.StatusReport) {
	for at, y := range Peers(c, client, x) {
		if sameCluster(x, y) && logEnd(y).Compare(logEnd(cmp.Or(peer, x))) > 0 {
			address, peer = at, y
		}
	}
	return address, peer
}

// Foreign yields the address and the name of each peer of x that belongs to another cluster, such as a restored one.
func Foreign(c *cobra.Command, client *node.Client, x *node.StatusReport) iter.Seq2[string, string] {
	return func(yield func(string, string) bool) {
		for address, y := range Peers(c, client, x) {
			if !sameCluster(x, y) && !yield(address, y.Node) {
				return
			}
		}
	}
}

// Peers yields the address and the status of each peer of x that responds.
func Peers(c *cobra.Command, client *node.Client, x *node.StatusReport) iter.Seq2[string, *node.StatusReport] {
	return func(yield func(string, *node.StatusReport) bool) {
		for _, p := range x.Peers {
			ctx, cancel := context.WithTimeout(c.Context(), silentAfter/2)
			y, err := client.Status(ctx, p.HTTP)
			cancel()
			if err == nil && y.Node != x.Node && !yield(p.HTTP, &y) {
				return
			}
		}
	}
}
