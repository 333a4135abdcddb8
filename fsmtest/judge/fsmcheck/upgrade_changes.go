package fsmcheck

import (
	"fmt"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/walk"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
)

// The search of an upgrade looks for old logs that behave differently in the new version. It finds them by walks, which
// apply generated entries once and without checks (package walk). This file steers the walks towards code that has
// changed, and previews each walk on both versions to pick the logs that are worth a full trial.

// changedBlocks returns, in ascending order, the blocks of code in p whose fingerprint the other version lacks, or has
// a different number of times.
func changedBlocks(p, other *fsmprogram.Program) (changed []int) {
	if len(p.Blocks) == 0 || len(other.Fingerprints) == 0 {
		return nil
	}

	surplus := map[string]int{}
	for _, f := range p.Fingerprints {
		surplus[f]++
	}
	for _, f := range other.Fingerprints {
		surplus[f]--
	}
	for block, f := range p.Fingerprints {
		if surplus[f] != 0 {
			changed = append(changed, block)
		}
	}
	return changed
}

// preview applies the log of a walk on both versions, and proposes it for judging up to its first new difference. It
// reports no finding itself. captures has the positions after which the states are compared. The result says whether
// further previews are worthwhile.
func (p *versionPair) preview(log walk.TimedLog, captures map[int]bool) (goesOn bool) {
	s := script{Entries: log.Entries}
	ops := check.Ops{session.Open{}}
	for at := range s.Entries {
		ops = append(ops, s.Apply(at, at+1)...)
		if captures[at] {
			ops = append(ops, session.CaptureEnd)
		}
	}

	runOn := func(v *version) *runResult {
		v.host.StopIfTainted()
		v.host.Recycle()
		v.job.clock = log.Clock
		v.entriesKnownGood = true
		defer v.clearAbandoned()
		return v.execute(settings{mayBeInvalid: true}, ops...)
	}
	old, newer := runOn(p.old), runOn(p.new)
	if n := p.untilNewDifference(s, captures, old, newer); n > 0 {
		p.search.frontier.AddDifference(walk.TimedLog{Entries: s.UpTo(n).Entries, Clock: log.Clock})
	}
	return !old.failure.HasEnded() && !newer.failure.HasEnded() // each further hang would cost seconds
}

// untilNewDifference returns the number of entries after which the two runs of a preview differ in a new way, or 0.
func (p *versionPair) untilNewDifference(s script, captures map[int]bool, old, newer *runResult) int {
	// The first log with a difference may show nothing in a snapshot. So the 16th log with it gets a second chance.
	const again = 16
	seen, isNew := map[string]bool{}, false
	note := func(key string) {
		if !seen[key] {
			seen[key] = true
			n := p.search.frontier.CountDifference(key)
			isNew = isNew || n == 1 || n == again
		}
	}

	state := 0
	for at, e := range s.Entries {
		a, b := old.Replies[at], newer.Replies[at]
		if a.Value != nil && b.Value != nil && a.IsRejected != b.IsRejected {
			note(fmt.Sprint("outcome ", p.old.kindOf(e, a), a.IsRejected))
		}
		if captures[at] && state < min(len(old.States), len(newer.States)) {
			for _, d := range image.SharedDifferences(old.States[state].Image, newer.States[state].Image) {
				note("state " + areaOf(d))
			}
			state++
		}
		if f := newer.failure; at == len(s.Entries)-1 && f != nil && old.failure == nil {
			note("failure " + f.Method + atClause(f))
		}
		if isNew {
			return at + 1
		}
	}
	return 0
}
