package fsmcheck

import (
	"slices"
	"sync"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/internal/host/sandbox"
)

// A finding after a kill or a failing write need not be caused by that fault, or by the user's code. A clean restart
// may show it too, or the kill may have hit a test's fake or a database's own Open. This file makes the control runs
// that rule such causes out, and lets package policy lower the severity accordingly.

// hasFault reports whether the process was killed in the run, or a write has failed.
func (r *runResult) hasFault() bool { return len(r.Interruptions) > 0 && r.Interruptions[0].IsFault() }

// failsWrite reports whether the run is meant to fail a write.
func (r *runResult) failsWrite() bool {
	return slices.ContainsFunc(r.ops, func(op session.Op) bool {
		interrupt, _ := op.(session.Interrupt)
		return interrupt.By == session.FailWrite
	})
}

// blameFault returns the new findings that are due to the fault and to the user's code, with their final severity.
func (c *comparison) blameFault(found []*finding) []*finding {
	if found = c.ledger.unreported(found); len(found) == 0 || !c.other.hasFault() {
		return nil
	}
	if c.check.Plan.FailsWrite {
		c.locateWrite()
	}

	// All findings share the control runs, and each run is made only if the policy asks for it.
	controls, repairs := sync.OnceValue(c.runControls), sync.OnceValue(c.restoreRepairs)
	uncut := sync.OnceValue(c.runUncut)
	for _, f := range found {
		var removal string
		f.severity = min(f.severity, c.faultCeiling(f, evidence{
			policy.InTestFile:       func() bool { return c.other.hasInterruption(session.Interruption.IsInTestFile) },
			policy.StoreFailsToOpen: func() bool { return f.failsToStart() && c.other.hasInterruption(opensStore) },
			policy.FailsWhenClean:   func() bool { return controls().fails },
			policy.DiffersWhenClean: func() bool { return slices.ContainsFunc(controls().found, f.matches) },
			policy.DeniedInRecovery: func() bool {
				return !slices.Contains(controls().denied, c.other.DeniedAfterInit)
			},

			policy.OpensStore:     func() bool { return c.other.hasInterruption(opensStore) },
			policy.Inconclusive:   f.isInconclusive,
			policy.RestoreRepairs: repairs,
			policy.DoubtfulStart:  c.hasDoubtfulStart,
			policy.NeedsCutInStore: func() bool {
				return c.other.hasInterruption(cutsStore) && !slices.ContainsFunc(uncut().found, f.matches)
			},
			policy.CleanupRemovesFiles: func() bool {
				removal = c.removalInCleanup()
				return removal != ""
			},
		}))
		f.whyOnlyWarns += removal
	}

	if c.isAbandoned() {
		return nil
	}
	return slices.DeleteFunc(found, func(f *finding) bool { return f.severity == policy.None })
}

// unjudgedFaults has, for each fact that leaves a fault unjudged, the reason that the verdict gives.
var unjudgedFaults = map[policy.Fact]string{
	policy.InTestFile:       "a test file made the change",
	policy.StoreFailsToOpen: "the store itself does not open after a fault in its Open",
	policy.FailsWhenClean:   "a clean restart in a new process differs too",
	policy.DeniedInRecovery: "the sandbox denied an action of the recovery",
}

// whyFaultOnlyWarns has, for each fact that limits a finding to a warning, the sentence that the report gives.
var whyFaultOnlyWarns = map[policy.Fact]string{
	policy.OpensStore:   "The store was in its own Open, so this may be a defect of the store.",
	policy.Inconclusive: "This only warns, since the machine may be waiting, or unreadable only to Lockstep.",
	policy.NeedsCutInStore: "This only warns, since it needs a part of one of the store's own writes. The store may not " +
		"keep a transaction whole.",
	policy.RestoreRepairs: "Restore would repair this, so your server must not set NoSnapshotRestoreOnStart at " +
		"such a start.",
	policy.DoubtfulStart: "Your server may never make such a start.",
	policy.CleanupRemovesFiles: "A cleanup of lockstepFSM removes files, which may stand for the start of your " +
		"server. To make this a violation, let it only close the machine.",
}

// faultCeiling returns the worst severity that f may have, given the facts that can excuse a finding after a fault. It
// records the deciding fact in f, or in the run if the fault stays unjudged.
func (c *comparison) faultCeiling(f *finding, excuses evidence) policy.Severity {
	// The policy stops at the first rule that matches, so the last fact that it finds true has decided.
	var decisive policy.Fact
	for fact, holds := range excuses {
		excuses[fact] = func() bool {
			if holds() {
				decisive = fact
			}
			return decisive == fact
		}
	}
	worst := c.classify(policy.Fault, f.facts(), excuses)

	f.whyOnlyWarns = whyFaultOnlyWarns[decisive]

	// A check with IsOneDefect has only one report. A defect of the store must not take the place of a defect of the
	// user's.
	if decisive == policy.NeedsCutInStore {
		ofStore := *f.check
		ofStore.IsOneDefect = false
		f.check = &ofStore
	}
	if reason, ok := unjudgedFaults[decisive]; ok && c.confirming == nil {
		c.other.unjudged = decisive
		c.ledger.caveat("some crashes or failing writes were not judged, since " + reason)
	}
	return worst
}

