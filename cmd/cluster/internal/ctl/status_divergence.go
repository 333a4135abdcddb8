package ctl

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/node"
)

// divergenceAdvice says which root of a disputed round has a majority, and how to recover. complete is false if it
// found no way to recover, so that the general advice must follow.
func (s clusterStatus) divergenceAdvice() (lines []string, complete bool) {
	rounds, members := s.disputedRounds(), s.membership()
	if len(rounds) == 0 || len(members.all) == 0 || !s.oneCluster() {
		return nil, false
	}

	for _, round := range rounds {
		if t := members.tally(round); t.root != "" {
			steps := t.recovery()
			return append(t.summary(), steps...), steps != nil
		}
	}

	// Roots are forgotten after a restart or many rounds, so a working cluster may show no majority.
	t := members.tally(rounds[0])
	if steps := t.replace(t.voters); steps != nil {
		return append(t.summary(), steps...), true
	}
	return append(t.summary(), "Any of them may be wrong, also the leader and the replica with the most data. "+
		"Start the voters that are down, and check a folder with cluster replay before you continue with it."), false
}

// oneCluster reports whether all replicas may belong to the same cluster. Otherwise their roots are not comparable.
func (s clusterStatus) oneCluster() bool {
	answers := s.answers()
	for _, x := range answers {
		if slices.ContainsFunc(answers, func(y *node.StatusReport) bool { return !sameCluster(x, y) }) {
			return false
		}
	}
	return true
}

func (s clusterStatus) names() string { return strings.Join(s.ids(), ", ") }

// summary names the majority and the other members.
func (t rootTally) summary() []string {
	head := fmt.Sprintf("No root of round %d is known to have a majority of the %d voters.", t.round, len(t.voters))
	if t.root != "" {
		head = fmt.Sprintf("%d of %d voters (%s) have the root %.16s for round %d.",
			len(t.majority), len(t.voters), t.majority.names(), t.root, t.round)
	}
	if len(t.unknown) > 0 {
		head += " That round's root is unknown for " + t.unknown.names() + "."
	}

	lines := []string{head}
	for _, r := range t.outvoted {
		// A leader steps down when its followers stop, so its role does not always identify it.
		role := ""
		if r.Status.Role == "leader" {
			role = ", and it is the leader"
		} else if r.rootAt(t.round) == t.wrongAttestation() {
			role = ", which the leader attested"
		}
		lines = append(lines,
			fmt.Sprintf("%s DIFFERS FROM THE MAJORITY: its root is %.16s%s.", r.ID, r.rootAt(t.round), role))
	}

	// A replica that has read a corrupt page usually finds it within seconds, and has no such root any more.
	attested := t.wrongAttestation()
	explained := slices.ContainsFunc(t.outvoted, func(r replicaStatus) bool { return r.rootAt(t.round) == attested })
	if attested == "" || explained {
		return lines
	}
	for _, x := range t.unknown.answers() {
		if x.Corruption != "" {
			lines = append(lines, x.Node+" MAY BE THE CAUSE: it has run on a corrupt checkpoint, "+
				"and its repair has discarded the roots that it had computed.")
		}
	}
	return lines
}

// recovery returns the steps that continue with the majority's state, or nil if it knows none.
func (t rootTally) recovery() []string {
	if t.wrongAttestation() == "" {
		return t.replace(t.majority)
	}

	cause := "The log attests another root than the majority's, so a restart does not help. The leader's disk or " +
		"memory may be faulty. After an upgrade, the programs may instead compute different results."
	if running := t.voters.filter(replicaStatus.isRunning); t.isQuorum(running) {
		// The log that is the longest now could miss those calls.
		return []string{cause, running.names() + " can still commit calls. Stop the leader, and run cluster status " +
			"again for the commands that rebuild the cluster."}
	}
	return append([]string{cause}, t.rebuild()...)
}

// replace returns advice to replace the diverged and outvoted members. It returns nil unless a quorum of the trusted
// replicas runs, and has applied the rounds at which the others stopped.
func (t rootTally) replace(trusted clusterStatus) (lines []string) {
	wrong := t.all.filter(func(r replicaStatus) bool {
		return r.hasDiverged() || slices.Contains(t.outvoted.ids(), r.ID)
	})
	var foundAt uint64
	for _, r := range wrong.filter(replicaStatus.hasDiverged) {
		foundAt = max(foundAt, r.Status.Divergence.FoundAt)
	}
	healthy := trusted.filter(func(r replicaStatus) bool {
		return r.isRunning() && !r.Status.Joining && r.Status.Round >= foundAt
	})
	if !t.isQuorum(healthy) {
		return nil
	}

	if t.root == "" {
		lines = []string{"The running replicas may be the wrong ones: check the folders with cluster replay first."}
	}
	for _, r := range wrong {
		// After a folder from an older copy, roots differ because logs do. The replica soon reports that loss itself.
		if r.isRunning() && !sharesLog(r.Status, healthy[0].Status) {
			lines = append(lines, r.ID+" may have committed entries that the others lack. Keep it running, "+
				"and run cluster status again when it follows the leader.")
			continue
		}
		lines = append(lines, fmt.Sprintf("Replace %s: stop it, move %s away, and start it with an empty folder. "+
			"%s keep the cluster running. After an upgrade, first check that all run the same program.",
			r.ID, cli.QuoteArg(r.Status.DataDir), healthy.names()))
		if r.Status.Role == "leader" {
			lines = append(lines, "Stop "+r.ID+" NOW: its next round attests its root, which stops the others.")
		}
	}
	return lines
}

