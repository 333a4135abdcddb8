package walk

import (
	"fmt"
	"slices"
	"sync"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
)

// A goal is a block of code, or the success of a kind of command. A block's goal has the block's number, and the goals
// of the kinds follow. Once a walk has reached a goal, the goal is pending until a job takes a log that reaches it to
// all checks.

// Depth says how many of the checks a log gets. Each depth includes the checks of the lower ones.
type Depth int

const (
	NoChecks Depth = iota
	// BasicChecks are the checks with IsBasic, and a twin for each source.
	BasicChecks
	// UsualChecks are all checks except the costly ones, which a recorded or saved log gets only now and then.
	UsualChecks
	AllChecks
)

const (
	// spareCandidates is the number of candidates below which a log is kept even if other candidates reach its goals.
	spareCandidates = 64
	// maxMisses is the number of proposed logs that may fail to reach a goal before it is given up. Reaching it may
	// depend on the timing of a goroutine.
	maxMisses = 3
	// maxPromoted limits the suspects that are judged after the search's budget has run out.
	maxPromoted = 4
)

// Frontier records the goals that the walks of all jobs have reached, and queues the logs that are worth judging. Its
// methods take its lock, and no other.
type Frontier struct {
	// Changed has the blocks that differ in the other version of an upgrade, in ascending order. It is set before use.
	Changed []int
	program *fsmprogram.Program
	// firstKind is the number of the first goal that is a kind.
	firstKind int

	mu sync.Mutex
	// goals has the state of each goal, by its number.
	goals []goal
	waypoints

	// seeds has the logs of the corpus and the stale logs that no walk has applied yet.
	seeds []fsmlog.Log
	// stale has the stale logs that a walk has applied, and that wait for the checks.
	stale []TimedLog
	// candidates has the logs that reach pending goals.
	candidates []*candidate
	// urgent has the logs that end with a likely violation.
	urgent []TimedLog
	// suspects has the logs that end with a new sign of a possible violation: a read of the clock or of random numbers,
	// a failure that depends on the log, or a difference between versions.
	suspects []TimedLog
	// failures has the logs that end with any other new failure, such as a panic that may refuse an entry.
	failures []TimedLog
	// repeatedFailure has at most one log: the latest that ends with a known failure which depends on the log.
	repeatedFailure []TimedLog
	// repeatedReads has logs that end with a known read of the clock or of random numbers, in another state.
	repeatedReads []TimedLog
	// seenCounts has the number of times that each read, failure and difference has been seen, by its key.
	seenCounts map[string]int

	// turns counts the calls of propose, which rotates between the queues by it.
	turns int
	// promoted counts the suspects that Promote has made urgent.
	promoted int
	// hasDiverged is set once a log has behaved differently than in its walk.
	hasDiverged bool
	// walked counts the commands that walks have tried.
	walked uint64
}

// goal is the search's progress with one block or kind.
type goal struct {
	// judged is the greatest depth at which a log that reaches the goal has been judged.
	judged Depth
	// claimed is like judged, but includes the logs that jobs are still judging. It is AllChecks for a goal that is
	// given up.
	claimed Depth
	// hasCandidate is set if a candidate reaches the goal.
	hasCandidate bool
	// isSaved is set if a later search reaches the goal without generating, by a recorded log or the corpus.
	isSaved bool
	// misses counts the proposed logs that should have reached the goal, and did not.
	misses int
	// timesLast counts the judged waypoints whose last entry reaches the goal.
	timesLast int
}

// goalHit says where a log first reaches a goal.
type goalHit struct {
	goal int
	// at is the position of the entry in the log.
	at int
}

// candidate is the log of a walk that has reached pending goals.
type candidate struct {
	TimedLog
	// pending has the goals that were pending during the walk, in the order in which the log reaches them.
	pending []goalHit
}

