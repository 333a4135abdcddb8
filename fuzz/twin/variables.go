package twin

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
)

// This file judges differences in package variables. A variable that updates write and that Restore brings back is
// state, and is judged like a field. Any other variable, such as a metric, is only worth a warning.

// compareVariables reports the package variables that differ after the twin's last call. A variable that initialization
// alone has made differ, such as the time of the start, matters only if a call shows it.
func (j *judge) compareVariables() error {
	t := j.twin
	if len(t.outcomes) == 0 || j.isQuick {
		return nil
	}
	after := func(n int, changes []gostate.Change) *difference {
		return j.difference(t.first+n, gostate.TwinChanges{List: changes})
	}

	// A probe tells state from other variables.
	last := len(t.outcomes) - 1
	changes, err := j.variablesAfter(last)
	var state []gostate.Change
	if err == nil && j.shouldProbeVariables(changes, sourceNames[t.source]) {
		state, err = j.carriedAfter(last, changes)
	}
	if len(state) == 0 || err != nil {
		if len(changes) > 0 && !t.reinstalled {
			j.warn(after(last, changes), variableWarning)
		}
		return err
	}

	// The first call that shows the difference is to blame. Each call gets a probe, due or not, since a replay must
	// arrive at the same key.
	for n := range last {
		earlier, err := j.variablesAfter(n)
		if len(earlier) > 0 && err == nil {
			earlier, err = j.carriedAfter(n, earlier)
		}
		if err != nil {
			return err
		}
		if len(earlier) > 0 {
			last, state = n, earlier
			break
		}
	}

	d := after(last, state)
	d.inVariable = true
	j.reportViolation(d)
	return nil
}

// variablesAfter returns the differences in package variables at the twin's n-th outcome. For a reinstalled twin, it
// keeps only the variables that the original's updates have written.
func (j *judge) variablesAfter(n int) ([]gostate.Change, error) {
	t := j.twin
	original := &t.run.calls[t.first+n].outcome
	changes, err := j.Checker.compareVariables(original, &t.outcomes[n], j.withAcceptedFields(t.rules(), t.check()))
	if len(changes) == 0 || !t.reinstalled || err != nil {
		return changes, err
	}
	written, err := j.Checker.compareVariables(t.run.initial, original, gostate.TwinOptions{})
	return inVariablesOf(changes, written), err
}

// carriedAfter returns those of the changes at the twin's n-th outcome that snapshots carry.
func (j *judge) carriedAfter(n int, changes []gostate.Change) (state []gostate.Change, err error) {
	t := j.twin
	err = j.probe(&t.run.calls[t.first+n].outcome, &t.outcomes[n], t.machine, func(a, b *outcome) error {
		carried, err := j.Checker.compareVariables(a, b, gostate.TwinOptions{})
		state = inPartsOf(changes, carried)
		return err
	})
	return state, err
}

// keptVariables returns the package variables whose earlier state a lagging side has kept through Restore, although a
// new instance gets them back. saved ends with the snapshot.
func (c *Checker) keptVariables(saved *run, side *restoredSide) (names []string, err error) {
	if side.lag == 0 || !c.shouldProbeVariables(side.variables, "lag") {
		return nil, nil
	}

	// Probe the state that was saved and the lagging state. A variable counts if snapshots carry its difference, and a
	// new instance gets the original's value back.
	saver := saved.before(side.save)
	err = c.probe(saver, saved.before(side.lag), c.original, func(a, b *outcome) error {
		carried, err := c.compareVariables(a, b, gostate.TwinOptions{})
		if err != nil {
			return err
		}
		lost, err := c.compareVariables(saver, a, side.rules())
		for _, change := range inPartsOf(side.variables, carried) {
			if !hasVariable(lost, change.Field) && !isCountedUp(change) {
				names = addNames(names, change.Field)
			}
		}
		return err
	})
	return names, err
}

// isCountedUp reports whether a number outside of collections is greater after Restore. Such a number is taken for a
// metric: a metric grows if Restore stores entries through the code that counts them, and may equal the original's in a
// new instance by chance. For a sum that Restore fails to reset, this errs towards a warning and an undecided search.
func isCountedUp(c gostate.Change) bool {
	before, errBefore := strconv.ParseFloat(c.Before, 64)
	after, errAfter := strconv.ParseFloat(c.After, 64)
	areNumbers := errBefore == nil && errAfter == nil
	return areNumbers && after > before && !strings.Contains(c.Path, "[")
}

// shouldProbeVariables reports whether the changes are due for a probe, which they always are in a replay. A search
// rations probes for each cause, which is a source or "lag", and for each field of a variable, so that a metric does
// not use up the probes of the data next to it.
func (c *Checker) shouldProbeVariables(changes []gostate.Change, cause string) (due bool) {
	var names []string
	for _, change := range changes {
		names = addNames(names, topField(change.Path))
	}
	for _, name := range names {
		due = !c.searching || c.isProbeDue(name+" "+cause) || due
	}
	return due
}

// inVariablesOf returns the changes whose variables also have a change in others.
func inVariablesOf(changes, others []gostate.Change) []gostate.Change {
	isOutside := func(c gostate.Change) bool { return !hasVariable(others, c.Field) }
	return slices.DeleteFunc(slices.Clone(changes), isOutside)
}

// inPartsOf is like inVariablesOf, but a change in others must also be in the same field of the variable. One variable
// may hold a timing, which differs between twins, and a snapshot's size or writer, which Restore notes. This errs
// towards a warning if a difference moves to another field. A list that may have been cut at shownChanges proves
// nothing about fields, so the whole variable then counts.
func inPartsOf(changes, others []gostate.Change) (kept []gostate.Change) {
	for _, c := range inVariablesOf(changes, others) {
		one := []gostate.Change{c}
		theirs := inVariablesOf(others, one)
		isCut := max(len(inVariablesOf(changes, one)), len(theirs)) >= shownChanges
		overlaps := func(other gostate.Change) bool {
			a, b := topField(c.Path)+".", topField(other.Path)+"."
			return strings.HasPrefix(a, b) || strings.HasPrefix(b, a)
		}
		if isCut || slices.ContainsFunc(theirs, overlaps) {
			kept = append(kept, c)
		}
	}
	return kept
}

func hasVariable(changes []gostate.Change, name string) bool {
	return slices.ContainsFunc(changes, func(c gostate.Change) bool { return c.Field == name })
}

// localVariable says how to excuse a package variable of a raft.FSM.
const localVariable = "//lockstep:local VARIABLE in a file with //go:build lockstep"

// variableAdvice returns the note for a difference in package variables.
func (p *Program) variableAdvice(d *difference) string {
	advice := "If a package variable may differ between replicas, write //lockstep:ignore above it."
	if p.isFSM {
		advice = "If a package variable may differ between replicas, write " + localVariable + "."
	}
	if d.inVariable {
		return fmt.Sprintf("Updates write %s and Restore brings it back, so it is state. %s", d.fields[0].Field, advice)
	}
	return advice
}
