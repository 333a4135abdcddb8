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

// A goal is a block of code, or the success of a kind of command. Blocks have their own numbers, and kinds follow them.
// Once a walk has reached a goal, the search owes it a log that meets every check.

// Depth says which checks a log meets.
type Depth int

const (
	NoChecks Depth = iota
	// BasicChecks are the checks with IsBasic, and a twin for each source.
	BasicChecks
	// UsualChecks lack the costly ones, which a given log gets only now and then.
	UsualChecks
	AllChecks
)

const (
	// spareCandidates is the number of candidates up to which one is kept although others have its goals.
	spareCandidates = 64
	// maxMisses is the number of logs that may fail to reach a goal before it is given up. It may need a goroutine.
	maxMisses = 3
	// maxPromoted limits the suspects that are judged beyond the budget.
	maxPromoted = 4
)

// Frontier is what the walks of all jobs have reached, and which logs are worth judging therefore. Its methods take its
// lock, and no other.
type Frontier struct {
	// Changed has the blocks that differ in the other version of an upgrade, in ascending order. It is set before use.
	Changed []int
	program *fsmprogram.Program
	// firstKind is the number of the first goal that is a kind.
	firstKind int

	mu    sync.Mutex
	goals []goal
	waypoints

	// seeds has the saved and stale logs that no walk has applied yet, and stale those that wait for checks then.
	seeds []fsmlog.Log
	stale []Route
	// candidates reach goals that are owed.
	candidates []*candidate
	// urgent logs end with a likely violation. suspects end with a new read of the clock or of random numbers, or with
	// a new failure that may be one, or with a new difference between versions. failures end with any other failure,
	// and recurring has the last that was not new.
	urgent, suspects, failures, recurring []Route
	// rereads end with a known read, in another state.
	rereads []Route
	// known counts the reads and failures by their keys.
	known map[string]int

	// turns counts the proposals, and promoted the successes of Promote.
	turns, promoted int
	// hasDiverged is set once a log has done something else than its walk.
	hasDiverged bool
	// walked counts the commands that walks have tried.
	walked uint64
}

// goal says how far the search has got with one block or kind.
type goal struct {
	// judged is the depth of the checks that the goal has met. claimed includes the checks that a job has begun.
	judged, claimed Depth
	hasCandidate    bool
	// isSaved is set if a later search reaches the goal without generating, by a recorded log or the corpus.
	isSaved bool
	// misses counts the logs that were to reach the goal, and have not.
	misses int
	// ends counts the judged waypoints whose last entry reaches the goal.
	ends int
}

// reach is the position of the first entry of a log that reaches a goal.
type reach struct{ goal, at int }

// candidate is a log with the goals that were owed when a walk applied it.
type candidate struct {
	Route
	owed []reach
}

// failureLog is a log whose walk has ended with a failure.
type failureLog struct {
	Route
	// isUrgent is set if the failure is likely a violation, and dependsOnLog if it may be one only in another log.
	isUrgent, dependsOnLog bool
}

// NewFrontier returns the frontier of a search that has reached nothing yet.
func NewFrontier(p *fsmprogram.Program) *Frontier {
	return &Frontier{program: p, goals: make([]goal, len(p.Blocks)+len(p.Kinds)), firstKind: len(p.Blocks),
		known:    map[string]int{},
		features: map[uint64]int{}, uses: map[uint64]int{}, ends: map[uint64]int{}}
}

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

// GoalsIn returns the set of the goals that entries have reached, by their replies.
func (f *Frontier) GoalsIn(entries []entry, replies map[int]session.Reply) map[int]bool {
	goals := map[int]bool{}
	for at, e := range entries {
		for _, goal := range f.goalsOf(e, replies[at]) {
			goals[goal] = true
		}
	}
	return goals
}

// AddSeed takes a saved or stale log, which a walk is to apply before it meets any check.
func (f *Frontier) AddSeed(log fsmlog.Log) { f.update(func() { f.seeds = append(f.seeds, log) }) }

// DropStale forgets the stale logs, once a recording has replaced them.
func (f *Frontier) DropStale() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.seeds = slices.DeleteFunc(f.seeds, func(log fsmlog.Log) bool { return log.IsStale })
	f.stale = nil
}

// see takes the goals of a walk's entry, and returns those that are owed.
func (f *Frontier) see(goals []int, isSaved bool) (owed []int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, n := range goals {
		g := &f.goals[n]
		g.isSaved = g.isSaved || isSaved
		if g.claimed < AllChecks {
			owed = append(owed, n)
		}
	}
	return owed
}

