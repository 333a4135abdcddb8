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

// compare returns the findings of a check: one for each area, and in memory for each shape. It compares the state at
// the snapshot, the replies, the final state, and what snapshots restore, and ends after the first with a violation.
func (j *judge) compare(ck *check.Check, s script, base, other *runResult) []*finding {
	c := &comparison{judge: j, check: ck, script: s, base: base, other: other}
	if ck.Plan != nil {
		return c.blameFault(c.collect())
	}
	return c.collect()
}

func (c *comparison) collect() []*finding {
	base, other := c.base, c.other
	switch {
	case c.isAbandoned():
	case other == nil && base.failure != nil:
		c.addFailure(base.failure, nil)
	case other == nil, !base.isComplete():
	case other.failure.WaitsOnChannel() && other.dropsSnapshots() && c.waitsForServer():
		c.abandon(&abandonment{reason: noResponseText(other.failure)})
	case other.failure != nil && (base.failure == nil || !other.isComplete()): // else no last snapshot works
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

	// A field that only warns in memory is part of the violation that a snapshot has shown in it.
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

	found []*finding
	// suspects has the rows among those, and the differences whose shapes are accepted.
	suspects []*finding
	// memoryDiffers is set for any other difference in memory, also one that does not count.
	memoryDiffers bool
	// cutDiffers is set for one at the cut that is no noise.
	cutDiffers bool
	// roundTrips has the runs of isSaved.
	roundTrips []roundTrip
	// newMachineNoise has the result of the runs of differsWhenNew, or is nil.
	newMachineNoise *noise
	// orderedByPersist has the kinds for which isOrderOfPersist holds.
	orderedByPersist []string
	// shiftedRun is the run of isLaterPosition, or nil.
	shiftedRun *runResult
	// isDoubtful has the result of hasDoubtfulStart, or is nil.
	isDoubtful *bool
}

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

func (c *comparison) ceiling() policy.Severity {
	return c.classify(policy.Ceiling, policy.Facts{}, evidence{
		policy.DoubtfulStart: func() bool { return c.check.Plan == nil && c.hasDoubtfulStart() }, // else see blameFault
	})
}

func (c *comparison) newFinding(area string) *finding {
	return &finding{check: c.check, script: c.script, base: c.base, other: c.other, area: area,
		suspects: c.suspects}
}

// addFailure adds the finding for a failure. resaved is finding.resaved.
func (c *comparison) addFailure(failed *session.Failure, resaved *runResult) {
	if c.check.Reports != nil && !c.check.Reports(failed) {
		return
	}
	f := c.newFinding(failed.Method)
	f.failure = failed
	f.failedRestore = resaved
	if failed.Is(session.Panic) {
		f.area += " at " + failed.Response.Stack
	}

	facts := c.failureFacts(cmp.Or(c.other, c.base), failed)
	facts[policy.PanicAtNewEntry] = f.isPanicOfEntry()
	facts[policy.AtConfiguration] = failed.IsAtEntry() && c.script.Entries[failed.At].IsConfiguration()
	f.severity = c.classify(policy.Failure, facts, evidence{
		policy.WorksOtherwise:     func() bool { return c.worksOnSomeData(c.script) },
		policy.OnlyOtherSeedFails: func() bool { return resaved != nil && c.restoreAndSaveOnce(c.base.Final).isComplete() },
		policy.AnyMembers:         func() bool { return c.panicsWithoutMembers(f) },
		policy.GuessedPayload: func() bool {
			f.isDueToGuess = c.mayBeDueToGuess(f)
			return f.isDueToGuess
		},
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

// add adds a difference to the finding for its area, and returns that.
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
		policy.Provisional:     func() bool { return d.Provisional },
		policy.InBuntDB:        func() bool { return d.Resident },
		policy.Grew:            func() bool { return hasGrown(d) },
		policy.SameInstant:     func() bool { return IsOneInstant(d) },
		policy.DiffersWhenNew:  func() bool { return at != inReplies && c.differsWhenNew(d) },
		policy.LaterPosition:   func() bool { return c.isLaterPosition(at, d) },
		policy.HeldBySnapshots: func() bool { return c.isHeldBySnapshots(d) },
	})

	if f.severity == policy.None || c.ledger.accepts(f) || c.ledger.acceptsAlias(f, d) {
		return f
	}
	if isFieldDiff(f) && c.followsFromCut(f) {
		return f
	}

	if i := slices.IndexFunc(c.found, f.matches); i >= 0 {
		f = c.found[i]
		if f.where == at {
			f.differences = append(f.differences, d)
		}
		return f
	}

	f.isAccepted = f.isCoveredBy(c.options.Accepted.Accepts)
	if !f.isAccepted {
		c.found = append(c.found, f)
	}
	if isFieldDiff(f) && !slices.ContainsFunc(c.suspects, f.matches) {
		c.suspects = append(c.suspects, f)
	}
	return f
}

func (c *comparison) compareRuns() {
	stages := []func(){
		func() { c.compareMemory(inMemoryAtCut, c.base.Cut, c.other.Cut) },
		c.compareReplies,
		func() { c.compareMemory(inMemoryAtEnd, c.base.End, c.other.End) },
		c.compareSnapshots,
	}
	if c.check.Reapplies {
		stages = stages[2:]
	}
	if c.check == check.ConcurrentPersist {
		stages = append(stages, c.compareLiveSnapshot)
	}

	// A check that only warns needs no consequence.
	isFinal := func(f *finding) bool { return isViolation(f) || isDataFieldDiff(f) && c.ceiling() == policy.Warning }
	for _, stage := range stages {
		if stage(); slices.ContainsFunc(c.found, isFinal) {
			return
		}
	}
}

func (c *comparison) compareMemory(at comparedPart, a, b *image.Image) {
	if a == nil { // the runs do not read the state there
		return
	}
	for _, d := range image.Distinct(a, b) {
		if d.Provisional && c.mayHaveStaleBatch() {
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
		c.memoryDiffers = c.memoryDiffers || !d.Provisional && !isSuspect
	}
}

// addSuspectsAtCut notes the fields that differed at the cut of a run that has failed later. They are not judged.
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

// compareReplies finds the first command whose replies differ. No client waits for a change of members.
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

// compareLiveSnapshot finds a snapshot that holds later entries, although applying them again has done no harm.
func (c *comparison) compareLiveSnapshot() {
	for _, d := range slices.DeleteFunc(image.Distinct(c.base.Cut, c.other.Cut), c.noise.has) {
		c.add(policy.LiveSnapshot, inMemoryAtCut, areaOf(d), d)
	}
}

// hasGrown is policy.Grew.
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

// areaOf names the field in which a difference ends, so that a collection and its elements are one area.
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

func variableOf(d image.Difference) string {
	name, _, _ := protocol.CutVariable(d.Path)
	return name
}
