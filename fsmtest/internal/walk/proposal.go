package walk

import (
	"cmp"
	"math/rand/v2"
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
)

// Proposal is a log of a walk that is worth the checks.
type Proposal struct {
	Route
	// The entries in [from, to) are the reason. One snapshot follows them, and another precedes them.
	from, to int
	// Depth says which checks the log is to meet. With NoChecks, the judge chooses by the goals that it reaches.
	Depth Depth
	// IsUrgent is set for a likely violation, and IsFailure for a failure that is none.
	IsUrgent, IsFailure bool
	// queue is the frontier's queue that had the log, or nil.
	queue *[]Route
	// claims has the goals of a candidate that the log is to reach.
	claims    []reach
	candidate *candidate
}

// Steps returns what the log costs of the search's budget.
func (p Proposal) Steps() int { return max(1, session.Commands(p.Entries)) }

// HasClaims reports whether the log is to reach goals that are owed.
func (p Proposal) HasClaims() bool { return p.claims != nil }

// Scripts returns the log with places for its snapshots.
func (p Proposal) Scripts(random *rand.Rand) []check.Script {
	after := fsmlog.SnapshotAt(p.Entries, p.to, random)
	if p.claims == nil && p.to > 1 && random.IntN(2) == 0 { // a lagging instance still has what the entry removes
		after.Lag = p.to - 1
	}

	before := fsmlog.SnapshotAt(p.Entries, p.from, random)
	for before.Cut < p.to && before.UpTo(before.Cut).Commands() == 0 { // a snapshot needs one
		before.Cut++
	}
	if before.Cut == p.to {
		return []check.Script{after}
	}

	before.Late = p.to
	return []check.Script{after, before}
}

// propose returns the log that is most worth the checks, unless none has anything new.
//
// A slow machine has time to take only a few logs to all checks. So each goal first meets the basic ones.
func (f *Frontier) propose(isSlow, needsKinds bool) (p Proposal, ok bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.turns++

	hurried := NoChecks
	if isSlow {
		hurried = BasicChecks
	}
	takes := func(queue *[]Route, d Depth) bool {
		if len(*queue) == 0 {
			return false
		}
		n := len((*queue)[0].Entries)
		p = Proposal{Route: (*queue)[0], from: max(0, n-1), to: n, Depth: d, queue: queue,
			IsUrgent: queue == &f.urgent, IsFailure: queue == &f.failures}
		*queue = slices.Delete(*queue, 0, 1)
		return true
	}
	claims := func(d Depth) bool {
		p = f.claim(d, isSlow)
		return p.claims != nil
	}

	// A server may have dozens of panics and of harmless reads, so those only take turns with the goals.
	switch turn := f.turns; {
	case takes(&f.urgent, hurried):
	case needsKinds && claims(cmp.Or(hurried, AllChecks)):
	case turn%2 == 0 && takes(&f.suspects, hurried):
	case turn%4 == 2 && takes(&f.failures, hurried):
	case isSlow && turn%8 != 7 && claims(BasicChecks):
	case claims(AllChecks):
	case takes(&f.suspects, hurried), takes(&f.failures, hurried):
	case turn%3 == 0 && takes(&f.rereads, BasicChecks):
	case turn%4 == 0 && takes(&f.recurring, hurried):
	case turn%2 == 1 && takes(&f.stale, AllChecks):
	default:
		return Proposal{}, false
	}
	return p, true
}

// GiveBack takes back a proposal that the end of the search has cut short, so that the verdict can count it.
func (f *Frontier) GiveBack(p Proposal) {
	if p.queue != nil {
		f.update(func() { *p.queue = slices.Insert(*p.queue, 0, p.Route) })
	}
}

// OwesKind reports whether a kind has succeeded in a candidate, and in no log that a job has taken.
func (f *Frontier) OwesKind() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	isOwed := func(r reach) bool { return r.goal >= f.firstKind && f.goals[r.goal].claimed == NoChecks }
	return slices.ContainsFunc(f.candidates, func(c *candidate) bool { return slices.ContainsFunc(c.owed, isOwed) })
}

// claim returns the beginning of a candidate that takes the most goals to a depth, for its cost. The caller holds the
// lock.
func (f *Frontier) claim(d Depth, isSlow bool) (best Proposal) {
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
				best = Proposal{Route: c.Route, from: owed[0].at, to: r.at + 1, Depth: d,
					claims: owed[:i+1], candidate: c}
			}
		}
	}

	best.Entries = slices.Clip(best.Entries[:min(len(best.Entries), best.to+longestTail)])
	for _, r := range best.claims {
		f.goals[r.goal].claimed = d
	}
	return best
}
