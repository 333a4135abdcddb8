package ctl

import (
	"context"
	"slices"
	"sync"

	"github.com/lockstep-raft/lockstep/node"
)

// disputedRounds returns the rounds for which two roots are known, the newest first.
func (s clusterStatus) disputedRounds() (rounds []uint64) {
	var others clusterStatus
	for _, r := range s {
		if r.Status != nil && r.Status.Divergence != nil {
			rounds = append(rounds, r.Status.Divergence.Round)
		} else {
			others = append(others, r)
		}
	}

	// Replicas notice a difference only when a later round attests the root.
	if r, _, differ := others.differ(); differ {
		rounds = append(rounds, r.Status.Round)
	}
	slices.Sort(rounds)
	slices.Reverse(rounds)
	return slices.Compact(rounds)
}

// fetchRoots requests each replica's roots of the disputed rounds, since a status has only the newest root.
func (s clusterStatus) fetchRoots(ctx context.Context, client *node.Client) {
	rounds := s.disputedRounds()
	var requests sync.WaitGroup
	for i, r := range s {
		if r.Status == nil {
			continue
		}
		s[i].roots = map[uint64]string{}
		requests.Go(func() {
			for _, round := range rounds {
				// After an error the root stays unknown, which the advice says.
				report, _ := client.Roots(ctx, r.Address, round, 1)
				for _, root := range report.Roots {
					s[i].roots[root.Round] = root.Root
				}
			}
		})
	}
	requests.Wait()
}

// rootAt returns the root that the replica has computed for a round, or "" if that is unknown.
func (r replicaStatus) rootAt(round uint64) string {
	switch x := r.Status; {
	case x == nil || x.State == node.StateStarting:
		return ""
	case x.Divergence != nil && x.Divergence.Round == round:
		return x.Divergence.Own
	case x.Installed > 0 && x.RootsBegan == round:
		// A checkpoint from the leader would count the leader's root twice.
		return ""
	case x.Round == round:
		return x.Root
	}
	return r.roots[round]
}

// membership is the newest list of members that any replica reports, with each member once.
type membership struct {
	all clusterStatus
	// voters includes the members whose suffrage is unknown, which can only raise the quorum.
	voters clusterStatus
}

func (s clusterStatus) membership() (m membership) {
	var newest *node.StatusReport
	for _, x := range s.answers() {
		// A replica with an empty folder lists only the peers of its flags.
		if !s.outdated(x) && (newest == nil || len(x.Peers) > len(newest.Peers)) {
			newest = x
		}
	}
	if newest == nil {
		return m
	}

	for _, p := range newest.Peers {
		r := replicaStatus{ID: p.ID}
		if i := slices.IndexFunc(s, func(r replicaStatus) bool { return r.ID == p.ID && r.Status != nil }); i >= 0 {
			r = s[i]
		}
		m.all = append(m.all, r)
		if r.Status == nil || !r.Status.NonVoter || s.outdated(r.Status) {
			m.voters = append(m.voters, r)
		}
	}
	return m
}

// isQuorum reports whether the replicas include a majority of the voters.
func (m membership) isQuorum(replicas clusterStatus) bool {
	return 2*len(replicas.filter(replicaStatus.mayVote)) > len(m.voters)
}

// rootTally groups the members by their roots of one round.
type rootTally struct {
	membership
	round uint64
	// root is the root of a majority of the voters, and majority holds those voters. Both may be empty.
	root     string
	majority clusterStatus
	// outvoted holds the members with another root than the majority's, and unknown those without a known root.
	outvoted, unknown clusterStatus
}

func (m membership) tally(round uint64) rootTally {
	withRoot := func(root string) clusterStatus {
		return m.all.filter(func(r replicaStatus) bool { return r.rootAt(round) == root })
	}
	t := rootTally{membership: m, round: round, unknown: withRoot("")}
	for _, voter := range m.voters {
		root := voter.rootAt(round)
		if root == "" || !m.isQuorum(withRoot(root)) {
			continue
		}
		t.root = root
		t.majority = withRoot(root).filter(replicaStatus.mayVote)
		t.outvoted = m.all.filter(func(r replicaStatus) bool {
			return r.rootAt(round) != root && r.rootAt(round) != ""
		})
		break
	}
	return t
}

// wrongAttestation returns the root that the log attests against the majority, or "" if no replica has met one.
func (t rootTally) wrongAttestation() string {
	for _, x := range t.all.answers() {
		if d := x.Divergence; d != nil && d.Round == t.round && d.Attested != t.root {
			return d.Attested
		}
	}
	return ""
}

func (r replicaStatus) mayVote() bool { return r.Status == nil || !r.Status.NonVoter }

func (r replicaStatus) isRunning() bool {
	return r.Status != nil && r.Status.State == node.StateRunning
}

func (r replicaStatus) hasDiverged() bool { return r.Status != nil && r.Status.Divergence != nil }

func (s clusterStatus) filter(keep func(replicaStatus) bool) clusterStatus {
	return slices.DeleteFunc(slices.Clone(s), func(r replicaStatus) bool { return !keep(r) })
}

func (s clusterStatus) ids() (ids []string) {
	for _, r := range s {
		ids = append(ids, r.ID)
	}
	return ids
}
