package fsmcheck

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/image"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/machine/protocol"
	"github.com/lockstep-raft/lockstep/internal/goprogram/metadata"
)

// exchange is one upgrade. The entries before the script's cut are the old log, and the others follow the upgrade.
//
//	old log ─▶ old version ─▶ snapshot ─▶ new version: fromOld ─▶ later entries
//	       ╰─▶ new version ─▶ snapshot ─▶ new version: fromNew ─▶ later entries
//
// Both sides are restored machines of one program. A live machine also has counters, and state that no snapshot holds.
type exchange struct {
	*pair
	script   script
	settings settings

	// original and replayed are the runs of the old log on the old and the new version.
	original, replayed *result
	restorations       map[restorationKey]*restoration
	found              []*mismatch
	// hasOnlyLog is set if both versions have applied the old log, and the old one writes no snapshot of it.
	hasOnlyLog bool

	// observed has all that was compared, and reads has the sources that the machines have read. Both are for learnNoise.
	observed map[observation]*image.Image
	reads    []settings
	// denied is an action that the sandbox has denied in a method, and deniedEver one at any time.
	denied, deniedEver string
}

// exchange judges a script. Each stage runs only if no mismatch of an earlier one would make it fail too.
func (p *pair) exchange(s script) *exchange { return p.exchangeUntil(inRollback, s, settings{}) }

// exchangeUntil is like exchange, but may leave out the stages after the given one.
func (p *pair) exchangeUntil(last upgradeStage, s script, how settings) *exchange {
	x := p.newExchange(s, how)
	haveSaved := x.replayOldLog()
	if x.hasOnlyLog {
		x.judgeByLog(last)
	}
	if !haveSaved || last == inOldLog {
		return x
	}
	states := x.restoreSnapshots()
	if states == nil {
		return x
	}

	x.compareStates(states)
	if last != atUpgrade {
		x.goOn(states)
	}
	return x
}

func (p *pair) newExchange(s script, how settings) *exchange {
	return &exchange{pair: p, script: s, settings: how, restorations: map[restorationKey]*restoration{},
		observed: map[observation]*image.Image{}}
}

// oldLog returns the script up to the upgrade.
func (x *exchange) oldLog() script { return x.script.upTo(x.script.cut) }

// upTo returns the script of the first n entries.
func (s script) upTo(n int) script { return script{entries: s.entries[:n:n], cut: min(s.cut, n)} }

// runFrom restores a snapshot into a new machine unless it is nil, and applies the entries of the script in the range
// [from, to). It then reads the state, and takes a snapshot.
func (x *exchange) runFrom(v *version, saved []byte, from, to int) *result {
	how := x.settings
	how.watchesFiles = saved == nil
	how.judgesProperties = how.judgesProperties && v.hasProperties()

	play := func(with settings) *result {
		run := v.begin(with)
		run.newest = x.timeAfter(from)
		h := v.newHost()
		defer h.close()

		r := v.replica(h, variant{}, to)
		if saved != nil {
			r.restore(saved)
		}
		r.feed(x.script.entries, from, to)
		r.outcome.end = r.captureState()
		r.outcome.finalSnapshot = r.save()
		run.outcome = r.outcome
		return run
	}
	run := v.withoutPropertyWrites(how, func(with settings) *result {
		return v.attempt(func() *result { return play(with) })
	})
	v.excuseEmptyState(run)
	if f := run.failure; f != nil && f.unsetField != "" {
		x.ledger.caveat(metadata.UnsetCaveat(f.unsetField))
	}

	x.denied = cmp.Or(x.denied, run.denied)
	x.deniedEver = cmp.Or(x.deniedEver, run.deniedEver)
	x.noteReads(run)
	return run
}

// timeAfter returns the time after n entries, or zero if n is 0.
func (x *exchange) timeAfter(n int) time.Time {
	if n == 0 {
		return time.Time{}
	}
	return x.script.entries[n-1].appended
}

// remove takes an entry out of the script, so that it does not hide what follows. times counts the removals.
// After too many, the later entries on its side of the upgrade go too.
func (x *exchange) remove(at, times int) {
	end := at + 1
	switch {
	case times < maxDropped:
	case at < x.script.cut:
		end = x.script.cut
	default:
		end = len(x.script.entries)
	}
	x.script = x.script.without(at, end)
}

// removeFailed is remove for a failure that says nothing about the upgrade. Each further hang would cost seconds.
func (x *exchange) removeFailed(v *version, f *failure, times int) {
	if f.hasHung {
		times = maxDropped
		x.ledger.caveat(fmt.Sprintf("some logs ended early, since %s of the %s version hung", f.method, v.name))
		e := ProtocolEntry(x.script.entries[f.entry].log())
		v.ledger.avoid(x.script, &e)
	}
	x.remove(f.entry, times)
}

func (l *ledger) avoid(s script, e *protocol.Entry) {
	if l.searches {
		l.update(func() { l.mixer.avoid(s, e) })
	}
}

// loseTo ends the log at a failure that the other version has no part in.
func (x *exchange) loseTo(v *version, f *failure) {
	v.lose(&loss{reason: fmt.Sprintf("in the %s version, %s", v.name, v.failureText(f))})
}

