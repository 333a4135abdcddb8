package fsmcheck

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// A check runs one script twice: the base run, and the other run, which differs in one respect. This file compares the
// two. Each difference or failure gets its severity from package policy, and becomes a finding. "The cut" is the
// position in the script at which the check takes its snapshot. An area is a path in the state without its keys, such
// as "users[*].name".

// compare returns the findings of a check's two runs: one for each area that differs, and in memory one for each shape
// of difference in that area. other is nil for a check with a single run, whose only finding can be a failure.
func (j *judge) compare(ck *check.Check, s script, base, other *runResult) []*finding {
	c := &comparison{judge: j, check: ck, script: s, base: base, other: other}
	if ck.Plan != nil {
		return c.blameFault(c.collect())
	}
	return c.collect()
}

// collect compares the runs, and returns the findings with their severities capped by the check's ceiling.
func (c *comparison) collect() []*finding {
	base, other := c.base, c.other
	switch {
	case c.isAbandoned():
	case other == nil && base.failure != nil:
		c.addFailure(base.failure, nil)
	case other == nil, !base.isComplete(): // there is nothing to compare
	// The other run hangs on a channel after snapshots that failed or were not written. If a control run hangs too, the
	// channel may only lack its reader, the user's server, and the log cannot be judged.
	case other.failure.WaitsOnChannel() && other.dropsSnapshots() && c.waitsForServer():
		c.abandon(&abandonment{reason: noResponseText(other.failure)})
	// If the last snapshot fails in both runs, this check is not the cause, and the rest can still be compared.
	case other.failure != nil && (base.failure == nil || !other.isComplete()):
		c.addSuspectsAtCut()
		c.addFailure(other.failure, nil)
	case other.isComplete():
		c.compareRuns()
	}
	if c.isAbandoned() {
		return nil
	}

	if other != nil {
		other.suspects = c.suspects
	}

	var violated []string
	for _, f := range c.found {
		f.severity = min(f.severity, c.ceiling())
		if isViolation(f) {
			violated = append(violated, f.area)
		}
	}

	// A warning about an area in memory adds nothing if a snapshot has shown a violation in the same area.
	return slices.DeleteFunc(c.found, func(f *finding) bool {
		return f.severity == policy.Warning && slices.Contains(violated, f.area)
	})
}

// comparison collects the findings of the two runs of a check.
type comparison struct {
	*judge
	check       *check.Check
	script      script
	base, other *runResult

	// found has the findings so far that no directive accepts.
	found []*finding
	// suspects has the field differences so far, including those that a directive with shapes accepts. A later
	// violation names them as its possible causes.
	suspects []*finding
	// memoryDiffers is set if memory differs outside the areas of the suspects, even if the policy ignores the
	// difference.
	memoryDiffers bool
	// cutDiffers is set if the machine's fields or databases differ at the cut, in more than noise.
	cutDiffers bool

	// The remaining fields cache the results of further runs.

	// roundTrips has the runs of isHeldBySnapshots.
	roundTrips []roundTrip
	// newMachineNoise has the places that differsWhenNew has found, or is nil.
	newMachineNoise *noise
	// orderedByPersist has the path patterns for which isOrderOfPersist holds.
	orderedByPersist []string
	// shiftedRun is the run of isLaterPosition, or nil.
	shiftedRun *runResult
	// isDoubtful points to the result of hasDoubtfulStart, or is nil.
	isDoubtful *bool
}

// evidence has a function for each fact that the policy is to establish only if a rule needs it.
type evidence = map[policy.Fact]func() bool

// classify adds the facts about the search and the check to those of an observation, and asks the policy.
func (c *comparison) classify(subject policy.Subject, facts policy.Facts, costly evidence) policy.Severity {
	facts[policy.AfterModule] = c.options.AfterModule
	facts[policy.FailOnPanics] = c.options.FailOnPanics
	facts[policy.PersistMayLock] = c.program.PersistMayLock
	facts[policy.CallsBarrier] = c.program.CallsBarrier.Counts()
	facts[policy.CallsRestore] = c.program.CallsRestore.Counts()
	facts[policy.TakesConfigurations] = c.machine.TakesConfigurations()
	for _, trait := range c.check.Traits {
		facts[trait] = true
	}
	return policy.Classify(policy.Observation{Subject: subject, Facts: facts, Evidence: costly})
}

// ceiling returns the worst severity that a finding of this check can have.
func (c *comparison) ceiling() policy.Severity {
	return c.classify(policy.Ceiling, policy.Facts{}, evidence{
		// A start is doubtful if the finding needs one value of NoSnapshotRestoreOnStart, and the source does not show
		// that the server uses that value. For a check with a fault, blameFault establishes this fact.
		policy.DoubtfulStart: func() bool { return c.check.Plan == nil && c.hasDoubtfulStart() },
	})
}

