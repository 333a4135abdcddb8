package ctl

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/node"
)

// HaltAdvice describes a cluster that failed replicas have stopped, as cluster status does. It returns nil unless a
// majority has failed in the same round.
func HaltAdvice(reports []node.StatusReport) []string { return statusOf(reports).members().halt() }

func statusOf(reports []node.StatusReport) (s clusterStatus) {
	for _, r := range reports {
		s = append(s, replicaStatus{ID: r.Node, Status: &r})
	}
	return s
}

// halt returns advice if a majority has failed in the same round, and no replica has applied that round. A majority is
// enough: without a leader, the others may never learn that the round is committed.
func (s clusterStatus) halt() []string {
	round := s.newest()
	failed := slices.DeleteFunc(slices.Clone(s), func(r replicaStatus) bool {
		return r.Status == nil || r.Status.State != node.StateFailed || r.Status.Round != round
	})
	if 2*len(failed) <= len(s) || round == 0 {
		return nil
	}
	advice := fmt.Sprintf("%d of %d replicas have FAILED IN ROUND %d, and the cluster is stopped. "+
		"If the reason is a fault or limit of the hosts, fix it and start the replicas again. Otherwise stop all "+
		"replicas, make new folders with the rounds before it, and start the replicas with them:",
		len(failed), len(s), round+1)
	return append([]string{advice}, rescueCommands(failed[0].Status, fmt.Sprint(" --to ", round))...)
}

// rescueCommands returns the imports that make new folders for all members from one replica's. flags is empty, or
// begins with a space.
func rescueCommands(from *node.StatusReport, flags string) (lines []string) {
	var members []string
	for _, p := range from.Peers {
		members = append(members, p.ID)
	}

	for _, id := range members {
		lines = append(lines, "  "+node.Rescue(from.DataDir, rescueFolder(from, id), from.Cluster, id, members)+flags)
	}

	local := "./rescued"
	if cluster := filepath.Base(filepath.Dir(from.DataDir)); strings.HasPrefix(cluster, "rescued") {
		local = "./" + cluster + "-again"
	}
	return append(lines, fmt.Sprintf("For cluster up, one command makes the folder for --data:\n"+
		"  cluster import %s%s --data %s --nodes %d", cli.QuoteArg(from.DataDir), flags,
		cli.QuoteArg(local), len(members)))
}

// rescueFolder returns a new folder for the member id, beside that of the replica x.
func rescueFolder(x *node.StatusReport, id string) string {
	// After an earlier rescue, the folders with the plain suffix are in use.
	suffix := strings.Repeat("-rescued", 1+strings.Count(filepath.Base(x.DataDir), "-rescued"))
	return filepath.Join(filepath.Dir(x.DataDir), id+suffix)
}

// acceptLoss returns the flag that an import of a folder of the replica x may need, with a leading space, and a line
// that explains it. Both are empty if neither x nor the others show a sign of a loss.
func acceptLoss(x *node.StatusReport, folder string, others ...*node.StatusReport) (flag string, lines []string) {
	hasOpened := x.State == node.StateRunning || x.State == node.StateDiverged
	lacksCommits := LostCommit(x, others) > 0 || len(x.LostCommits) > 0
	if isQuarantined := folder != x.DataDir; hasOpened && !lacksCommits && !isQuarantined {
		return "", nil
	}
	return " " + cli.LostWrites.Flag(), []string{fmt.Sprintf("%s MAY LACK ACKNOWLEDGED WRITES. These commands accept "+
		"that, and name any loss that the folder itself shows.", folder)}
}

// LostCommit returns the newest entry that the log of x lacks, although x or another member knew it to be committed at
// its start. It returns 0 if there is none.
func LostCommit(x *node.StatusReport, others []*node.StatusReport) (index uint64) {
	for _, y := range append([]*node.StatusReport{x}, others...) {
		if lacksCommitOf(x, y) {
			index = max(index, y.Raft.CommitAtStart)
		}
	}
	return index
}

// lacksCommitOf reports whether the log of x lacks the entry that y knew to be committed at its start. A longer log
// lacks it too if it ends in an earlier term, as that of a deposed leader can.
func lacksCommitOf(x, y *node.StatusReport) bool {
	isBehind := x.Raft.Last < y.Raft.CommitAtStart || x.Raft.LastTerm < y.Raft.CommitTermAtStart
	return sameCluster(x, y) && isBehind
}

// CheckOwnLog returns an error if a replica has lost committed entries, so that its status describes an outdated state.
func CheckOwnLog(x *node.StatusReport) error {
	if lacksCommitOf(x, x) {
		return fmt.Errorf("%s has lost committed log entries: name another replica, or see cluster status", x.Node)
	}
	return nil
}
