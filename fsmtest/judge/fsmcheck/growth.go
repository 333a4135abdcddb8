package fsmcheck

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/schedule"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// Some code runs only in a large state: the second chunk of a snapshot, a full buffer, an eviction. So a search finds
// commands that add an element to a collection, and applies thousands of them with other keys.

const (
	// largestGrowth is above the usual sizes of chunks, up to 4096. A search of few steps grows less.
	largestGrowth, growthPerStep = 4200, 11
	// growthStep is the factor between the sizes that are tried, and quickRun the time up to which the next one is.
	growthStep = 4
	quickRun   = 500 * time.Millisecond

	// maxSeeds limits the commands that are tried, and maxGrowers those that grow a state.
	maxSeeds, maxGrowers = 24, 4
	// trialCopies is the number of commands by which a try shows that each adds an element.
	trialCopies = 6
	// longestTail limits the commands that meet the large state.
	longestTail = 16
)

// growthSeed is a command that has succeeded, in its log.
type growthSeed struct {
	entries []entry
	at      int
	clock   time.Time
	kind    string
	// isGenerated is set if the log is generated.
	isGenerated bool
}

// grower is a seed with the function that gives its nth copy.
type grower struct {
	growthSeed
	copyOf func(n int) []byte
	// collections has the paths of the collections that the copies grow.
	collections []string
}

// largeStates is the source of the one job that grows large states.
type largeStates struct {
	search *search
	// seeds are the commands that may grow a state. They do not change once the job has begun.
	seeds    []growthSeed
	hasBegun bool
}

func (ls *largeStates) isReady() bool {
	return !ls.search.options.isReplay && !ls.hasBegun && ls.seeds != nil
}

func (ls *largeStates) next() (j job, steps int, ok bool) {
	ls.hasBegun = true
	return job{source: schedule.Grown, name: "a grown log", kind: check.LargeStates}, 0, true
}

func (ls *largeStates) run(j *judge, next job) error { return growth{j}.judgeAll(next, ls.seeds) }

func (ls *largeStates) caveats() []string {
	if ls.hasBegun || ls.search.options.isReplay || ls.search.ledger.isDecided() {
		return nil
	}
	return []string{"no large state was tried"}
}

// addSeeds keeps the earliest commands of each kind that have succeeded. One of a kind may be unable to grow anything,
// so the logs take turns. The caller holds the lock.
func (ls *largeStates) addSeeds(j job, s script, run *runResult) {
	if ls.hasBegun {
		return
	}

	p, seen := ls.search.program, map[string]bool{}
	for i, e := range s.Entries[:min(len(s.Entries), fsmlog.LongestMix)] {
		kind := fmt.Sprint(p.KindsOf(e, run.Replies[i].Kinds))
		if len(p.Kinds) == 0 {
			kind = fsmlog.ShapeOf(e.Data)
		}
		if e.IsConfiguration() || run.Replies[i].IsRejected || seen[kind] {
			continue
		}

		seen[kind] = true
		ls.seeds = withSeed(ls.seeds, growthSeed{entries: s.Entries, at: i, clock: j.clock, kind: kind,
			isGenerated: j.isGenerated()})
	}
}

// withSeed returns a new list with another seed, if there is room. The seeds of walks give way to the others,
// whose findings need no generated entry.
func withSeed(seeds []growthSeed, next growthSeed) (kept []growthSeed) {
	const perKind = 2
	at := slices.IndexFunc(seeds, func(s growthSeed) bool { return s.isGenerated })
	if at < 0 || next.isGenerated {
		at = len(seeds)
	}

	counts := map[string]int{}
	for _, s := range slices.Concat(seeds[:at], []growthSeed{next}, seeds[at:]) {
		if counts[s.kind]++; counts[s.kind] <= perKind && len(kept) < maxSeeds {
			kept = append(kept, s)
		}
	}
	return kept
}

// script returns the log of the seed with n copies of it, and a snapshot after those. They follow each other quickly,
// so that nothing expires.
func (g *grower) script(n, tail int) script {
	entries := slices.Clone(g.entries[:g.at+1])
	for i := range n {
		e := g.entries[g.at]
		e.Data = g.copyOf(i)
		entries = fsmlog.AppendAgain(entries, e, time.Millisecond)
	}

	cut := len(entries)
	for _, e := range g.entries[g.at+1:][:min(tail, len(g.entries)-g.at-1)] {
		e.Index += uint64(n)
		e.AppendedAt = e.AppendedAt.Add(time.Duration(n) * time.Millisecond)
		entries = append(entries, e)
	}
	if cut == len(entries) && tail > 0 { // Persist needs an entry to overlap
		cut--
	}
	return fsmlog.Placed(entries, fsmlog.Places{Snapshot: cut, Persist: cut + fsmlog.MaxOverlap, Lagging: cut / 2})
}

// growth is the job that grows large states.
type growth struct{ *judge }