func (c *comparison) newFinding(area string) *finding {
	return &finding{check: c.check, script: c.script, base: c.base, other: c.other, area: area,
		suspects: c.suspects}
}

// addFailure adds the finding for a failed call, unless the check, the policy or a directive ignores it. If the call
// has failed while a last snapshot was restored for comparison, failedRestore is that run. Otherwise it is nil.
func (c *comparison) addFailure(failed *session.Failure, failedRestore *runResult) {
	if c.check.Reports != nil && !c.check.Reports(failed) {
		return
	}

	f := c.newFinding(failed.Method)
	f.failure = failed
	f.failedRestore = failedRestore
	if failed.Is(session.Panic) {
		f.area += " at " + failed.Response.Stack
	}

	// The evidence that a report needs later is kept in f as it is established.
	facts := c.failureFacts(cmp.Or(c.other, c.base), failed)
	facts[policy.PanicAtNewEntry] = f.isPanicOfEntry()
	facts[policy.AtConfiguration] = failed.IsAtEntry() && c.script.Entries[failed.At].IsConfiguration()
	f.severity = c.classify(policy.Failure, facts, evidence{
		policy.WorksOtherwise: func() bool { return c.worksOnSomeData(c.script) },
		policy.OnlyOtherSeedFails: func() bool {
			return failedRestore != nil && c.restoreAndSaveOnce(c.base.Final).isComplete()
		},
		// A panic at a change of members also happens without the names that the judge has made up.
		policy.AnyMembers: func() bool { return c.panicsWithoutMembers(f) },
		policy.GuessedPayload: func() bool {
			f.isDueToGuess = c.mayBeDueToGuess(f)
			return f.isDueToGuess
		},
		// The entry would have succeeded earlier in the log. A server's validation could have passed it then, before
		// other entries got ahead of it.
		policy.Overtaken: func() bool {
			f.succeedsAfter, f.isOvertaken = c.earlierSuccess(f)
			return f.isOvertaken
		},
	})

	if facts[policy.UnsetField] && !isViolation(f) {
		c.ledger.caveat(metadata.UnsetCaveat(c.program.UnsetField(&failed.Response)))
	}
	if f.severity != policy.None && !c.ledger.accepts(f) {
		c.found = append(c.found, f)
	}
}

// add classifies a difference, and adds it to the finding for its area. It returns that finding, which is not in
// c.found if the policy ignores the difference or a directive accepts it.
func (c *comparison) add(subject policy.Subject, at comparedPart, area string, d image.Difference) *finding {
	f := c.newFinding(area)
	f.where = at
	f.differences = []image.Difference{d}
	if subject == policy.Memory && !d.Stored {
		f.field = c.fieldAt(at, d)
	}

	f.severity = c.classify(subject, policy.Facts{
		policy.AtCut:      at == inMemoryAtCut,
		policy.InBytes:    at == inSnapshotBytes,
		policy.InDatabase: d.IsData(),
		policy.Scalar:     d.Scalar,
	}, evidence{
		policy.InLevelDB:       func() bool { return d.InLevelDB },
		policy.InBuntDB:        func() bool { return d.InBuntDB },
		policy.Grew:            func() bool { return hasGrown(d) },
		policy.SameInstant:     func() bool { return IsOneInstant(d) },
		policy.DiffersWhenNew:  func() bool { return at != inReplies && c.differsWhenNew(d) },
		policy.LaterPosition:   func() bool { return c.isLaterPosition(at, d) },
		policy.HeldBySnapshots: func() bool { return c.isHeldBySnapshots(d) },
	})

	// A directive may accept a difference in a database under an alias, such as the path of the database's internals
	// that hold the same data.
	if f.severity == policy.None || c.ledger.accepts(f) || c.ledger.acceptsAlias(f, d) {
		return f
	}
	if isFieldDiff(f) && c.followsFromCut(f) {
		return f
	}

	// A finding keeps only the differences of the part of the runs in which it first showed.
	if i := slices.IndexFunc(c.found, f.matches); i >= 0 {
		f = c.found[i]
		if f.where == at {
			f.differences = append(f.differences, d)
		}
		return f
	}

	// A directive with shapes accepts only the difference in memory, and not its consequences. So the field stays a
	// suspect.
	f.isAccepted = f.isCoveredBy(c.options.Accepted.Accepts)
	if !f.isAccepted {
		c.found = append(c.found, f)
	}
	if isFieldDiff(f) && !slices.ContainsFunc(c.suspects, f.matches) {
		c.suspects = append(c.suspects, f)
	}
	return f
}

