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

// Some code runs only in a large state: the second chunk of a snapshot, a full buffer, an eviction. So one job of each
// search finds commands that add an element to a collection, applies thousands of copies with other keys, and runs the
// checks on the result.

const (
	// largestGrowth is the number of copies in a large state. It is above the usual sizes of chunks, which are up to
	// 4096.
	largestGrowth = 4200
	// growthPerStep limits the copies for each of Options.Steps, so that a short search grows less.
	growthPerStep = 11
	// growthStep is the factor between the sizes that are tried.
	growthStep = 4
	// quickRun is the longest that a run may take if the next size is still to be tried.
	quickRun = 500 * time.Millisecond

	// maxSeeds limits the commands that are tried.
	maxSeeds = 24
	// maxGrowers limits the commands that get a large state.
	maxGrowers = 4
	// trialCopies is the number of copies with which a command is tried, to see whether each copy adds an element.
	trialCopies = 6
	// longestTail limits the entries of the original log that follow the copies.
	longestTail = 16
)

// growthSeed is a command that has succeeded in a judged log, and so may be able to grow the state.
type growthSeed struct {
	// entries is the whole log.
	entries []entry
	// at is the position of the command in entries.
	at int
	// clock is the time at which the log's machine starts.
	clock time.Time
	// kind is the same for seeds with the same kind of command.
	kind string
	// isGenerated is set if the log comes from a walk.
	isGenerated bool
}

// grower is a seed with a way to copy its command.
type grower struct {
	growthSeed
	// copyOf returns the data of the nth copy.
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

// addSeeds takes from a judged log the first successful command of each kind. One command of a kind may be unable to
// grow anything, so the seeds of a kind come from different logs. The caller holds the lock.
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

// withSeed returns a new list with the seed next added, if there is room. Seeds from generated logs give way to the
// others, whose findings depend on fewer generated entries.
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

// script returns the seed's log up to its command, then n copies, a snapshot, and up to tail later entries of the log.
// The copies are a millisecond apart, so that nothing expires.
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

// growth is a judge that runs the job of large states.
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

		// With a process for each machine, a crash cannot be the fault of earlier machines.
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

// findGrowers returns commands that grow different collections. Commands that grow more collections come first.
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

// bestGrower returns the way of copying a seed that grows the most collections. It tries exact copies, which grow a
// queue, and then copies with other names, keys or IDs.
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

// sizesAfter returns the number of elements in each collection after a script, by its path without keys. For state that
// cannot be read, the size of the snapshot stands in. It returns nil after a failure.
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
		sizes[bytesArea] = len(run.Final) / 2 // one more byte may only be another digit of a number
	}
	return sizes
}

// grow runs the checks on the largest state, of up to size copies, that the machine reaches quickly. It tries smaller
// sizes first, since the time may grow with the square of the size.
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
		gr.ledger.caveat(fmt.Sprintf("a large state had only %s (%s)",
			display.Count(uint64(reached), "entry"), obstacle))
	}
	if base != nil {
		gr.entriesKnownGood = true
		gr.runStages(s, base)
	}
}