// failureLog is a log whose walk has ended with a failure.
type failureLog struct {
	TimedLog
	// isUrgent is set if the failure is likely a violation.
	isUrgent bool
	// dependsOnLog is set if the earlier entries may decide whether the failure is a violation, as for a runtime error.
	// Further logs with the same failure are then worth judging.
	dependsOnLog bool
}

// NewFrontier returns the frontier of a search that has reached nothing yet.
func NewFrontier(p *fsmprogram.Program) *Frontier {
	return &Frontier{program: p, goals: make([]goal, len(p.Blocks)+len(p.Kinds)), firstKind: len(p.Blocks),
		seenCounts:     map[string]int{},
		featureLengths: map[uint64]int{}, pathCounts: map[uint64]int{}, pathTimesLast: map[uint64]int{}}
}

// update calls change with the lock held.
func (f *Frontier) update(change func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change()
}

// goalsOf returns the goals that an entry has reached.
func (f *Frontier) goalsOf(e entry, reply session.Reply) []int {
	goals := slices.Clip(reply.Blocks)
	if !reply.IsRejected {
		for _, kind := range f.program.KindsOf(e, reply.Kinds) {
			goals = append(goals, f.firstKind+kind)
		}
	}
	return goals
}

// GoalsIn returns the set of the goals that entries have reached. replies has their replies, by position.
func (f *Frontier) GoalsIn(entries []entry, replies map[int]session.Reply) map[int]bool {
	goals := map[int]bool{}
	for at, e := range entries {
		for _, goal := range f.goalsOf(e, replies[at]) {
			goals[goal] = true
		}
	}
	return goals
}

// AddSeed queues a log of the corpus or a stale log. A walk applies it before any check does.
func (f *Frontier) AddSeed(log fsmlog.Log) { f.update(func() { f.seeds = append(f.seeds, log) }) }

// DropStale forgets the stale logs, once a recording has replaced them.
func (f *Frontier) DropStale() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.seeds = slices.DeleteFunc(f.seeds, func(log fsmlog.Log) bool { return log.IsStale })
	f.stale = nil
}

// noteReached records the goals that an entry of a walk has reached, and returns the pending ones among them. isSaved
// says that the walk applies a log of the corpus.
func (f *Frontier) noteReached(goals []int, isSaved bool) (pending []int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, n := range goals {
		g := &f.goals[n]
		g.isSaved = g.isSaved || isSaved
		if g.claimed < AllChecks {
			pending = append(pending, n)
		}
	}
	return pending
}

// addWalk makes the log of a finished walk a candidate, if it reaches a pending goal that has no candidate yet. While
// there are few candidates, any pending goal is enough.
func (f *Frontier) addWalk(w *walk) {
	if session.Commands(w.kept) == 0 {
		return
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	isNeeded := len(w.pending) > 0 && len(f.candidates) < spareCandidates
	for _, r := range w.pending {
		isNeeded = isNeeded || !f.goals[r.goal].hasCandidate
		f.goals[r.goal].hasCandidate = true
	}
	if isNeeded {
		f.candidates = append(f.candidates, &candidate{Entries: w.kept, Clock: w.Clock, pending: w.pending})
	}
}

// addReads queues a log if its last entry, of the given kinds, has read the clock or random numbers at a new site. The
// log ends at the read, since a later entry may overwrite the value that was stored.
func (f *Frontier) addReads(log TimedLog, sites []protocol.Site, kinds []int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	isNew, isDue := false, false
	for _, site := range sites {
		if site.Source == protocol.Clock || site.Source == protocol.Random {
			key := fmt.Sprint(site, kinds)
			f.seenCounts[key]++
			isNew = isNew || f.seenCounts[key] == 1

			// A known line is judged again a few times, since in one state a random number may have no effect.
			f.seenCounts[site.Line]++
			isDue = isDue || isEarlyPowerOfTwo(f.seenCounts[site.Line])
		}
	}
	if isNew {
		f.suspects = append(f.suspects, log)
	} else if isDue && len(log.Entries) <= fsmlog.LongestMix {
		f.repeatedReads = append(f.repeatedReads, log)
	}
}

// isEarlyPowerOfTwo selects occurrences 1, 2, 4 and so on, up to 64, of a repeated event.
func isEarlyPowerOfTwo(n int) bool { return n <= 64 && n&(n-1) == 0 }

// addFailure queues the log of a failure for the checks. Logs with the same key have the same failure.
func (f *Frontier) addFailure(key string, log failureLog) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.seenCounts[key]++

	// An urgent failure gets several tries: its first log may pass the checks, as when a property that writes has
	// caused it.
	switch n := f.seenCounts[key]; {
	case log.isUrgent && (n == 1 || n == 4 || n == 16 || n == 64):
		f.urgent = append(f.urgent, log.TimedLog)
	case n == 1 && log.dependsOnLog:
		f.suspects = append(f.suspects, log.TimedLog)
	case n == 1:
		f.failures = append(f.failures, log.TimedLog)
	case log.dependsOnLog && len(log.Entries) <= fsmlog.LongestMix:
		f.repeatedFailure = []TimedLog{log.TimedLog}
	}
}