// sharesLog reports whether a leader has confirmed the committed entries of x, whose log ends in the same term as y's.
func sharesLog(x, y *node.StatusReport) bool {
	return x.Raft.Commit >= x.Raft.CommitAtStart && x.Raft.LastTerm == y.Raft.LastTerm
}

// rebuild returns the commands that make a new cluster from the most up-to-date log of the majority. As in a Raft
// election, that log has every committed entry. An import ignores attestations, so it also runs the rounds after the
// wrong one.
func (t rootTally) rebuild() []string {
	from := slices.MaxFunc(t.majority.answers(), func(a, b *node.StatusReport) int {
		return logEnd(a).Compare(logEnd(b))
	})

	lines := []string{"An import runs the log's calls again. Their results may differ from the leader's replies."}
	lines = append(lines, t.lossWarnings(from)...)
	flag, warning := acceptLoss(from, from.DataDir)
	if local := t.rebuildLocal(from, flag); local != nil {
		return slices.Concat(lines, local, warning)
	}

	// All imports run on one machine: on another, the same path may be the folder of an outvoted replica.
	lines = append(lines, fmt.Sprintf("The majority's newest log is that of %s, up to entry %d. "+
		"Stop all replicas, and run these commands where %[1]s runs:", from.Node, from.Raft.Last))
	for _, id := range t.all.ids() {
		lines = append(lines,
			"  "+node.Rescue(from.DataDir, from.DataDir+"-rescued-"+id, from.Cluster, id, t.all.ids())+flag)
	}
	lines = append(lines, warning...)
	lines = append(lines, "Move each new folder to its replica's machine. Start the replica with it as --data, "+
		"and with every other member as --peer. Keep the old folders.")
	for _, x := range t.all.answers() {
		if x.NonVoter {
			lines = append(lines, x.Node+" then has a vote. To take it away:", "  cluster member demote "+x.Node)
		}
	}

	return lines
}

// markLocal sets replicaStatus.local for rebuildLocal.
func (s clusterStatus) markLocal() {
	if len(s.disputedRounds()) == 0 {
		return
	}
	if local, err := FindLocal(); err == nil {
		for i := range s {
			s[i].local = local.hasAddress(s[i].Address)
		}
	}
}

// rebuildLocal returns the commands for the user's cluster from cluster up, or else nil: cluster down would stop
// another cluster.
func (t rootTally) rebuildLocal(from *node.StatusReport, flag string) []string {
	if !slices.ContainsFunc(t.all, func(r replicaStatus) bool { return r.local && r.Status == from }) {
		return nil
	}

	// The copy keeps the evidence, which later runs of cluster up may remove. It also lacks a running replica's lock.
	kept, rescued := "./diverged-"+from.Cluster, "./rescued-"+from.Cluster
	return []string{"cluster up runs these replicas. Leave it running, and use this command outside their folder:",
		fmt.Sprintf("  cp -a %s %s && cluster import %[2]s/%s --data %s --nodes %d%s && cluster down && "+
			"cluster up --data %[4]s --detach",
			cli.QuoteArg(filepath.Dir(from.DataDir)+"/."), kept, cli.QuoteArg(from.Node), rescued, len(t.all), flag)}
}

func logEnd(x *node.StatusReport) node.FolderReport {
	return node.FolderReport{Term: x.Raft.LastTerm, Index: x.Raft.Last}
}

// lossWarnings names the members that may have committed entries which the log of from lacks. Raft rules that out only
// if the majority's logs are intact and final.
func (t rootTally) lossWarnings(from *node.StatusReport) (lines []string) {
	var later clusterStatus
	for _, r := range t.all {
		x := r.Status
		if x == nil {
			later = append(later, r)
			continue
		}
		switch committed := max(x.Index, x.Raft.Commit, x.Raft.CommitAtStart); {
		case x.Raft.Last == 0 && !r.isRunning():
			lines = append(lines, r.ID+" has not reported the end of its log, which MAY HAVE MORE COMMITTED CALLS. "+
				"Run cluster status again first.")
		case committed > from.Raft.Last:
			lines = append(lines, fmt.Sprintf("THE COMMANDS BELOW LOSE COMMITTED ENTRIES: %s knows entries %d to %d "+
				"as committed, and the majority's logs lack them. Keep its folder %s.",
				r.ID, from.Raft.Last+1, committed, cli.QuoteArg(x.DataDir)))
		case lacksCommitOf(from, x):
			lines = append(lines, fmt.Sprintf("THE COMMANDS BELOW LOSE COMMITTED ENTRIES: %s knows entry %d as "+
				"committed, and the majority's logs lack it. Keep its folder %s.",
				r.ID, x.Raft.CommitAtStart, cli.QuoteArg(x.DataDir)))
		case logEnd(x).Compare(logEnd(from)) > 0 || x.LeftBehind != nil:
			later = append(later, r)
		}
	}

	mayRun := t.voters.filter(func(r replicaStatus) bool { return r.Status == nil || r.isRunning() })
	if t.isQuorum(mayRun) {
		return append(lines, mayRun.names()+" MAY STILL COMMIT CALLS. The commands below keep all calls only if the "+
			"replicas that do not answer were stopped before this status. If not, stop them and ask again.")
	}
	if lines == nil && later != nil {
		return []string{fmt.Sprintf("%s may have later log entries. Those were not committed, unless one of %s has "+
			"lost entries, for example with a replaced folder.", later.names(), t.majority.names())}
	}
	return lines
}