// judgeAll judges a large state of each collection that a command can grow.
func (gr growth) judgeAll(j job, seeds []growthSeed) error {
	size := largestGrowth
	if steps := gr.options.Steps; steps > 0 {
		size = int(min(largestGrowth, growthPerStep*min(steps, largestGrowth)))
	}

	gr.job = j
	gr.abandoned = nil
	for i, g := range gr.findGrowers(seeds) {
		// With a limit of steps, only the first collection gets the full size.
		if i == 1 && gr.options.Steps > 0 {
			size /= growthStep
		}
		gr.job.clock = g.clock

		// In a process of its own, a crash is the machine's.
		gr.withIsolation(!gr.job.sharesProcess || gr.search.needsIsolation.Load(), func() { gr.grow(g, size) })
		if gr.abandoned.is(sharedProcessCrashed) {
			gr.ledger.undecided("in a large state, and after other machines, " + gr.abandoned.reason)
		}
		if a := gr.abandoned; gr.clearAbandoned() {
			gr.ledger.caveat("a large state could not be judged: " + a.reason)
		}
		if gr.isDone() {
			break
		}
	}

	a := cmp.Or(gr.abandoned, &abandonment{})
	if a.is(mustRepeat) {
		return gr.judgeAll(gr.job, seeds)
	}
	if a.is(outOfTime) {
		gr.ledger.caveat("the time ended before all large states were judged")
	}
	return a.err
}

// findGrowers returns commands that grow different collections. Those that grow the most come first.
func (gr growth) findGrowers(seeds []growthSeed) (growers []*grower) {
	var all []*grower
	for _, s := range seeds {
		if gr.mayBeginCheck() {
			all = append(all, gr.bestGrower(s))
		}
	}
	slices.SortStableFunc(all, func(a, b *grower) int { return len(b.collections) - len(a.collections) })

	var covered []string
	for _, g := range all {
		if more := ordered.Add(covered, g.collections...); len(more) > len(covered) && len(growers) < maxGrowers {
			covered = more
			growers = append(growers, g)
		}
	}
	if growers == nil && !gr.isDone() && gr.changesMemory {
		gr.ledger.caveat("no large state was tried, since no command was found that adds to a collection each time")
	}
	return growers
}

// bestGrower tries the seed itself, as for a queue, and then its renamings.
func (gr growth) bestGrower(s growthSeed) *grower {
	data := s.entries[s.at].Data
	copies := []func(int) []byte{func(int) []byte { return data }}
	if gr.program.Renamings != nil {
		copies = append(copies, gr.program.Renamings(data)...)
	}

	gr.job.clock = s.clock
	best := &grower{growthSeed: s}
	before := gr.sizesAfter(best.script(0, 0))
	for _, copyOf := range copies {
		g := &grower{growthSeed: s, copyOf: copyOf}
		for path, n := range gr.sizesAfter(g.script(trialCopies, 0)) {
			if before != nil && n >= before[path]+trialCopies-1 {
				g.collections = append(g.collections, path)
			}
		}
		if len(g.collections) > len(best.collections) {
			best = g
		}
	}
	return best
}

// sizesAfter returns the numbers of elements in the collections after a script, by their paths without keys. For state
// that cannot be read, the bytes of the snapshot stand in. It returns nil after a failure.
func (gr growth) sizesAfter(s script) map[string]int {
	run := gr.play(s, check.Uninterrupted)
	if gr.clearAbandoned() || !run.isComplete() {
		return nil
	}

	sizes := map[string]int{}
	eachPart(run.End, "", func(path string, m *image.Image) {
		if m.Form == image.List || m.Form == image.Table {
			sizes[path] += len(m.Parts)
		}
	})
	if gr.survey.Files || gr.survey.Store {
		sizes[bytesArea] = len(run.Final) / 2 // a number in it may have gained a digit
	}
	return sizes
}

// grow judges the largest state up to a size that the machine reaches quickly. Its time may grow with the square.
func (gr growth) grow(g *grower, size int) {
	var s script
	var base *runResult
	reached, obstacle := 0, "the machine is too slow for more"
	for _, n := range []int{size / (growthStep * growthStep), size / growthStep, size} {
		if !gr.mayBeginCheck() {
			return
		}

		began, next := time.Now(), g.script(n, longestTail)
		gr.entriesKnownGood = false
		run := gr.play(next, check.Uninterrupted)
		if run.failure != nil && !gr.isAbandoned() {
			gr.runCheck(check.Plain, next, run)
		}
		if a := gr.abandoned; gr.clearAbandoned() || !run.isComplete() {
			obstacle = cmp.Or(a, &abandonment{reason: "a call failed in a larger one"}).reason
			break
		}

		s, base, reached = next, run, n
		if time.Since(began) > quickRun {
			break
		}
	}

	if reached < size && !gr.isDone() {
		gr.ledger.caveat(fmt.Sprintf("a large state had only %s (%s)", display.Count(uint64(reached), "entry"), obstacle))
	}
	if base != nil {
		gr.entriesKnownGood = true
		gr.runStages(s, base)
	}
}