// CanPromote reports whether a suspect may be judged although the search's budget has run out.
func (f *Frontier) CanPromote() (can bool) {
	f.update(func() { can = len(f.suspects) > 0 && f.promoted < maxPromoted })
	return can
}

// Promote makes the first suspect urgent, and reports whether there was one. Another job may have taken the last.
func (f *Frontier) Promote() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.suspects) == 0 {
		return false
	}
	f.promoted++
	f.urgent, f.suspects = append(f.urgent, f.suspects[0]), f.suspects[1:]
	return true
}

// HasUrgent reports whether a likely violation waits for the checks. No limit ends the search before it is judged.
func (f *Frontier) HasUrgent() (has bool) {
	f.update(func() { has = len(f.urgent) > 0 })
	return has
}

// HasPendingGoals reports whether a candidate reaches a goal that is still pending. It drops the other candidates.
func (f *Frontier) HasPendingGoals() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.candidates = slices.DeleteFunc(f.candidates, func(c *candidate) bool {
		return !slices.ContainsFunc(c.pending, func(r goalHit) bool { return f.goals[r.goal].claimed < AllChecks })
	})
	return len(f.candidates) > 0
}

// HasLogs reports whether there is something to judge without a generator.
func (f *Frontier) HasLogs() (has bool) {
	f.update(func() { has = len(f.seeds)+len(f.stale)+len(f.suspects)+len(f.failures) > 0 })
	return has || f.HasPendingGoals()
}

// HasUnchecked reports whether any of the goals has not been through every check. onlyKinds ignores the blocks.
func (f *Frontier) HasUnchecked(goals map[int]bool, onlyKinds bool) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	for n := range goals {
		if f.goals[n].judged < AllChecks && (n >= f.firstKind || !onlyKinds) {
			return true
		}
	}
	return false
}

// MarkJudged records that a log which reaches the goals has been judged at depth d. It reports whether no recorded or
// saved log reaches one of them. The caller must then add this log to the corpus.
func (f *Frontier) MarkJudged(goals map[int]bool, d Depth) (isUnsaved bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for n := range goals {
		g := &f.goals[n]
		isUnsaved = isUnsaved || !g.isSaved
		g.judged = max(g.judged, d)
		g.claimed = max(g.claimed, d)
		g.isSaved = true
	}
	return isUnsaved
}

// Release makes the goals pending again that a proposal has claimed, but that its log has not reached in the checks. A
// goal is given up after maxMisses such logs.
func (f *Frontier) Release(p Proposal, reached map[int]bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, r := range p.claims {
		if reached[r.goal] {
			continue
		}

		f.hasDiverged = true
		p.candidate.pending = slices.DeleteFunc(p.candidate.pending, func(other goalHit) bool { return other == r })
		g := &f.goals[r.goal]
		g.claimed = g.judged
		g.hasCandidate = false
		if g.misses++; g.misses >= maxMisses {
			g.claimed = AllChecks
		}
	}
}
