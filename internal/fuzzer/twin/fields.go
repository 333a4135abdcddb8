package twin

import (
	"slices"

	"github.com/lockstep-raft/lockstep/internal/fuzzer/sequence"
	"github.com/lockstep-raft/lockstep/internal/goprogram/accept"
	"github.com/lockstep-raft/lockstep/internal/goprogram/gostate"
)

// The Apply of a raft.FSM often returns nothing, and its readers use the fields directly. So for such a program a field
// that differs after Restore is a violation by itself.

// checkSaver reports a snapshot that has changed the machine's fields, unless that is known. Replicas take their
// snapshots at different indexes.
func (c *Checker) checkSaver(saved *run, t trial) (reported bool, _ error) {
	before, after := saved.before(t.save), &saved.calls[t.save].outcome
	rules := c.excusing(gostate.TwinOptions{}, accept.Snapshot)
	found, err := c.diff(before, after, rules)
	if err != nil {
		return false, err
	}
	lone, err := c.takeLone(&found, before, after, c.original, rules)

	d := difference{key: c.snapshotKey("saver"), run: saved, at: t.save, trial: t, failure: changedSaver,
		fields: loneChanges(lone), lost: loneNames(lone)}
	c.reportLone(sequence.ProblemSnapshots, d, lone, c.report)
	if !found.Differ() || !c.wanted(d.key) {
		return false, err
	}

	d.fields = found.List
	d.paths = fieldNames(&found, nil)
	d.lost = topFields(&found)
	c.report(&d)
	return true, err
}

// changedSaver is the difference.failure of checkSaver.
const changedSaver = "Snapshot changes the machine"

// checkRestored reports whether side lacks a part of the state of the one that has saved.
func (c *Checker) checkRestored(saved *run, side *restored) (lost bool, _ error) {
	d := difference{run: saved, at: side.save, trial: side.trial, fields: loneChanges(side.lone),
		lost: loneNames(side.lone)}
	c.reportLone(sequence.ProblemSnapshots, d, side.lone, c.report)

	if len(side.lostFields) > 0 {
		c.reportLostField(saved, side)
		return true, nil
	}

	kept, err := c.keptVariables(saved, side)
	if len(kept) > 0 {
		isOther := func(change gostate.Change) bool { return !slices.Contains(kept, change.Field) }
		c.report(&difference{key: c.snapshotKey("variable " + kept[0]), run: saved, at: side.save, trial: side.trial,
			fields: slices.DeleteFunc(slices.Clone(side.variables), isOther), lost: kept, inVariable: true})
	}
	return len(kept) > 0, err
}

// reportLostField reports the first wanted field in which side differs from the one that has saved.
func (c *Checker) reportLostField(saved *run, side *restored) {
	for _, name := range side.lostFields {
		if key := c.snapshotKey("field " + name); c.wanted(key) {
			c.report(&difference{key: key, run: saved, at: side.save, trial: side.trial, fields: side.withoutLone(),
				paths: side.paths, lost: addNames([]string{name}, side.lostFields...)})
			return
		}
	}
}

// checkLaterFields compares the fields after the i-th call of r with o, the outcome on a restored side. They were equal
// after Restore, but a call may have read something that is not compared, such as a field that is wrongly local,
// or a lone value.
func (c *Checker) checkLaterFields(r *run, i int, side *restored, o *outcome) error {
	rules := c.excusing(side.rules(), side.laterChecks()...)
	found, err := c.compare(&r.calls[i].outcome, o, rules)
	if err != nil {
		return err
	}
	lone, err := c.takeLone(&found, &r.calls[i].outcome, o, c.original, rules)
	lone = slices.DeleteFunc(lone, func(l gostate.Lone) bool { return slices.Contains(loneNames(side.lone), l.Field) })
	if !found.Differ() && len(lone) == 0 || err != nil {
		return err
	}
	if s, err := c.stabilityIn(r.prefix(i+1), &side.trial); s == different || err != nil {
		return err
	}

	d := difference{key: c.snapshotKey("later fields"), run: r.prefix(i + 1), at: i, trial: side.trial,
		fields: side.fields, later: loneChanges(lone), lost: loneNames(lone), restored: &side.outcome}
	c.reportLone(sequence.ProblemSnapshots, d, lone, c.report)
	if found.Differ() {
		d.later = found.List
		d.paths = fieldNames(&found, nil)
		d.lost = topFields(&found)
		d.suspects = side.lone
		c.report(&d)
	}
	return nil
}

// topFields returns the topField of each field that differs, without repetitions.
func topFields(found *gostate.TwinChanges) (names []string) {
	for _, f := range found.Fields {
		names = addNames(names, topField(f.Name))
	}
	return names
}