// addWalk makes the log of a walk that has ended a candidate, if it is needed.
func (f *Frontier) addWalk(w *walk) {
	if session.Commands(w.kept) == 0 {
		return
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	isNeeded := len(w.owed) > 0 && len(f.candidates) < spareCandidates
	for _, r := range w.owed {
		isNeeded = isNeeded || !f.goals[r.goal].hasCandidate
		f.goals[r.goal].hasCandidate = true
	}
	if isNeeded {
		f.candidates = append(f.candidates, &candidate{Entries: w.kept, Clock: w.Clock, owed: w.owed})
	}
}

// addReads takes the sites that the last entry of a log has read. A later entry may overwrite what it has stored.
func (f *Frontier) addReads(log Route, sites []protocol.Site, kinds []int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	isNew, isDue := false, false
	for _, site := range sites {
		if site.Source == protocol.Clock || site.Source == protocol.Random {
			key := fmt.Sprint(site, kinds)
			f.known[key]++
			isNew = isNew || f.known[key] == 1

			// One state may leave a random number no choice.
			f.known[site.Line]++
			isDue = isDue || isEarlyPowerOfTwo(f.known[site.Line])
		}
	}
	if isNew {
		f.suspects = append(f.suspects, log)
	} else if isDue && len(log.Entries) <= fsmlog.LongestMix {
		f.rereads = append(f.rereads, log)
	}
}

// isEarlyPowerOfTwo selects a few of the first times that something happens, at growing distances.
func isEarlyPowerOfTwo(n int) bool { return n <= 64 && n&(n-1) == 0 }

// addFailure takes the log of a failure, which a key identifies.
func (f *Frontier) addFailure(key string, log failureLog) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.known[key]++

	// The first log may not fail in the checks, as when a property that writes has caused it.
	switch n := f.known[key]; {
	case log.isUrgent && (n == 1 || n == 4 || n == 16 || n == 64):
		f.urgent = append(f.urgent, log.Route)
	case n == 1 && log.dependsOnLog:
		f.suspects = append(f.suspects, log.Route)
	case n == 1:
		f.failures = append(f.failures, log.Route)
	case log.dependsOnLog && len(log.Entries) <= fsmlog.LongestMix:
		f.recurring = []Route{log.Route}
	}
}

// CanPromote reports whether a suspect may be judged beyond the budget.
func (f *Frontier) CanPromote() (can bool) {
	f.update(func() { can = len(f.suspects) > 0 && f.promoted < maxPromoted })
	return can
}

// Promote makes a suspect urgent, and reports whether it has. Another job may have taken the last one.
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

// HasUrgent reports whether a likely violation waits for the checks. No limit ends the search before those.
func (f *Frontier) HasUrgent() (has bool) {
	f.update(func() { has = len(f.urgent) > 0 })
	return has
}

// HasDebts reports whether walks have reached goals that no job has taken to all checks.
func (f *Frontier) HasDebts() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.candidates = slices.DeleteFunc(f.candidates, func(c *candidate) bool {
		return !slices.ContainsFunc(c.owed, func(r reach) bool { return f.goals[r.goal].claimed < AllChecks })
	})
	return len(f.candidates) > 0
}

// HasLogs reports whether there is something to judge without a generator.
func (f *Frontier) HasLogs() (has bool) {
	f.update(func() { has = len(f.seeds)+len(f.stale)+len(f.suspects)+len(f.failures) > 0 })
	return has || f.HasDebts()
}

// HasUnchecked reports whether one of some goals has not met every check. It may look only at kinds.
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

// Settle enters the goals of a judged log. It reports whether the corpus lacks one of them, and must get the log.
func (f *Frontier) Settle(goals map[int]bool, d Depth) (isUnsaved bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for n := range goals {
		g := &f.goals[n]
		isUnsaved = isUnsaved || !g.isSaved
		g.judged, g.claimed, g.isSaved = max(g.judged, d), max(g.claimed, d), true
	}
	return isUnsaved
}

// Release gives back the goals that the log of a proposal was to reach, and has not.
func (f *Frontier) Release(p Proposal, reached map[int]bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, r := range p.claims {
		if reached[r.goal] {
			continue
		}

		f.hasDiverged = true
		p.candidate.owed = slices.DeleteFunc(p.candidate.owed, func(other reach) bool { return other == r })
		g := &f.goals[r.goal]
		g.claimed, g.hasCandidate = g.judged, false
		if g.misses++; g.misses >= maxMisses {
			g.claimed = AllChecks
		}
	}
}
