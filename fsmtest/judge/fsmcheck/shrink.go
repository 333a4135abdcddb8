package fsmcheck

import (
	"math/bits"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/ddmin"
)

// shrinker removes the entries that a finding does not need from its script, which is a log with the position of a
// snapshot.
type shrinker struct {
	// best is the shortest script that has failed.
	best script
	// fails reports whether a script still shows the finding, and returns the part of it that does.
	fails    func(script) (script, bool)
	deadline time.Time
}

// try makes s the best script if it still fails, and reports whether it does. After the deadline, it runs nothing.
func (k *shrinker) try(s script) bool {
	if time.Now().After(k.deadline) {
		return false
	}
	shown, fails := k.fails(s)
	if fails {
		k.best = shown
	}
	return fails
}

func (k *shrinker) length() int { return len(k.best.Entries) }

// removeRanges tries to remove ranges of ever smaller sizes. Each script gets retries further runs, for a finding that
// appears only sometimes.
func (k *shrinker) removeRanges(retries int) {
	for from, to := range ddmin.Minimal(k.length) {
		if time.Now().After(k.deadline) {
			return
		}
		s := k.best.Without(from, to)
		for range 1 + retries {
			if k.try(s) {
				break
			}
		}
	}
}

// removeBlocks shrinks a long script with few runs. It tries blocks of ever smaller sizes, but only before the
// snapshot and at the end. Most entries of a large state are alike, so that finds the size that a defect needs.
func (k *shrinker) removeBlocks() {
	for size := 1 << bits.Len(uint(k.length()/2)) / 2; size > 0; size /= 2 {
		for _, atSnapshot := range []bool{false, true, true} {
			end := k.length()
			if atSnapshot {
				end = k.best.SnapshotAt
			}
			if end > size {
				k.try(k.best.Without(end-size, end))
			}
		}
	}
}

// removePairs shrinks a short script further. Some entries can be removed only together, such as two that cancel out.
func (k *shrinker) removePairs() {
	const short = 12
	if k.length() > short {
		return
	}
	for a, b := range ddmin.Pairs(k.length) {
		i, j := k.length()-1-b, k.length()-1-a // from the end, like the ranges
		if k.try(k.best.Without(j, j+1).Without(i, i+1)) {
			k.removePairs()
			return
		}
	}
}

// removeTermsAndGaps tries to give all entries one term, and then to close the gaps between their indexes. So a report
// shows only the changes of leader and the gaps that the finding needs.
func (k *shrinker) removeTermsAndGaps() {
	for _, even := range []func(e *entry, before entry){
		func(e *entry, before entry) { e.Term = before.Term },
		func(e *entry, before entry) { e.Index = before.Index + 1 + min(1, e.Term-before.Term) }, // the leader's no-op
	} {
		s := k.best
		s.Entries = slices.Clone(s.Entries)
		hasChanged := false
		for i := 1; i < len(s.Entries); i++ {
			e, old := &s.Entries[i], s.Entries[i]
			even(e, s.Entries[i-1])
			hasChanged = hasChanged || e.Index != old.Index || e.Term != old.Term
		}
		if hasChanged {
			k.try(s)
		}
	}
}
