package fsmcheck

import (
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
)

// This file judges an upgrade from an old version that writes no snapshots. Such a version keeps its whole log, and the
// new version only ever replays that. Without a snapshot to carry the old state into the new version, the fields of the
// two versions are compared directly.

// hasOnlyLogs reports whether the old version writes no snapshots. Only its source can show that: a machine that
// declines snapshots in every test may be waiting for a larger state, or for its server.
func (us *upgradeSearch) hasOnlyLogs() bool { return us.program.NeverSnapshots }

// judgeByLog replaces the stages of a trial that need an old snapshot. It may leave out the stages after last.
func (x *upgradeTrial) judgeByLog(last upgradeStage) {
	if x.abandoned() != nil || !x.newRun.isComplete() {
		return
	}
	x.compareLiveStates()

	// The new version's properties must hold throughout the old log.
	if x.new.hasProperties() {
		if run := x.replayWithProperties(x.script.SnapshotAt); run.failure.IsProperty() {
			if !x.acceptsProperty(run.failure) {
				x.add(x.failureOf(x.new, oldLogFails, run.failure).unusualIf(x.hasUntestedEntry(x.script)))
			}
			return
		}
	}
	if last == inOldLog {
		return
	}

	// The entries after the upgrade follow. Those at which the new version fails are removed.
	upgraded := x.replayWithProperties(len(x.script.Entries))
	for times := 1; upgraded.failure.IsAtEntry() && upgraded.failure.At >= x.script.SnapshotAt &&
		x.abandoned() == nil; times++ {
		x.warnIfNeedsOldLog(upgraded.failure)
		x.removeFailed(x.new, upgraded.failure, times)
		upgraded = x.replayWithProperties(len(x.script.Entries))
	}
	if upgraded.isComplete() {
		x.search.countLater(x.script, upgraded)
		x.tryLaterEntriesOnOld(upgraded)
	}
}

// replayWithProperties applies the first n entries on the new version, and calls its properties.
func (x *upgradeTrial) replayWithProperties(n int) *runResult {
	x.settings.properties = check.AfterEachCall
	defer func() { x.settings.properties = 0 }()
	return x.runFrom(x.new, nil, 0, n)
}

// compareLiveStates compares the fields that both versions have, after the old log. It finds an old entry whose effect
// has changed, though no reply shows that.
func (x *upgradeTrial) compareLiveStates() {
	before, after := x.normalize(x.oldRun.End), x.normalize(x.newRun.End)
	x.observe(x.old.name, ownRole, before)
	x.observe(x.new.name, ownRole, after)

	// A value that already differs in new machines is no effect of an entry.
	initial := image.SharedDifferences(x.normalize(x.old.emptyState.Image), x.normalize(x.new.emptyState.Image))
	for _, d := range image.SharedDifferences(before, after) {
		isInitial := slices.ContainsFunc(initial, func(other image.Difference) bool {
			return other.Path == d.Path && len(image.Distinct(other.Before, d.Before)) == 0
		})
		varies := slices.ContainsFunc(x.both(), func(v *version) bool { return v.noise.has(d) || x.isNoise(v.name, d) })
		if !isInitial && !varies && !x.isReencoded(d) {
			x.add(x.differenceOf(effectDiffers, d).unusualIf(x.hasUntestedEntry(x.script)))
		}
	}
}
