package fsmcheck

import (
	"cmp"
	"math/bits"
	"slices"
	"time"
)

// shrinkWithin returns f with fewer entries, if that is confirmed too.
func (rn *runner) shrinkWithin(f *finding, limit time.Duration) *finding {
	// A shorter script may make an entry hang, which must cost neither the log nor the finding.
	try := func(run func() *finding) *finding {
		found := run()
		if rn.forgetLoss() {
			return nil
		}
		return found
	}

	generated := f.script.commands()
	w := *f.check
	start := *f
	start.check = &w
	w.try = func(s script) *finding { return try(func() *finding { return rn.repeat(&start, s) }) }
	until := rn.now().Add(limit)
	shrunk := &start
	isGrown := rn.job.seeds != nil || !rn.ledger.searches && len(f.script.entries) > longestMix // or it may be
	if isGrown {
		shrunk = rn.withoutBlocks(shrunk, until)
	}
	if !isGrown || len(shrunk.script.entries) <= longestMix/3 {
		shrunk = rn.withoutPairs(rn.shrink(shrunk, nil, until), until)
	}
	plain := withoutEvents(shrunk, until)

	if plain != shrunk || len(shrunk.script.entries) < len(f.script.entries) {
		f = cmp.Or(try(func() *finding { return rn.confirm(plain) }), f)
	}
	f.generated = generated
	return f
}

// withoutBlocks shrinks a long script with few runs. It tries blocks of ever smaller sizes, but only before the
// snapshot and at the end. Most entries of a large state are alike, so that finds the size that a defect needs.
func (rn *runner) withoutBlocks(f *finding, until time.Time) *finding {
	for size := 1 << bits.Len(uint(len(f.script.entries)/2)) / 2; size > 0 && rn.now().Before(until); size /= 2 {
		for _, atSnapshot := range []bool{false, true, true} {
			end := len(f.script.entries)
			if atSnapshot {
				end = f.script.cut
			}
			if end > size {
				f = cmp.Or(f.check.try(f.script.without(end-size, end)), f)
			}
		}
	}
	return f
}

// withoutPairs shrinks a short script further. Some entries can go only together, such as two that cancel out.
func (rn *runner) withoutPairs(f *finding, until time.Time) *finding {
	const short = 12
	n := len(f.script.entries)
	for j := n - 1; j > 0 && n <= short && f.class == violation; j-- {
		for i := j - 1; i >= 0 && rn.now().Before(until); i-- {
			if next := f.check.try(f.script.without(j, j+1).without(i, i+1)); next != nil {
				return rn.withoutPairs(next, until)
			}
		}
	}
	return f
}

// withoutEvents returns f with one term and without gaps, as far as it needs neither. Its story shows the others.
func withoutEvents(f *finding, until time.Time) *finding {
	for _, even := range []func(e *entry, before entry){
		func(e *entry, before entry) { e.term = before.term },
		func(e *entry, before entry) { e.index = before.index + 1 + min(1, e.term-before.term) }, // the leader's no-op
	} {
		s := f.script
		s.entries = slices.Clone(s.entries)
		hasChanged := false
		for i := 1; i < len(s.entries); i++ {
			e, old := &s.entries[i], s.entries[i]
			even(e, s.entries[i-1])
			hasChanged = hasChanged || e.index != old.index || e.term != old.term
		}

		s.other = s.entries[:len(f.script.lagging())]
		if hasChanged && time.Now().Before(until) {
			f = cmp.Or(f.check.try(s), f)
		}
	}
	return f
}
