package remix

import (
	"slices"

	"github.com/lockstep-raft/lockstep/fuzz/native/search/probe"
	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
)

// corpus is the coverage feedback of the search. It keeps the shortest known sequence for each feature, from which
// later sequences can continue. A feature is a hash of a generated call's method, its success, and the set of blocks
// that it has run.
type corpus struct {
	entries   []*corpusEntry
	byFeature map[uint64]*corpusEntry
	// reached says for each block whether a generated call has run it.
	reached []bool
	// succeeded has the methods of which a generated call has succeeded.
	succeeded map[*method]bool
	// recent is a ring buffer of the last whole sequences.
	recent [maxSamples / 4][]*step
	// recentCount counts all sequences that were added to recent.
	recentCount int
}

// corpusEntry is a short sequence whose last call has a feature.
type corpusEntry struct {
	feature uint64
	steps   []*step
	novelty novelty
	// hits counts the later calls that had the feature.
	hits int
	// picks counts the sequences that have begun with the entry.
	picks int
}

// novelty says what was new about a feature. Higher is better.
type novelty int

const (
	nothingNew   novelty = iota // the corpus has the feature already
	newPath                     // a new set of known blocks, or a new result with them
	newBlock                    // a block that no generated call has run before
	firstSuccess                // the first successful generated call of its method
)

const (
	// maxEntries is the size from which the corpus takes only entries with a new block or a first success.
	maxEntries = 4096
	// maxReplayedSteps limits the generated steps of an entry that a new sequence replays.
	maxReplayedSteps = 100
	// maxSamples and maxSampleBytes limit Report.Samples.
	maxSamples, maxSampleBytes = 512, 8 << 20
)

func newCorpus() corpus {
	return corpus{byFeature: map[uint64]*corpusEntry{}, reached: make([]bool, probe.Blocks),
		succeeded: map[*method]bool{}}
}

// addCall records the coverage of the last call of trace, which has run the given blocks, and returns what was new
// about it.
func (c *corpus) addCall(trace []*step, blocks []uint16) novelty {
	// The index of the method's argument place identifies the method, and the offset keeps it apart from the blocks.
	last, n := trace[len(trace)-1], newPath
	feature := mix(uint64(probe.Blocks + last.method.Args))
	for _, b := range blocks {
		feature += mix(uint64(b)) // a sum, since the order may depend on that of a map
		if !c.reached[b] {
			c.reached[b] = true
			n = newBlock
		}
	}
	if last.ok {
		feature++
		if !c.succeeded[last.method] {
			c.succeeded[last.method] = true
			n = firstSuccess
		}
	}

	e := c.byFeature[feature]
	switch {
	case e != nil:
		e.hits++
		if len(trace) <= len(e.steps) {
			e.steps = trace
		}
		return nothingNew
	case len(c.entries) < maxEntries || n > newPath:
		e = &corpusEntry{feature: feature, steps: trace, novelty: n}
		c.byFeature[feature] = e
		c.entries = append(c.entries, e)
	}
	return n
}

// mix is the finalizer of SplitMix64.
func mix(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// pick returns the steps of an entry from which to continue. It is a tournament of four random entries, which favors
// features that are rare and were seldom picked.
func (c *corpus) pick(r random) []*step {
	usage := func(e *corpusEntry) int {
		// A refusal is mostly due to the argument, and not to a rare state.
		if e.steps[len(e.steps)-1].isRefused() {
			return 20 * (e.hits + 10*e.picks)
		}
		return e.hits + 10*e.picks
	}

	best := pick(r, c.entries...)
	for range 3 {
		if e := pick(r, c.entries...); usage(e) < usage(best) {
			best = e
		}
	}
	best.picks++
	return best.steps
}

// addWholeSequence adds a finished sequence to c.recent, in place of the oldest.
func (c *corpus) addWholeSequence(trace []*step) {
	c.recent[c.recentCount%len(c.recent)] = trace
	c.recentCount++
}

// samples returns Report.Samples: the entries, the most novel first, mixed with recent whole sequences. Entries are as
// short as possible, and the checks of twins and upgrades also need larger states.
func (c *corpus) samples() (list []wire.Sample) {
	size := 0
	add := func(feature uint64, steps []*step) {
		if len(steps) == 0 || len(list) == maxSamples || size > maxSampleBytes {
			return
		}
		calls := toWireCalls(steps)
		for _, call := range calls {
			size += 100 + len(call.Arg) + len(call.Reply)
		}
		list = append(list, wire.Sample{Feature: feature, Calls: calls})
	}

	// Among equally novel entries, successes come first: the module's search finds most refusals by itself.
	rank := func(e *corpusEntry) int {
		if e.steps[len(e.steps)-1].ok {
			return 2*int(e.novelty) + 1
		}
		return 2 * int(e.novelty)
	}
	slices.SortStableFunc(c.entries, func(a, b *corpusEntry) int { return rank(b) - rank(a) })

	whole := c.recent[:]
	for i, e := range c.entries {
		add(e.feature, e.steps)
		if e.novelty < firstSuccess && i%8 == 0 && len(whole) > 0 {
			add(0, whole[0])
			whole = whole[1:]
		}
	}
	for _, steps := range whole {
		add(0, steps)
	}
	return list
}
