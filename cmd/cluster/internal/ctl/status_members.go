package ctl

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/node"
)

// misfits returns a line for each sign that the replicas do not form one cluster, such as a replica that has not joined
// a cluster yet, or peers with different cluster identities.
func (s clusterStatus) misfits() []string {
	var lines []string
	identities := map[string][]string{} // names by cluster and identity
	for _, r := range s {
		if r.Status == nil {
			continue
		}
		if r.Status.Founding != "" {
			lines = append(lines, fmt.Sprintf("%s has not joined a cluster yet: %s.", r.ID, r.Status.Founding))
		}
		for _, m := range r.Status.Mismatches {
			// Skip duplicates: both replicas report the same mismatch.
			if line := fmt.Sprintf("NOT OF ONE CLUSTER: %s.", m.Reason); !slices.Contains(lines, line) {
				lines = append(lines, line)
			}
		}
		for _, text := range r.Status.Misplaced {
			if !slices.Contains(lines, text) {
				lines = append(lines, text)
			}
		}
		if id := r.Status.Identity; id != "" {
			identities[id] = append(identities[id], r.ID)
		}
	}
	if len(identities) > 1 {
		var groups []string
		for id, names := range identities {
			groups = append(groups, fmt.Sprintf("%s (identity %.8s…)", strings.Join(names, ", "), id))
		}
		slices.Sort(groups)
		lines = append(lines, "THESE ARE SEVERAL CLUSTERS, each with data of its own: "+strings.Join(groups, "; ")+".")
	}
	return lines
}

// wayOut returns advice on how to recover a cluster that cannot work: replicas without data prevent an election,
// replicas have diverged, or they form several clusters. It returns nil otherwise.
func (s clusterStatus) wayOut() []string {
	s = s.members()
	if lines := s.halt(); lines != nil {
		return lines
	}
	if lines := s.crashLoopRescue(); lines != nil {
		return lines
	}
	if lines := s.replacements(); lines != nil {
		return lines
	}
	lines, complete := s.divergenceAdvice()
	if complete {
		return lines
	}
	return append(lines, s.quorumAdvice()...)
}

// quorumAdvice returns advice for members that cannot elect a leader or that form several clusters, or else nil.
func (s clusterStatus) quorumAdvice() []string {
	var joining []string
	diverged, silent, identities := 0, 0, map[string]bool{}
	for _, r := range s {
		if r.Status != nil && r.Status.Identity != "" {
			identities[r.Status.Identity] = true
		}
		switch {
		case r.Status == nil:
			silent++
		case r.Status.State == node.StateDiverged:
			diverged++
		case r.Status.Joining && !r.Status.NonVoter && r.Status.Founding == "":
			joining = append(joining, r.ID)
		}
	}
	var lines []string
	switch {
	case 2*(diverged+silent) >= len(s) && diverged > 0 && !s.led():
		lines = []string{fmt.Sprintf("%d of %d replicas have diverged, and the others that answer "+
			"are too few to elect a leader. After an upgrade that means that this program "+
			"computes different results than the one that wrote the log. An import recomputes them.", diverged, len(s))}
	case len(joining) > 0 && !s.led() && s.unused():
		return []string{"The cluster is new, and elects its first leader."}
	case len(joining) > 0 && !s.led() && s.justRestored():
		return []string{"The cluster was restored. It elects its first leader when a majority of its members " +
			"runs with a folder from the same backup."}
	case len(joining) > 0 && !s.led():
		lines = []string{fmt.Sprintf("Without data, and without a vote until a leader has sent the state: %s. "+
			"Start the replicas that still have their data. "+
			"If too few of them can come back, rebuild from the replica with the most data.",
			strings.Join(joining, ", "))}
	case len(identities) < 2:
		return nil
	}
	return append(lines, s.rescue(nil)...)
}

// unused reports whether the cluster is brand new: a majority has only the bootstrap configuration in its log, and no
// responding replica shows any other data.
func (s clusterStatus) unused() bool {
	initialMembers := 0
	for _, r := range s {
		x := cmp.Or(r.Status, &node.StatusReport{})
		if x.Identity != "" || x.Raft.Last > 1 || x.SetAside != "" || x.LeftBehind != nil {
			return false
		}
		if x.Raft.Last == 1 {
			initialMembers++
		}
	}
	return 2*initialMembers > len(s)
}