// replayOldLog applies the old log on both versions. It removes the entries whose outcomes differ, and reports whether
// both versions have then saved a snapshot.
func (x *exchange) replayOldLog() bool {
	for times := 1; x.oldLog().commands() > 0; times++ {
		x.original = x.runFrom(x.old, nil, 0, x.script.cut)
		if x.loss() != nil {
			return false
		}
		x.ledger.learnValid(x.oldLog().entries, x.original)
		if f := x.original.failure; f.isAtEntry() {
			x.removeFailed(x.old, f, times)
			continue
		}

		x.replayed = x.runFrom(x.new, nil, 0, x.script.cut)
		if x.loss() != nil {
			return false
		}
		if at := x.compareOutcomes(); at >= 0 {
			x.remove(at, times)
			continue
		}

		f := x.replayed.failure
		if !f.isAtEntry() {
			return x.haveBothSaved()
		}
		x.blameOldEntry(f)
		x.removeFailed(x.new, f, times)
	}

	// No command is left, so there is nothing to count.
	x.original = &result{}
	return false
}

// isAtEntry reports whether the application of an entry has failed. f may be nil.
func (f *failure) isAtEntry() bool { return f != nil && f.entry >= 0 }

// mayWaitForServer reports whether a call has hung on a channel. f may be nil.
func (f *failure) mayWaitForServer() bool { return f != nil && f.blocked != nil && f.blocked.OnChannel }

// mayDeclinePersist reports whether f is the error that Persist returns in a new machine too. f may be nil.
func (v *version) mayDeclinePersist(f *failure) bool {
	return f != nil && f.method == "Persist" && f.isError() && v.isRefusalOfEmpty(f)
}

// blameOldEntry adds the failure of the new version at an entry that the old one has applied.
func (x *exchange) blameOldEntry(f *failure) {
	if f.mayWaitForServer() {
		return
	}

	m := x.failureOf(x.new, oldLogFails, f)
	m.script = x.script.upTo(f.entry + 1)
	e := x.script.entries[f.entry]
	x.add(m.unusualIf(!e.membership && !x.ledger.isValid(e) || x.hasUntested(m.script)))
}

// hasUntested reports whether the old version has tests, and the old log of s has an entry that they lack.
func (x *exchange) hasUntested(s script) bool {
	return len(x.ledger.given) > 0 && slices.ContainsFunc(s.entries[:s.cut], x.ledger.isGenerated)
}

func (x *exchange) haveBothSaved() bool {
	x.old.noteChanges(x.original)
	x.new.noteChanges(x.replayed)

	x.hasOnlyLog = x.ledger.hasOnlyLogs() && x.original.isComplete() && x.original.saved() == nil

	switch f := x.replayed.failure; {
	case x.original.failure != nil && !x.hasOnlyLog:
		x.loseTo(x.old, x.original.failure)
	case x.hasOnlyLog && x.new.program.NeverSnapshots && x.replayed.isComplete():
	case f.mayWaitForServer(), x.hasOnlyLog && x.new.mayDeclinePersist(f):
		x.loseTo(x.new, f)
	case f != nil:
		x.add(x.failureOf(x.new, oldLogFails, f).unusualIf(x.hasUntested(x.script)))
	}
	return x.original.saved() != nil && x.replayed.saved() != nil
}

// states are the machines that have restored the snapshots of the old log.
type states struct {
	// fromOld and fromNew are of the new version.
	fromOld, fromNew *restoration
	// These are of the old version. They have restored its own snapshot, that of the new version, and that of fromOld.
	own, back, roundTrip *restoration

	// hasDiverged is set if fromOld and fromNew differ in old data. newKinds has the other places in which they do.
	hasDiverged bool
	newKinds    []string
}

// restoreSnapshots returns nil unless the new version has restored both snapshots.
func (x *exchange) restoreSnapshots() *states {
	cut := x.script.cut
	oldSnapshot, newSnapshot := x.original.saved(), x.replayed.saved()
	s := &states{own: x.restore(x.old, oldSnapshot, cut), fromOld: x.restore(x.new, oldSnapshot, cut),
		fromNew: x.restore(x.new, newSnapshot, cut)}

	switch {
	case x.loss() != nil:
	case s.fromOld.state == nil && s.own.state == nil:
		x.loseTo(x.old, s.own.failure)
	case s.fromOld.failure.mayWaitForServer():
		x.loseTo(x.new, s.fromOld.failure)
	case s.fromOld.state == nil:
		x.add(x.failureOf(x.new, oldSnapshotFails, s.fromOld.failure))
	case s.fromNew.state == nil:
		x.loseTo(x.new, s.fromNew.failure)
	default:
		// Two machines that have restored nothing would always agree.
		if x.new.mayHaveData(s.fromOld) || x.new.mayHaveData(s.fromNew) && x.old.mayHaveData(s.own) {
			x.ledger.noteRestore()
		}
		s.back = x.restore(x.old, newSnapshot, cut)
		s.roundTrip = x.restore(x.old, s.fromOld.saved, cut)
		return s
	}
	return nil
}
