package fsmcheck

import (
	"fmt"
	"slices"
	"sync"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/machine/protocol"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/session"
)

// A goal is a block of code, or the success of a kind of command. Blocks have their own numbers, and kinds follow them.
// Once a walk has reached a goal, the search owes it a log that meets every check.

// depth says which checks a log meets.
type depth int

const (
	noChecks depth = iota
	// basicChecks are those that find the most for their cost (sample.go).
	basicChecks
	// usualChecks lack the costly ones, which a given log gets only now and then.
	usualChecks
	allChecks
)

const (
	// spareCandidates is the number of candidates up to which one is kept although others have its goals.
	spareCandidates = 64
	// maxMisses is the number of logs that may fail to reach a goal before it is given up. It may need a goroutine.
	maxMisses = 3
)

// frontier is what the walks of all jobs have reached, and which logs are worth judging therefore. Its methods take its
// lock, and no other.
type frontier struct {
	mu    sync.Mutex
	goals []goal
	// firstKind is the number of the first goal that is a kind.
	firstKind int
	waypoints

	// seeds has the saved and stale logs that no walk has applied yet, and stale those that wait for checks then.
	seeds []Log
	stale []route
	// candidates reach goals that are owed.
	candidates []*candidate
	// reads end with an entry that reads the clock or random numbers at a new place.
	reads []route
	// urgent and failures end with a new failure. recurring has at most one, with the last failure that was not new.
	urgent, failures, recurring []route
	// known has the keys of the reads and failures so far.
	known map[string]bool

	// turns counts the proposals.
	turns int
	// hasDiverged is set once a log has done something else than its walk.
	hasDiverged bool
}

// goal is the state of one.
type goal struct {
	// judged is the depth of the checks that it has met. claimed includes those that a job has begun.
	judged, claimed depth
	hasCandidate    bool
	// isSaved is set if a later search reaches it without generating, by a recorded log or the corpus.
	isSaved bool
	misses  int
	// ends counts the judged waypoints whose last entry reaches it.
	ends int
}

// reach is the position of the first entry of a log that reaches a goal.
type reach struct{ goal, at int }

// candidate is a log with the goals that were owed when a walk applied it.
type candidate struct {
	route
	owed []reach
}

// failureLog is a log whose walk has ended with a failure.
type failureLog struct {
	route
	// isUrgent is set if it is likely a violation, and dependsOnLog if it may be one in another log but not in this.
	isUrgent, dependsOnLog bool
}

func newFrontier(p *Program) *frontier {
	return &frontier{goals: make([]goal, len(p.Blocks)+len(p.Kinds)), firstKind: len(p.Blocks), known: map[string]bool{},
		waypoints: waypoints{features: map[uint64]int{}, uses: map[uint64]int{}}}
}

func (f *frontier) update(change func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change()
}

// goalsOf returns the goals that an entry has reached.
func (l *ledger) goalsOf(e entry, reply session.Reply) []int {
	goals := slices.Clip(reply.Blocks)
	if !reply.IsRejected {
		for _, kind := range l.kindsOf(e, reply) {
			goals = append(goals, l.frontier.firstKind+kind)
		}
	}
	return goals
}

// goalsIn returns the set of the goals that a run of a script has reached.
func (l *ledger) goalsIn(s script, run *result) map[int]bool {
	goals := map[int]bool{}
	for at, e := range s.Entries {
		for _, goal := range l.goalsOf(e, run.Replies[at]) {
			goals[goal] = true
		}
	}
	return goals
}

// see takes the goals of a walk's entry, and returns those that are owed.
func (f *frontier) see(goals []int, isSaved bool) (owed []int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, n := range goals {
		g := &f.goals[n]
		g.isSaved = g.isSaved || isSaved
		if g.claimed < allChecks {
			owed = append(owed, n)
		}
	}
	return owed
}

// addWalk makes the log of a walk that has ended a candidate, if it is needed.
func (f *frontier) addWalk(w *walk) {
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
		f.candidates = append(f.candidates, &candidate{route: route{entries: w.kept, clock: w.clock}, owed: w.owed})
	}
}

// addReads takes the sites that the last entry of a log has read. A later entry may overwrite what it has stored.
func (f *frontier) addReads(log route, sites []protocol.Site, kinds []int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	isNew := false
	for _, site := range sites {
		if site.Source == protocol.Clock || site.Source == protocol.Random {
			isNew = f.isFirst(fmt.Sprint(site, kinds)) || isNew
		}
	}
	if isNew {
		f.reads = append(f.reads, log)
	}
}

// addFailure takes the log of a failure, which a key identifies.
func (f *frontier) addFailure(key string, log failureLog) {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch isNew := f.isFirst(key); {
	case isNew && log.isUrgent:
		f.urgent = append(f.urgent, log.route)
	case isNew:
		f.failures = append(f.failures, log.route)
	case log.dependsOnLog && len(log.entries) <= longestMix:
		f.recurring = []route{log.route}
	}
}

// isFirst reports whether it has not had a key before. The caller holds the lock.
func (f *frontier) isFirst(key string) bool {
	was := f.known[key]
	f.known[key] = true
	return !was
}

// hasUrgent reports whether a likely violation waits for the checks. No limit ends the search before those.
func (f *frontier) hasUrgent() (has bool) {
	f.update(func() { has = len(f.urgent) > 0 })
	return has
}

// hasDebts reports whether walks have reached goals that no job has taken to all checks.
func (f *frontier) hasDebts() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.candidates = slices.DeleteFunc(f.candidates, func(c *candidate) bool {
		return !slices.ContainsFunc(c.owed, func(r reach) bool { return f.goals[r.goal].claimed < allChecks })
	})
	return len(f.candidates) > 0
}

// hasLogs reports whether there is something to judge without a generator.
func (f *frontier) hasLogs() (has bool) {
	f.update(func() { has = len(f.seeds)+len(f.stale)+len(f.failures) > 0 })
	return has || f.hasDebts()
}

// hasUnchecked reports whether one of some goals has not met every check. It may look only at kinds.
func (f *frontier) hasUnchecked(goals map[int]bool, onlyKinds bool) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	for n := range goals {
		if f.goals[n].judged < allChecks && (n >= f.firstKind || !onlyKinds) {
			return true
		}
	}
	return false
}

// settle enters the goals of a judged log. It reports whether the corpus lacks one of them, and must get the log.
func (f *frontier) settle(goals map[int]bool, d depth) (isUnsaved bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for n := range goals {
		g := &f.goals[n]
		isUnsaved = isUnsaved || !g.isSaved
		g.judged, g.claimed, g.isSaved = max(g.judged, d), max(g.claimed, d), true
	}
	return isUnsaved
}

// release gives back the goals that the log of a proposal was to reach, and has not.
func (f *frontier) release(p proposal, reached map[int]bool) {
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
			g.claimed = allChecks
		}
	}
}