// rescue returns advice, with commands, for starting a new cluster from the most complete remaining data. If the
// replicas hold data of several clusters, only the operator knows the right one, so it returns commands for each. If
// member is not nil, it leaves out the cluster of that replica. It returns nil while any replica is still starting.
func (s clusterStatus) rescue(member *node.StatusReport) []string {
	var silent []string
	for _, r := range s {
		if r.Status != nil && r.Status.State == node.StateStarting {
			// Give no advice yet: a starting replica has not reported what data it has.
			return nil
		}
		if r.Status == nil || r.Status.State == node.StateFailed {
			silent = append(silent, cmp.Or(r.ID, r.Address))
		}
	}
	var lines []string
	rest, several := s.without(member), member != nil
	for most, of := rest.mostData(); of != nil; most, of = rest.mostData() {
		rest = rest.without(of)
		if _, next := rest.mostData(); next != nil || several {
			several = true
			lines = append(lines, fmt.Sprintf("To keep the cluster of %s, without the writes of the others:", of.Node))
		}
		lines = append(lines, s.rescueFrom(most, of)...)
	}
	if len(silent) > 0 && len(lines) > 0 {
		lines = slices.Insert(lines, 0, fmt.Sprintf(
			"%s may have more data, or complete a majority: start them, or look at their folders, first.",
			strings.Join(silent, ", ")))
	}
	return lines
}

// without returns the replicas of s that responded and hold data of a different cluster than member (see apart). If
// member is nil, it returns all of s.
func (s clusterStatus) without(member *node.StatusReport) clusterStatus {
	return slices.DeleteFunc(slices.Clone(s), func(r replicaStatus) bool {
		return member != nil && (r.Status == nil || !apart(member, r.Status))
	})
}

// rescueFrom returns the commands that start a new cluster from a replica's directory.
func (s clusterStatus) rescueFrom(most node.FolderReport, of *node.StatusReport) []string {
	lines := []string{fmt.Sprintf(
		"The most data is in %s of %s, up to log entry %d. To continue with it, stop all replicas, "+
			"make new folders from it, each where its replica runs, and start the replicas with them:",
		most.Folder, of.Node, most.Index)}
	var members []string
	for _, p := range of.Peers {
		members = append(members, p.ID)
	}

	flag, warning := acceptLoss(of, most.Folder, s.answers()...)
	for _, id := range members {
		folder := rescueFolder(of, id)
		for _, r := range s {
			if r.ID == id && r.Status != nil {
				folder = r.Status.DataDir + "-rescued"
			}
		}
		lines = append(lines, "  "+node.Rescue(most.Folder, folder, of.Cluster, id, members)+flag)
	}
	return append(lines, warning...)
}

// mostData returns the directory with the most up-to-date log, and the status of the replica that has it (nil if no
// replica has data). It may be a data directory or a quarantined one. Logs of different clusters are compared by
// length.
func (s clusterStatus) mostData() (most node.FolderReport, of *node.StatusReport) {
	for _, r := range s {
		if r.Status == nil {
			continue
		}
		held := node.FolderReport{Folder: r.Status.DataDir, Term: r.Status.Raft.LastTerm, Index: r.Status.Raft.Last}
		if d := r.Status.Divergence; d != nil {
			held.Index = max(held.Index, r.Status.Index, d.FoundAt)
		}
		if left := r.Status.LeftBehind; left != nil && left.Compare(held) > 0 {
			held = *left
		}
		if held.Index > 0 && (of == nil || further(held, r.Status, most, of)) {
			most, of = held, r.Status
		}
	}
	return most, of
}

// further reports whether the log in directory a is more up to date than that in b. ofA and ofB are their replicas. If
// these belong to different clusters, terms cannot be compared, so the longer log wins.
func further(a node.FolderReport, ofA *node.StatusReport, b node.FolderReport, ofB *node.StatusReport) bool {
	if !sameCluster(ofA, ofB) {
		return a.Index > b.Index
	}
	return a.Compare(b) > 0
}
