package real

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/node"
)

// stoppingKinds are the kinds of live faults that keep their replicas down.
var stoppingKinds = []plan.Kind{plan.Kill, plan.Restart, plan.Wipe, plan.DeleteLog}

// randomNode is the role of any one running replica. Plans lack it: they must name the same replicas in every run.
const randomNode plan.Who = "random"

// resolve replaces the fault's roles by replica numbers, and checks that the fault can strike.
func (l *Live) resolve(ctx context.Context, f *plan.Fault) error {
	statuses := l.watcher.poll(ctx)
	var now view
	if !l.run.tracker.wait(safetyTimeout, ctx.Done(), func(v view) bool {
		now = v
		return v.leader != 0 || !needsLeader(f.Nodes.Who) && !needsLeader(f.To.Who)
	}) {
		return fmt.Errorf("no replica of this cluster has led for %v: name the replicas, as in nodes=n2%s",
			safetyTimeout, l.healAdvice())
	}

	roles := liveRoles{replicas: len(l.run.members), leader: now.leader}
	for n := 1; n <= roles.replicas; n++ {
		if !l.runs(n, statuses[n-1]) {
			continue
		}
		roles.running = append(roles.running, n)
		// A second partition of "a follower" is meant for one that is not cut off yet.
		cutOff := f.Kind == plan.Partition && l.isUnder(n, plan.Partition)
		if now.nodes[n-1].up && !cutOff {
			roles.preferred = append(roles.preferred, n)
		}
	}

	var resolved []int
	for _, t := range []*plan.Target{&f.Nodes, &f.To} {
		if t.IsZero() {
			continue
		}
		if t.Who == randomNode {
			resolved = roles.random(f)
		} else {
			resolved = roles.resolve(*t, resolved)
		}
		if len(resolved) == 0 {
			return fmt.Errorf("%q names no running replica of this cluster%s", t, l.healAdvice())
		}
		*t = plan.Listed(resolved...)
	}

	if f.Kind == plan.CorruptPage {
		return l.checkCorruptPage(f)
	}
	if !hitsProcess(f.Kind) {
		return l.checkLinks(statuses)
	}
	return l.checkProcesses(f, now.leader)
}

func needsLeader(w plan.Who) bool {
	return w != "" && w != plan.All && w != plan.Others && w != randomNode
}

// healAdvice returns the end of an error that an active fault may have caused, or "" if none is active.
func (l *Live) healAdvice() string {
	if len(l.Faults()) == 0 {
		return ""
	}
	return "; cluster fault heal ends the active faults"
}

// runs reports whether a replica can have a role. status is nil if it did not answer: it may be starting.
func (l *Live) runs(number int, status *node.StatusReport) bool {
	if l.isPaused(number) || l.isUnder(number, stoppingKinds...) || l.cluster.Process(number-1).Final() {
		return false
	}
	return status == nil || status.State == node.StateRunning || status.State == node.StateStarting
}

// liveRoles resolves the roles of faults by hand. Unlike in a plan, where a role is a position relative to the leader,
// only a running replica has one.
type liveRoles struct {
	replicas, leader int
	// running lists the replicas that run, and preferred those among them that "follower" selects first.
	running, preferred []int
}

// resolve returns the numbers of the target's replicas. besides is as in plan.Roles.
func (r liveRoles) resolve(t plan.Target, besides []int) []int {
	if !needsLeader(t.Who) || t.Who == plan.Leader || r.replicas == 1 {
		return t.Resolve(plan.Roles{Replicas: r.replicas, Leader: r.leader, Besides: besides})
	}

	var followers []int // in the order of a plan: from the replica after the leader on
	for place := 1; place < r.replicas; place++ {
		if n := (r.leader-1+place)%r.replicas + 1; slices.Contains(r.running, n) {
			followers = append(followers, n)
		}
	}

	switch t.Who {
	case plan.Minority:
		spare := max(len(followers)-plan.Quorum(r.replicas), 0)
		return append(followers[:spare], r.leader)
	case plan.Follower:
		if i := slices.IndexFunc(followers, func(n int) bool { return slices.Contains(r.preferred, n) }); i >= 0 {
			return followers[i : i+1]
		}
		return followers[:min(len(followers), 1)]
	}
	return followers
}

// random returns one running replica that the fault can strike, or nil.
func (r liveRoles) random(f *plan.Fault) []int {
	var unfit []int
	if sparesLeader(f) {
		unfit = []int{r.leader}
	} else if to := r.resolve(f.To, nil); len(to) == 1 { // a replica has no link to itself
		unfit = to
	}

	for _, group := range [][]int{r.preferred, r.running} {
		fit := slices.DeleteFunc(slices.Clone(group), func(n int) bool { return slices.Contains(unfit, n) })
		if len(fit) > 0 {
			return []int{fit[rand.N(len(fit))]}
		}
	}
	return nil
}

func sparesLeader(f *plan.Fault) bool { return f.Mode == plan.Careful || f.Mode == plan.Stores }

// checkProcesses returns an error if a fault on processes or their data cannot be completed.
func (l *Live) checkProcesses(f *plan.Fault, leader int) error {
	for _, n := range f.Nodes.Nodes {
		if p := l.cluster.Process(n - 1); p.Final() {
			return fmt.Errorf("%s has exited and is not restarted: %s\ncluster down and cluster up start it again",
				l.name(n), p.Exit)
		}
	}

	careful := sparesLeader(f)
	if careful && slices.Contains(f.Nodes.Nodes, leader) {
		return fmt.Errorf("%s is the leader, which mode=%s never wipes: use mode=abrupt", l.name(leader), f.Mode)
	}
	// The first replica stays down without its data until the fault ends, so the second would wait for it in vain.
	if waits := careful || f.Kind == plan.DeleteLog; waits && len(f.Nodes.Nodes) > 1 {
		return fmt.Errorf("%s cannot be completed, and nothing was deleted: it takes a replica's data only while all "+
			"others have theirs. Name one replica, or use wipe with mode=abrupt", textOf(*f))
	}
	return nil
}

// checkLinks returns an error if a member was added by hand, since its links have no proxies.
func (l *Live) checkLinks(statuses []*node.StatusReport) error {
	proxied := map[string]bool{}
	for _, m := range l.cluster.Members() {
		proxied[m.ID] = true
	}
	for _, s := range slices.DeleteFunc(slices.Clone(statuses), func(s *node.StatusReport) bool { return !isRunning(s) }) {
		for _, p := range s.Peers {
			if !proxied[p.ID] {
				return fmt.Errorf("the member %s was added by hand, so a fault cannot reach its links: "+
					"remove it with cluster member remove %[1]s", p.ID)
			}
		}
	}
	return nil
}

// overlapWarning returns a warning if an active fault has already done to a replica what a new one would do, or "".
func (l *Live) overlapWarning(kind plan.Kind, number int) string {
	switch {
	case !hitsProcess(kind) || destroysData(kind):
	case l.isUnder(number, stoppingKinds...):
		return l.name(number) + " is already down through another fault"
	case l.isPaused(number) && !slices.Contains(stoppingKinds, kind):
		return l.name(number) + " is already paused by another fault"
	}
	return ""
}