func (r *runResult) hasInterruption(is func(session.Interruption) bool) bool {
	return slices.ContainsFunc(r.Interruptions, is)
}

func opensStore(seen session.Interruption) bool { return seen.Place.OpensStore }

func cutsStore(seen session.Interruption) bool { return seen.IsCut && seen.Place.InStore }

// failsToStart reports whether f is a failure of the constructor or of Restore.
func (f *finding) failsToStart() bool {
	return f.failure != nil && (f.failure.Op == protocol.New || f.failure.Op == protocol.Restore)
}

// isInconclusive reports whether f is a failure that a correct machine may have after a fault. A hang without a
// deadlock may be a wait for a lock to expire, and a state may be unreadable only to the judge.
func (f *finding) isInconclusive() bool {
	failed := f.failure
	if failed.HasHung() {
		return failed.Blocked == nil || !failed.Blocked.IsDeadlock || failed.Op == protocol.New
	}
	return failed.Is(session.Unreadable, session.OutOfMemory) || failed != nil && failed.Op == protocol.Capture
}

// locateWrite adds the user's source lines to the failed write of the other run. A stack can be read only while the
// sandbox holds the call, so it repeats the run with a kill at the same point.
func (c *comparison) locateWrite() {
	if killed := c.play(c.script, c.check.Plan.UntilFault(session.Kill)); killed.hasFault() {
		c.other.Interruptions[0].Place = killed.Interruptions[0].Place
	}
}

// controlOutcome is the outcome of control runs, each of which is compared with the base run in place of the other run.
type controlOutcome struct {
	found []*finding
	// fails is set if a run has failed, or has a finding of the check's worst severity. Either ends a comparison early,
	// so found may be incomplete.
	fails bool
	// denied has the actions that the sandbox has denied after initialization, in the base run and in the control runs.
	// It includes "".
	denied []string
}

// runInstead compares each of the runs with the base run, until one fails.
func (c *comparison) runInstead(runs ...*check.Run) (out controlOutcome) {
	out.denied = []string{"", c.base.DeniedAfterInit}
	for _, r := range runs {
		run := c.play(c.script, r)
		instead := &comparison{judge: c.judge, check: c.check, script: c.script, base: c.base, other: run}
		out.found = append(out.found, instead.collect()...)
		out.denied = append(out.denied, run.DeniedAfterInit)

		hasFailed := !run.isComplete() || (run.failure != nil && c.base.failure == nil)
		isWorst := func(f *finding) bool { return f.severity == c.ceiling() }
		if out.fails = hasFailed || slices.ContainsFunc(out.found, isWorst); out.fails {
			break
		}
	}
	return out
}

// runControls repeats the other run without its fault. A kill becomes a clean stop before or after the interrupted
// call.
func (c *comparison) runControls() controlOutcome { return c.runInstead(c.check.Plan.Controls()...) }

// runUncut repeats the fault without cutting its write, so that no part of the write is stored.
func (c *comparison) runUncut() controlOutcome {
	p := *c.check.Plan
	p.PageEnd = 0
	return c.runInstead(p.Check().Other)
}

// restoreRepairs reports whether the finding needs a start that skips Restore, and vanishes if the start restores the
// snapshot.
func (c *comparison) restoreRepairs() bool {
	return c.check.SkipsRestore() && dependsOnSkipOption(c.check, c.other) && !c.otherStartFails()
}

// removalInCleanup returns a sentence that names a removal of the machine's files by a cleanup of lockstepFSM, or "". A
// store also removes files as it closes, and a server removes its lock file. So a removal counts only if a line of a
// test file makes it, or if a clean restart leaves the machine as new.
func (c *comparison) removalInCleanup() string {
	// A kill at the zero point lists all changes of the cleanups. A kill at one of them shows its source line.
	killAt := func(at session.Point) session.Interruption {
		return append(c.play(c.script, check.InCleanup(at)).Interruptions, session.Interruption{})[0]
	}
	removals := slices.DeleteFunc(killAt(session.Point{}).Points, func(at session.Point) bool {
		return at.Verb != sandbox.Remove
	})
	if len(removals) == 0 {
		return ""
	}

	// Cleanups run in reverse order, so the removal of a folder may come before Close or after it.
	for _, at := range slices.Compact([]session.Point{removals[0], removals[len(removals)-1]}) {
		seen := killAt(at)
		if seen.Change != "" && !seen.Place.InStore && (seen.IsInTestFile() || c.restartsAsNew(c.script)) {
			return " It was seen to " + seen.Change + seen.AtClause() + "."
		}
	}
	return ""
}

// restartsAsNew reports whether a clean restart leaves nothing of a script, not even a number.
func (rn *runner) restartsAsNew(s script) bool {
	s.SnapshotAt = len(s.Entries)
	state := rn.play(s, check.AtCut(session.Restart{})).Cut
	isLeft := func(d image.Difference) bool { return !rn.noise.has(d) }
	return state != nil && !slices.ContainsFunc(image.Distinct(rn.emptyState.Image, state), isLeft) &&
		!rn.restartsWithData(s)
}
