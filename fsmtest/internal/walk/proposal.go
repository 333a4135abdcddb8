package walk

import (
	"cmp"
	"math/rand/v2"
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
)

// Proposal is the log of a walk that a job is to judge, with the reason for which it was chosen.
type Proposal struct {
	TimedLog
	// from is the position of the first entry that makes the log worth judging. One snapshot precedes that entry.
	from int
	// to is the position after the last such entry. Another snapshot is taken there.
	to int
	// Depth says which checks the log gets. With NoChecks, the judge chooses by the goals that the log reaches.
	Depth Depth
	// IsUrgent is set if the log ends with a likely violation.
	IsUrgent bool
	// IsFailure is set if the log ends with a failure that is not expected to be a violation.
	IsFailure bool
	// queue is the frontier's queue from which the log was taken, or nil.
	queue *[]TimedLog
	// claims has the pending goals that the log should reach. No other job is given them at this depth meanwhile.
	claims []goalHit
	// candidate is the candidate that the log is a prefix of, or nil if there are no claims.
	candidate *candidate
}

// Steps returns the number of steps that the log takes from the search's budget.
func (p Proposal) Steps() int { return max(1, session.Commands(p.Entries)) }

// HasClaims reports whether the log was proposed to reach pending goals.
func (p Proposal) HasClaims() bool { return p.claims != nil }

// Scripts returns the log with positions for its snapshots. The first script takes its snapshot after the entries that
// make the log worth judging, so that it holds their effects. The second, if there is one, takes it before them, so
// that they are applied to a restored machine.
func (p Proposal) Scripts(random *rand.Rand) []check.Script {
	after := fsmlog.SnapshotAt(p.Entries, p.to, random)
	// A follower that lags by one entry still has the data that this entry removes.
	if p.claims == nil && p.to > 1 && random.IntN(2) == 0 {
		after.LaggingAt = p.to - 1
	}

	before := fsmlog.SnapshotAt(p.Entries, p.from, random)
	for before.SnapshotAt < p.to &&
		before.UpTo(before.SnapshotAt).Commands() == 0 { // a snapshot needs a command before it
		before.SnapshotAt++
	}
	if before.SnapshotAt == p.to {
		return []check.Script{after}
	}

	before.DelayedAt = p.to
	return []check.Script{after, before}
}

// propose returns the log that is most worth the checks. ok is false if no log has anything new. The arguments are
// those of Explorer.Propose.
//
// With a slow machine, there is time to run all checks on only a few logs. So each goal first gets the basic checks.
func (f *Frontier) propose(isSlow, needsKinds bool) (p Proposal, ok bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.turns++

	queueDepth := NoChecks
	if isSlow {
		queueDepth = BasicChecks
	}

	// Both functions set p, and report whether they have found a log.
	takeFrom := func(queue *[]TimedLog, d Depth) bool {
		if len(*queue) == 0 {
			return false
		}
		n := len((*queue)[0].Entries)
		p = Proposal{TimedLog: (*queue)[0], from: max(0, n-1), to: n, Depth: d, queue: queue,
			IsUrgent: queue == &f.urgent, IsFailure: queue == &f.failures}
		*queue = slices.Delete(*queue, 0, 1)
		return true
	}
	claimAt := func(d Depth) bool {
		p = f.claim(d, isSlow)
		return p.claims != nil
	}

	// The first case that finds a log wins. A server may have dozens of panics and of harmless reads, so suspects and
	// failures only take turns with the pending goals.
	switch turn := f.turns; {
	case takeFrom(&f.urgent, queueDepth):
	case needsKinds && claimAt(cmp.Or(queueDepth, AllChecks)):
	case turn%2 == 0 && takeFrom(&f.suspects, queueDepth):
	case turn%4 == 2 && takeFrom(&f.failures, queueDepth):
	case isSlow && turn%8 != 7 && claimAt(BasicChecks):
	case claimAt(AllChecks):
	case takeFrom(&f.suspects, queueDepth), takeFrom(&f.failures, queueDepth):
	case turn%3 == 0 && takeFrom(&f.repeatedReads, BasicChecks):
	case turn%4 == 0 && takeFrom(&f.repeatedFailure, queueDepth):
	case turn%2 == 1 && takeFrom(&f.stale, AllChecks):
	default:
		return Proposal{}, false
	}
	return p, true
}

// Requeue returns a log to its queue after the end of the search has cut its checks short, so that the verdict can
// count it.
func (f *Frontier) Requeue(p Proposal) {
	if p.queue != nil {
		f.update(func() { *p.queue = slices.Insert(*p.queue, 0, p.TimedLog) })
	}
}

// HasPendingKind reports whether a kind of command has succeeded in a candidate, but in no log that a job has taken.
func (f *Frontier) HasPendingKind() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	isNew := func(r goalHit) bool { return r.goal >= f.firstKind && f.goals[r.goal].claimed == NoChecks }
	return slices.ContainsFunc(f.candidates, func(c *candidate) bool { return slices.ContainsFunc(c.pending, isNew) })
}

// claim returns the prefix of a candidate that brings the most goals to depth d for its cost, and claims those goals.
// The result has no claims if there is no such goal. The caller holds the lock.
func (f *Frontier) claim(d Depth, isSlow bool) (best Proposal) {
	// kindWeight is the extra gain of a kind or a changed block, on which a verdict depends. Any goal gains 1.
	const kindWeight = 8
	// longestTail limits the entries that follow the last claimed goal.
	const longestTail = 6

	// fixedCost is the cost of any log, in entries. A slow machine spends its time in its constructor, and not in
	// entries.
	fixedCost := 32
	if isSlow {
		fixedCost = 128
	}

	bestYield := 0.0
	for _, c := range f.candidates {
		isClaimed := func(r goalHit) bool { return f.goals[r.goal].claimed >= d }
		pending := slices.DeleteFunc(slices.Clone(c.pending), isClaimed)
		gain := 0
		for i, r := range pending {
			if gain++; r.goal >= f.firstKind || f.isChanged(r.goal) {
				gain += kindWeight
			}
			if yield := float64(gain) / float64(fixedCost+r.at); yield > bestYield {
				bestYield = yield
				best = Proposal{TimedLog: c.TimedLog, from: pending[0].at, to: r.at + 1, Depth: d,
					claims: pending[:i+1], candidate: c}
			}
		}
	}

	best.Entries = slices.Clip(best.Entries[:min(len(best.Entries), best.to+longestTail)])
	for _, r := range best.claims {
		f.goals[r.goal].claimed = d
	}
	return best
}
