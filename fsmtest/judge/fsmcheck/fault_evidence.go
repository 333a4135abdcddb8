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

// hasFault reports whether the process was killed in the run, or a write has failed.
func (r *runResult) hasFault() bool { return len(r.Interruptions) > 0 && r.Interruptions[0].IsFault() }

// failsWrite reports whether the run is meant to fail one.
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

	controls, repairs := sync.OnceValue(c.runControls), sync.OnceValue(c.restoreRepairs)
	uncut := sync.OnceValue(c.runUncut)
	for _, f := range found {
		var removal string
		f.severity = min(f.severity, c.faultCeiling(f, evidence{
			policy.InTestFile:       func() bool { return c.other.hasInterruption(session.Interruption.IsInTestFile) },
			policy.StoreFailsToOpen: func() bool { return f.failsToStart() && c.other.hasInterruption(opensStore) },
			policy.FailsWhenClean:   func() bool { return controls().fails },
			policy.DiffersWhenClean: func() bool { return slices.ContainsFunc(controls().found, f.matches) },
			policy.DeniedInRecovery: func() bool { return !slices.Contains(controls().denied, c.other.DeniedAfterInit) },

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

// unjudgedFaults has the clause of the verdict for each fact that leaves a fault unjudged.
var unjudgedFaults = map[policy.Fact]string{
	policy.InTestFile:       "a test file made the change",
	policy.StoreFailsToOpen: "the store itself does not open after a fault in its Open",
	policy.FailsWhenClean:   "a clean restart in a new process differs too",
	policy.DeniedInRecovery: "the sandbox denied an action of the recovery",
}

// whyFaultOnlyWarns has finding.excuse for each fact that leaves only a warning.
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

// faultCeiling returns the worst severity of f, and notes the excuse that has limited it.
func (c *comparison) faultCeiling(f *finding, excuses evidence) policy.Severity {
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
	if decisive == policy.NeedsCutInStore { // the store's defect must not stand for one of the user's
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

func (f *finding) failsToStart() bool {
	return f.failure != nil && (f.failure.Op == protocol.New || f.failure.Op == protocol.Restore)
}

// isInconclusive is policy.Inconclusive.
func (f *finding) isInconclusive() bool {
	failed := f.failure
	if failed.HasHung() {
		return failed.Blocked == nil || !failed.Blocked.IsDeadlock || failed.Op == protocol.New
	}
	return failed.Is(session.Unreadable, session.OutOfMemory) || failed != nil && failed.Op == protocol.Capture
}

// locateWrite adds its place to the failed write. Only a process whose call is held can tell that.
func (c *comparison) locateWrite() {
	if killed := c.play(c.script, c.check.Plan.UntilFault(session.Kill)); killed.hasFault() {
		c.other.Interruptions[0].Place = killed.Interruptions[0].Place
	}
}

// controlOutcome is the outcome of runs that replace the other run of a comparison.
type controlOutcome struct {
	found []*finding
	// fails is set after a failure or a violation, either of which ends a comparison early.
	fails bool
	// denied has the values of DeniedAfterInit with which the machine works.
	denied []string
}

func (c *comparison) runInstead(runs ...*check.Run) (out controlOutcome) {
	out.denied = []string{"", c.base.DeniedAfterInit}
	for _, r := range runs {
		run := c.play(c.script, r)
		instead := &comparison{judge: c.judge, check: c.check, script: c.script, base: c.base, other: run}
		out.found = append(out.found, instead.collect()...)
		out.denied = append(out.denied, run.DeniedAfterInit)

		hasFailed := !run.isComplete() || run.failure != nil && c.base.failure == nil
		isWorst := func(f *finding) bool { return f.severity == c.ceiling() }
		if out.fails = hasFailed || slices.ContainsFunc(out.found, isWorst); out.fails {
			break
		}
	}
	return out
}

func (c *comparison) runControls() controlOutcome { return c.runInstead(c.check.Plan.Controls()...) }

// runUncut repeats the fault without its cut, so that no part of the write happens.
func (c *comparison) runUncut() controlOutcome {
	p := *c.check.Plan
	p.PageEnd = 0
	return c.runInstead(p.Check().Other)
}

// restoreRepairs is policy.RestoreRepairs.
func (c *comparison) restoreRepairs() bool {
	return c.check.SkipsRestore() && dependsOnSkipOption(c.check, c.other) && !c.otherStartFails()
}

// removalInCleanup returns a sentence that names the evidence for policy.CleanupRemovesFiles, or "". A store also
// removes files as it closes, and a server its lock file. So the removal must be at a line of a test file, or leave the
// machine as new.
func (c *comparison) removalInCleanup() string {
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
	s.Cut = len(s.Entries)
	state := rn.play(s, check.AtCut(session.Restart{})).Cut
	isLeft := func(d image.Difference) bool { return !rn.noise.has(d) }
	return state != nil && !slices.ContainsFunc(image.Distinct(rn.emptyState.Image, state), isLeft) && !rn.restartsWithData(s)
}
