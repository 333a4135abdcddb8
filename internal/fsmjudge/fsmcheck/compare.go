package fsmcheck

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/image"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/machine/protocol"
	"github.com/lockstep-raft/lockstep/internal/goprogram/metadata"
)

// details are the parts of a finding that fsmtest's lacks.
type details struct {
	trial *trial
	class class
	// area names the place without keys: a field, a table, the replies, or the method that has failed.
	area string
	// base and other are the two runs.
	base, other *result
	// denied is an action that the sandbox has denied in a further run that the finding rests on.
	denied string
	// isOvertaken is set for a panic at an entry that would have succeeded after the first succeedsAfter entries.
	isOvertaken   bool
	succeedsAfter int
	// beside has the other findings of the class in those runs, and areas the places of the findings of any class.
	beside []*finding
	areas  []string
}

// class says what becomes of a finding.
type class int

const (
	violation class = iota
	// lone is a number, a flag or a time that only memory shows. All of them become one violation at the end.
	lone
	warning
	// lostVariable is a package variable that Restore does not bring back. It may be state or a metric.
	lostVariable
)

// answersArea and bytesArea cannot be the names of fields.
const answersArea, bytesArea = "its replies", "its next snapshot"

// compare returns the findings of a trial, with one for each area. It leaves out the consequences of a violation: the
// first of these that differs decides: the state at the snapshot, a reply, the final state, and what snapshots restore.
func (rn *runner) compare(t *trial, s script, base, other *result) (found []*finding) {
	c := &comparison{runner: rn, template: finding{check: t.check, script: s,
		details: details{trial: t, base: base, other: other}}}

	switch {
	case rn.isOverdue():
		return nil
	case t.isSingle && t.snapshots && (base.failure == nil || !base.failure.isProperty()):
		return nil // the trial that compares this side reports other failures
	case t == lendingTrial && (base.failure == nil || base.failure.changed == nil):
		return nil // a getter's panic may have broken the machine
	case t.isSingle && base.failure != nil:
		c.addFailure(base.failure)
	case t.isSingle, !base.isComplete():
		return nil
	case other.failure != nil && t.otherSettings.dropsSnapshots && rn.waitsForServer(s, other.failure):
		rn.lose(&loss{reason: other.failure.hangText()})
	case other.failure != nil && (base.failure == nil || !other.isComplete()): // else no last snapshot works
		c.addFailure(other.failure)
	case other.isComplete():
		c.compareRuns()
	}

	if rn.isOverdue() {
		return nil
	}
	for _, f := range c.found {
		if t.note {
			f.class = warning
		}
	}

	// A field that only warns in memory is part of the violation that a snapshot has shown in it.
	violations := slices.DeleteFunc(slices.Clone(c.found), func(f *finding) bool { return !isViolation(f) })
	return slices.DeleteFunc(c.found, func(f *finding) bool {
		return f.class == warning && slices.ContainsFunc(violations, func(v *finding) bool { return v.area == f.area })
	})
}

// comparison collects the findings of two runs.
type comparison struct {
	*runner
	template finding
	found    []*finding
	// memoryDiffers is set for any difference in memory, also one that does not count.
	memoryDiffers bool
	// restorals has the runs of isSaved.
	restorals []restoral
}

func (c *comparison) compareRuns() {
	t, base, other := c.template.trial, c.template.base, c.template.other
	stages := []func(){
		func() { c.compareMemory(inMemory, base.cut, other.cut) },
		c.compareAnswers,
		func() { c.compareMemory(inFinalMemory, base.end, other.end) },
		c.compareSnapshots,
	}
	if t.reapplies {
		stages = stages[2:]
	}
	if t == meanwhileTrial {
		stages = append(stages, c.compareLiveSnapshot)
	}

	for _, stage := range stages {
		if stage(); slices.ContainsFunc(c.found, isViolation) {
			return
		}
	}
}

func isViolation(f *finding) bool { return f.class == violation }

// addFailure adds the finding for a failure, and returns it.
func (c *comparison) addFailure(failed *failure) *finding {
	f := c.template
	f.failure, f.area = failed, failed.method
	if failed.isPanic() {
		f.area += " at " + failed.stack
	}

	// Generated entries may have broken a rule that the server keeps, and on which a loop or Snapshot relies.
	isSaving := failed.method == "Snapshot" || failed.method == "Persist"
	mayFollow := isSaving && !failed.isError()
	if failed.hasHung {
		mayFollow = !f.trial.otherSettings.dropsSnapshots
	}
	switch {
	case failed.unsetField != "" && !(f.isPanicOfEntry() && c.ledger.options.FailOnPanics):
		f.class = warning
		c.ledger.caveat(metadata.UnsetCaveat(failed.unsetField))
	case f.isPanicOfEntry():
		c.classifyPanic(&f)
	case f.base.mayBeInvalid && mayFollow, failed.method == closeMethod:
		f.class = warning
	}

	if !c.ledger.accepts(&f) {
		c.found = append(c.found, &f)
	}
	return &f
}

