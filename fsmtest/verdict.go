package fsmtest

import (
	"cmp"
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
)

// clusterCheck is the check that compares a cluster's replicas with a machine that applies the same log entry by entry.
var clusterCheck = &check{
	name:             "cluster",
	base:             variant{},
	other:            variant{atCut: restored},
	headline:         "in a simulated cluster, a replica comes to another state than a machine that only applies the same log",
	sides:            [2]string{"from the log alone", "on the replica"},
	reason:           "The replica was started again, sent a snapshot, wrote one meanwhile, or its clock jumped. None of these may matter.",
	alwaysExplain:    true,
	memoryOnlyIsNote: true,
}

// storedSnapshotCheck is the check that compares the snapshots stored by a cluster's members with those of a reference
// machine at the same log index.
var storedSnapshotCheck = &check{
	name:             "shelf",
	headline:         "in a simulated cluster, a snapshot holds another state than the machine had when it was taken",
	sides:            [2]string{"when it was taken", "in the snapshot"},
	reason:           "A leader may send its snapshot to a machine that still writes one. Restore must leave that one alone.",
	memoryOnlyIsNote: true,
}

// checkScenario runs a scenario on a simulated cluster and checks the result. It returns nil if the checks pass, or if
// the cluster timed out before its members caught up.
func (rn *runner) checkScenario(sc scenario) *finding {
	c := rn.runCluster(sc)
	defer c.end()
	s := c.script()
	f := rn.checkCluster(c, s)
	if f == nil {
		return nil
	}
	f.script = s
	if f.check == clusterCheck && !slices.ContainsFunc(sc.steps, func(s step) bool { return s.kind == inject || s.kind == snapshot }) {
		undisturbed := *clusterCheck
		undisturbed.reason = "No fault is needed. " + repeatCheck.reason
		f.check = &undisturbed
	}
	for i, s := range sc.steps {
		f.scenario = append(f.scenario, rn.describeStep(s)+c.describeCall(i))
	}
	return f
}

// checkCluster checks a finished cluster and returns the first finding, or nil. It compares each incarnation's
// responses and snapshots with those of a machine that only applies the log s, and checks the clients' history. An
// error or panic that was recorded during the run is returned first. Otherwise, if the cluster timed out (c.timedOut),
// it only counts it as late and compares nothing.
func (rn *runner) checkCluster(c *cluster, s script) *finding {
	if c.failure != nil {
		return &finding{check: clusterCheck, failure: c.failure}
	}
	if c.timedOut {
		rn.addTally(tally{Late: 1})
		return nil
	}
	movedAt.Store(realTime.Load())
	struck := map[string]int{}
	for f := range c.struck {
		struck[string(f.Kind)]++
	}
	rn.addTally(tally{Clusters: 1, Struck: struck})
	base := rn.runScript(s, variant{})
	if base.failure != nil {
		return &finding{check: clusterCheck, failure: base.failure}
	}
	for _, inc := range c.incarnations {
		out := inc.outcome(s, base)
		if f := rn.judge(clusterCheck, s, &outcome{answers: base.answers, finalSnapshot: base.finalSnapshot}, out, rn.noise[clusterCheck]); f != nil && !f.note {
			return f
		}
	}
	if f := rn.checkSnapshots(c, s); f != nil {
		return f
	}
	return rn.checkCalls(c, s)
}

// checkSnapshots compares each snapshot that a member has kept with that of a reference machine, which applied the
// same entries and wrote its snapshot immediately.
func (rn *runner) checkSnapshots(c *cluster, s script) *finding {
	var kept []*saved
	for _, m := range c.members {
		kept = append(kept, m.snapshotStore.kept...)
	}
	slices.SortFunc(kept, func(a, b *saved) int { return cmp.Compare(a.meta.Index, b.meta.Index) })
	h := newHost(rn.t)
	defer h.close()
	r, fed := rn.replica(h, variant{}, len(s.entries)), 0
	for _, k := range kept {
		from := fed
		for fed < len(s.entries) && s.entries[fed].index <= k.meta.Index {
			fed++
		}
		r.feed(s.entries, from, fed)
		if f := rn.judge(storedSnapshotCheck, s, &outcome{finalSnapshot: r.save()}, &outcome{finalSnapshot: k.data}, rn.noise[clusterCheck]); f != nil && !f.note {
			return f
		}
	}
	return nil
}

// outcome returns the incarnation's responses and final snapshot, for comparison with the reference outcome base.
// Whatever the incarnation did not produce, because it was down or restored a snapshot, is copied from base.
func (inc *incarnation) outcome(s script, base *outcome) *outcome {
	out := &outcome{answers: make([]*image.Image, len(s.entries)), finalSnapshot: base.finalSnapshot}
	inc.mu.Lock()
	for i, e := range s.entries {
		out.answers[i] = base.answers[i]
		if answer, ok := inc.answers[e.index]; ok {
			out.answers[i] = answer
		}
	}
	inc.mu.Unlock()
	if inc.member.ready() == inc && inc.member.cluster.runner.canSnapshot(s.entries) {
		r := &replica{runner: inc.member.cluster.runner, fsm: inc.machine, outcome: out}
		out.finalSnapshot = r.save()
	}
	return out
}