// compareRuns compares two complete runs in the order of time: the memory at the cut, the replies, the final memory,
// and the last snapshots. It stops after the first part with a violation.
func (c *comparison) compareRuns() {
	stages := []func(){
		func() { c.compareMemory(inMemoryAtCut, c.base.Cut, c.other.Cut) },
		c.compareReplies,
		func() { c.compareMemory(inMemoryAtEnd, c.base.End, c.other.End) },
		c.compareSnapshots,
	}

	// The other run applies some entries twice, so only its final state must be equal.
	if c.check.Reapplies {
		stages = stages[2:]
	}
	if c.check == check.ConcurrentPersist {
		stages = append(stages, c.compareLiveSnapshot)
	}

	// After a field difference, the comparison goes on to look for a consequence. That is needless if the check can
	// only warn.
	isFinal := func(f *finding) bool { return isViolation(f) || (isDataFieldDiff(f) && c.ceiling() == policy.Warning) }
	for _, stage := range stages {
		if stage(); slices.ContainsFunc(c.found, isFinal) {
			return
		}
	}
}

// compareMemory adds the differences between two images of the machine's fields, databases and package variables.
func (c *comparison) compareMemory(at comparedPart, a, b *image.Image) {
	if a == nil { // the runs do not read the state there
		return
	}
	for _, d := range image.Distinct(a, b) {
		// A leveldb.Batch from before a Restore keeps its old writes, which then only seem to be pending.
		if d.InLevelDB && c.mayHaveStaleBatch() {
			continue
		}

		switch {
		case c.noise.has(d):
		case variableOf(d) != "":
			c.add(policy.Variable, at, areaOf(d), d)
		default:
			c.cutDiffers = c.cutDiffers || at == inMemoryAtCut
			c.add(policy.Memory, at, areaOf(d), d)
		}

		isSuspect := slices.ContainsFunc(c.suspects, func(f *finding) bool { return areNested(f.area, areaOf(d)) })
		c.memoryDiffers = c.memoryDiffers || (!d.InLevelDB && !isSuspect)
	}
}

// addSuspectsAtCut records the areas that differed at the cut, before the other run failed. They are only possible
// causes of that failure, and no findings.
func (c *comparison) addSuspectsAtCut() {
	if c.base.Cut == nil || c.other.Cut == nil || c.check.Reapplies {
		return
	}
	for _, d := range slices.DeleteFunc(image.Distinct(c.base.Cut, c.other.Cut), c.noise.has) {
		f := c.newFinding(areaOf(d))
		f.differences = []image.Difference{d}
		if !slices.ContainsFunc(c.suspects, f.matches) {
			c.suspects = append(c.suspects, f)
		}
	}
}

// compareReplies adds the differences of the first command whose replies differ. It skips changes of members, for whose
// replies no client waits.
func (c *comparison) compareReplies() {
	for i, e := range c.script.Entries {
		a, b := c.base.Replies[i].Value, c.other.Replies[i].Value
		if e.IsConfiguration() || a == nil || b == nil {
			continue
		}

		differences := image.Distinct(a, b)
		for _, d := range differences {
			c.add(policy.Output, inReplies, repliesArea, d).replyAt = i
		}
		if len(differences) > 0 {
			return
		}
	}
}

// compareLiveSnapshot adds the differences that show that a snapshot holds entries from after its call of Snapshot.
// That is a finding even if applying those entries again has done no harm.
func (c *comparison) compareLiveSnapshot() {
	for _, d := range slices.DeleteFunc(image.Distinct(c.base.Cut, c.other.Cut), c.noise.has) {
		c.add(policy.LiveSnapshot, inMemoryAtCut, areaOf(d), d)
	}
}

// hasGrown reports whether d is a number outside of any collection that is greater in the other run.
func hasGrown(d image.Difference) bool {
	if d.Before == nil || d.After == nil || d.Keyed {
		return false
	}
	before, errBefore := strconv.ParseFloat(d.Before.Text, 64)
	after, errAfter := strconv.ParseFloat(d.After.Text, 64)
	return errBefore == nil && errAfter == nil && after > before
}

// IsOneInstant reports whether a difference is only in the zone of a time.
func IsOneInstant(d image.Difference) bool {
	before, errBefore := time.Parse(time.RFC3339Nano, d.Before.Instant())
	after, errAfter := time.Parse(time.RFC3339Nano, d.After.Instant())
	return errBefore == nil && errAfter == nil && before.Equal(after)
}

// areaOf returns the area of a difference: the path of its innermost field, without keys. A collection and its elements
// are one area, so both users["a"] and users["b"] give "users".
func areaOf(d image.Difference) string {
	kind := d.Kind
	for strings.HasSuffix(kind, "[*]") {
		kind = strings.TrimSuffix(kind, "[*]")
	}
	return PathText(kind)
}

// PathText returns a path as a user reads it.
func PathText(path string) string {
	if name, rest, isVariable := protocol.CutVariable(path); isVariable {
		return name + rest
	}
	return cmp.Or(strings.TrimPrefix(path, "."), "the state")
}

// variableOf returns the name of the package variable in which d lies, or "".
func variableOf(d image.Difference) string {
	name, _, _ := protocol.CutVariable(d.Path)
	return name
}