// add adds a difference to the finding for its area, and returns that.
func (c *comparison) add(at where, kind class, area string, d image.Difference) *finding {
	if c.template.trial == leaderZoneTrial && IsOneInstant(d) { // storing the time is the right thing to do
		return &finding{}
	}

	i := slices.IndexFunc(c.found, func(f *finding) bool { return f.area == area && f.class == kind })
	if i < 0 {
		f := c.template
		f.where, f.class, f.area = at, kind, area
		if c.ledger.accepts(&f) {
			return &f
		}
		i, c.found = len(c.found), append(c.found, &f)
	}

	f := c.found[i]
	if f.where == at {
		f.differences = append(f.differences, d)
	}
	return f
}

// IsOneInstant reports whether a difference is only in the zone of a time.
func IsOneInstant(d image.Difference) bool {
	before, errBefore := time.Parse(time.RFC3339Nano, d.Before.String())
	after, errAfter := time.Parse(time.RFC3339Nano, d.After.String())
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

func (c *comparison) compareMemory(at where, a, b *image.Image) {
	t := c.template.trial
	for _, d := range image.Distinct(a, b) {
		c.memoryDiffers = true
		if t.memory == memoryIsIgnored || c.own.has(d) {
			continue
		}

		kind := violation
		switch _, _, isVariable := protocol.CutVariable(d.Path); {
		case isVariable:
			kind = c.classOfVariable(at, d)
		case t.memory == memoryWarnsUnlessSaved:
			if !c.isSaved(d) {
				kind = warning
			}
		case t.memory == memoryWarns && !d.Stored:
			kind = warning
		case c.ledger.options.Supplements && !(t.restores && c.isSaved(d)):
			kind = warning
		case d.Scalar && !c.ledger.options.Supplements:
			kind = lone
		}
		c.add(at, kind, areaOf(d), d)
	}
}

// classOfVariable judges a difference in a package variable. A variable is state only if Restore brings it back, which
// compareSnapshots finds out. Any other may be a metric.
func (c *comparison) classOfVariable(at where, d image.Difference) class {
	switch t := c.template.trial; {
	case t == restoreTrial:
		return lostVariable
	case t != overwriteTrial || at != inMemory:
		return warning
	}

	// A metric grows if Restore stores entries by the code that counts them. That errs towards an undecided search for
	// a sum that Restore does not reset.
	if d.Before != nil && d.After != nil && !d.Keyed {
		before, errBefore := strconv.ParseFloat(d.Before.Text, 64)
		after, errAfter := strconv.ParseFloat(d.After.Text, 64)
		if errBefore == nil && errAfter == nil && after > before {
			return lostVariable
		}
	}

	// The lagging instance has kept something. That is a violation if a new instance gets the variable back.
	original := c.play(c.template.script, side{})
	isLost := func(lost image.Difference) bool { return variableOf(lost) == variableOf(d) }
	if !original.isComplete() || slices.ContainsFunc(image.Distinct(original.cut, c.template.base.cut), isLost) {
		return lostVariable
	}
	return violation
}

func variableOf(d image.Difference) string {
	name, _, _ := protocol.CutVariable(d.Path)
	return name
}

// compareAnswers finds the first command whose replies differ. No client waits for a change of members.
func (c *comparison) compareAnswers() {
	base, other := c.template.base, c.template.other
	for i, e := range c.template.script.entries {
		if e.membership || base.answers[i] == nil || other.answers[i] == nil {
			continue
		}

		differences := image.Distinct(base.answers[i], other.answers[i])
		for _, d := range differences {
			c.add(inAnswers, violation, answersArea, d).entry = i
		}
		if len(differences) > 0 {
			return
		}
	}
}

// compareLiveSnapshot finds a snapshot that holds later entries, although applying them again has done no harm. Without
// a lock, reading them was a data race.
func (c *comparison) compareLiveSnapshot() {
	kind := violation
	if c.program.PersistMayLock {
		kind = warning
	}

	for _, d := range image.Distinct(c.template.base.cut, c.template.other.cut) {
		if !c.own.has(d) {
			c.add(inMemory, kind, areaOf(d), d)
		}
	}
}
