package remix

import (
	"slices"

	"github.com/lockstep-raft/lockstep/fuzz/native/search/probe"
	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
)

// corpus keeps a sequence for each path that a generated call has taken through the user's code.
type corpus struct {
	entries   []*entry
	byFeature map[uint64]*entry
	// reached has the blocks that generated calls have reached, and succeeded the methods of which one has succeeded.
	reached   []bool
	succeeded map[*method]bool
	// latest has the last whole sequences, and offered counts all.
	latest  [maxSamples / 4][]*step
	offered int
}

// entry is a short sequence whose last call has a feature.
type entry struct {
	feature uint64
	steps   []*step
	novelty novelty
	// hits counts the calls with the feature, and picks the sequences that have begun with the entry.
	hits, picks int
}

// novelty says what was new about a feature. Higher is better.
type novelty int

const (
	nothingNew novelty = iota
	newPath
	newBlock
	firstSuccess
)

const (
	maxEntries = 4096
	// maxResumed limits the generated steps that a sequence repeats of an entry.
	maxResumed = 100
	// maxSamples and maxSampleBytes limit Report.Samples.
	maxSamples, maxSampleBytes = 512, 8 << 20
)

func newCorpus() corpus {
	return corpus{byFeature: map[uint64]*entry{}, reached: make([]bool, probe.Blocks), succeeded: map[*method]bool{}}
}

// note counts the last call of a trace, which has reached the blocks.
func (c *corpus) note(trace []*step, blocks []uint16) novelty {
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
		e = &entry{feature: feature, steps: trace, novelty: n}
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

// pick returns the steps of an entry that is rare and was seldom picked.
func (c *corpus) pick(r random) []*step {
	usage := func(e *entry) int {
		if e.steps[len(e.steps)-1].isRefused() { // mostly for its argument, and not for a rare state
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

// offer keeps a whole sequence for some time.
func (c *corpus) offer(trace []*step) {
	c.latest[c.offered%len(c.latest)] = trace
	c.offered++
}

// samples returns Report.Samples. Twins and upgrades also need larger states than the shortest way to a path has, so
// whole sequences are among them.
func (c *corpus) samples() (list []wire.Sample) {
	size := 0
	add := func(feature uint64, steps []*step) {
		if len(steps) == 0 || len(list) == maxSamples || size > maxSampleBytes {
			return
		}
		calls := exported(steps)
		for _, call := range calls {
			size += 100 + len(call.Arg) + len(call.Reply)
		}
		list = append(list, wire.Sample{Feature: feature, Calls: calls})
	}

	// The module's search finds most refusals by itself.
	rank := func(e *entry) int {
		if e.steps[len(e.steps)-1].ok {
			return 2*int(e.novelty) + 1
		}
		return 2 * int(e.novelty)
	}
	slices.SortStableFunc(c.entries, func(a, b *entry) int { return rank(b) - rank(a) })

	whole := c.latest[:]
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
