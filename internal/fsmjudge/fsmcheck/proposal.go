package fsmcheck

import (
	"cmp"
	"math/rand/v2"
	"slices"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/fsmlog"
)

// proposal is a log of a walk that is worth the checks.
type proposal struct {
	route
	// The entries in [from, to) are the reason. One snapshot follows them, and another precedes them.
	from, to int
	// depth is that of its checks. With noChecks, the judge chooses by the goals that it reaches.
	depth depth
	// queue is that of the frontier which had it, or nil.
	queue *[]route
	// claims has the goals of a candidate that it is to reach.
	claims    []reach
	candidate *candidate
}

// scripts returns those of its job.
func (p proposal) scripts(random *rand.Rand) []script {
	after := fsmlog.SnapshotAt(p.entries, p.to, random)
	if p.claims == nil && p.to > 1 && random.IntN(2) == 0 { // a lagging instance still has what the entry removes
		after.Lag = p.to - 1
	}

	before := fsmlog.SnapshotAt(p.entries, p.from, random)
	for before.Cut < p.to && before.UpTo(before.Cut).Commands() == 0 { // a snapshot needs one
		before.Cut++
	}
	if before.Cut == p.to {
		return []script{after}
	}

	before.Late = p.to
	return []script{after, before}
}

// propose returns the log that is most worth the checks, unless none has anything new.
//
// A slow machine has time to take only a few logs to all checks. So each goal first meets the basic ones.
func (f *frontier) propose(isSlow, needsKinds bool) (p proposal, ok bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.turns++

	hurried := noChecks
	if isSlow {
		hurried = basicChecks
	}
	takes := func(queue *[]route, d depth) bool {
		if len(*queue) == 0 {
			return false
		}
		n := len((*queue)[0].entries)
		p = proposal{route: (*queue)[0], from: max(0, n-1), to: n, depth: d, queue: queue}
		*queue = slices.Delete(*queue, 0, 1)
		return true
	}
	claims := func(d depth) bool {
		p = f.claim(d, isSlow)
		return p.claims != nil
	}

	// A server may have dozens of panics and of harmless reads, so those only take turns with the goals.
	switch turn := f.turns; {
	case takes(&f.urgent, hurried):
	case needsKinds && claims(cmp.Or(hurried, allChecks)):
	case turn%2 == 0 && takes(&f.suspects, hurried):
	case turn%4 == 2 && takes(&f.failures, hurried):
	case isSlow && turn%8 != 7 && claims(basicChecks):
	case claims(allChecks):
	case takes(&f.suspects, hurried), takes(&f.failures, hurried):
	case turn%3 == 0 && takes(&f.rereads, basicChecks):
	case turn%4 == 0 && takes(&f.recurring, hurried):
	case turn%2 == 1 && takes(&f.stale, allChecks):
	default:
		return proposal{}, false
	}
	return p, true
}

// giveBack takes back a proposal that the end of the search has cut short, so that the verdict can count it.
func (f *frontier) giveBack(p proposal) {
	if p.queue != nil {
		f.update(func() { *p.queue = slices.Insert(*p.queue, 0, p.route) })
	}
}

// owesKind reports whether a kind has succeeded in a candidate, and in no log that a job has taken.
func (f *frontier) owesKind() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	isOwed := func(r reach) bool { return r.goal >= f.firstKind && f.goals[r.goal].claimed == noChecks }
	return slices.ContainsFunc(f.candidates, func(c *candidate) bool { return slices.ContainsFunc(c.owed, isOwed) })
}

// claim returns the beginning of a candidate that takes the most goals to a depth, for its cost. The caller holds the
// lock.
func (f *frontier) claim(d depth, isSlow bool) (best proposal) {
	// A verdict depends on the kinds, and on changed code. A slow machine spends its time in its constructor, and not
	// in entries.
	const kindWeight, longestTail = 8, 6
	fixedCost := 32
	if isSlow {
		fixedCost = 128
	}

	bestYield := 0.0
	for _, c := range f.candidates {
		owed := slices.DeleteFunc(slices.Clone(c.owed), func(r reach) bool { return f.goals[r.goal].claimed >= d })
		gain := 0
		for i, r := range owed {
			if gain++; r.goal >= f.firstKind || f.isChanged(r.goal) {
				gain += kindWeight
			}
			if yield := float64(gain) / float64(fixedCost+r.at); yield > bestYield {
				bestYield = yield
				best = proposal{route: c.route, from: owed[0].at, to: r.at + 1, depth: d,
					claims: owed[:i+1], candidate: c}
			}
		}
	}

	best.entries = slices.Clip(best.entries[:min(len(best.entries), best.to+longestTail)])
	for _, r := range best.claims {
		f.goals[r.goal].claimed = d
	}
	return best
}
