package fsmcheck

import (
	"slices"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/image"
)

// An old version that writes no snapshots keeps its whole log, and that is all that the new version can meet.

// hasOnlyLogs reports whether the old version writes no snapshots. Only its source can show that: one that declines
// them in every test may be waiting for a larger state, or for its server.
func (l *upgradeLedger) hasOnlyLogs() bool { return l.program.NeverSnapshots }

// judgeByLog replaces the stages of an exchange that need an old snapshot.
func (x *exchange) judgeByLog(last upgradeStage) {
	if x.loss() != nil || !x.replayed.isComplete() {
		return
	}
	x.compareLiveStates()

	if x.new.hasProperties() {
		if run := x.replayWithProperties(x.script.cut); run.failsProperty() {
			if !x.acceptsProperty(run.failure) {
				x.add(x.failureOf(x.new, oldLogFails, run.failure).unusualIf(x.hasUntested(x.script)))
			}
			return
		}
	}
	if last == inOldLog {
		return
	}

	upgraded := x.replayWithProperties(len(x.script.entries))
	for times := 1; upgraded.failure.isAtEntry() && upgraded.failure.entry >= x.script.cut && x.loss() == nil; times++ {
		x.suspectOldLog(upgraded.failure)
		x.removeFailed(x.new, upgraded.failure, times)
		upgraded = x.replayWithProperties(len(x.script.entries))
	}
	if upgraded.isComplete() {
		x.ledger.countLater(x.script.entries[x.script.cut:], upgraded)
		x.tryOnOld(upgraded)
	}
}

// replayWithProperties applies the first n entries on the new version.
func (x *exchange) replayWithProperties(n int) *result {
	x.settings.judgesProperties = true
	defer func() { x.settings.judgesProperties = false }()
	return x.runFrom(x.new, nil, 0, n)
}

// compareLiveStates looks for an old entry whose effect has changed, though no reply shows that.
func (x *exchange) compareLiveStates() {
	before, after := x.portable(x.original.end), x.portable(x.replayed.end)
	x.observe(x.old.name, ownRole, before)
	x.observe(x.new.name, ownRole, after)

	initial := image.SharedDifferences(x.portable(x.old.empty), x.portable(x.new.empty))
	for _, d := range image.SharedDifferences(before, after) {
		isInitial := slices.ContainsFunc(initial, func(other image.Difference) bool {
			return other.Path == d.Path && len(image.Distinct(other.Before, d.Before)) == 0
		})
		varies := slices.ContainsFunc(x.both(), func(v *version) bool { return v.own.has(d) || x.isNoise(v.name, d) })
		if !isInitial && !varies && !x.isReencoded(d) {
			x.add(x.differenceOf(effectDiffers, d).unusualIf(x.hasUntested(x.script)))
		}
	}
}
