package twin

import (
	"slices"

	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
)

// The Apply of a raft.FSM often returns nothing, and its readers use the fields directly. So for such a program, a
// field that differs after Restore is a failure even if no reply shows it. It is a violation if snapshots carry the
// difference, and otherwise a field difference.

// checkSnapshotMutation reports a violation if taking the snapshot that ends saved has changed the machine's fields,
// unless that violation is known. Replicas take their snapshots at different indexes, so they would diverge.
func (c *Checker) checkSnapshotMutation(saved *run, t trial) (reported bool, _ error) {
	before, after := saved.before(t.save), &saved.calls[t.save].outcome
	rules := c.withAcceptedFields(gostate.TwinOptions{}, accept.Snapshot)
	found, err := c.compareAndProbeWith(c.diff,
		statePair{check: accept.Snapshot, a: before, b: after, other: c.original}, rules)
	if err != nil {
		return false, err
	}

	d := difference{run: saved, at: t.save, trial: t, failure: snapshotMutated}
	c.reportLatent(d, found.Latent)

	d.fields = found.List
	d.paths = fieldNames(&found, nil)
	d.lost = topFields(&found)
	if !found.Differ() || !c.chooseKey(&d) {
		return false, nil
	}
	c.report(&d)
	return true, nil
}

// reportLatent reports a copy of d for each latent difference that a snapshot has caused.
func (c *Checker) reportLatent(d difference, latent []gostate.Latent) {
	for _, d := range c.latentDifferences(sequence.ProblemSnapshots, d, latent) {
		c.report(d)
	}
}

// snapshotMutated is the difference.failure of checkSnapshotMutation.
const snapshotMutated = "Snapshot changes the machine"

// checkRestored reports the fields and package variables in which side differs from the original directly after
// Restore. It returns whether they end the trial.
func (c *Checker) checkRestored(saved *run, side *restoredSide) (lost bool, _ error) {
	if err := c.checkRestoredLatent(saved, side); err != nil {
		return false, err
	}
	d := &difference{run: saved, at: side.save, trial: side.trial, fields: side.withoutLatent(), paths: side.paths,
		lost: side.lostFields}
	if len(side.paths) > 0 && c.reportSnapshotViolation(d) {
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

// checkRestoredLatent reports the latent differences of side. A lagging side is compared with the new instance that has
// restored the same snapshot: a cache may be lost, but that does not excuse a stale cache.
func (c *Checker) checkRestoredLatent(saved *run, side *restoredSide) error {
	d := difference{run: saved, at: side.save, trial: side.trial}
	if side.fresh == nil || len(side.latent)+len(side.fresh.latent) == 0 {
		c.reportLatent(d, side.latent)
		return nil
	}

	// The fields in side.paths are violations already. Any other difference counts as latent.
	rules := c.withAcceptedFields(side.rules(), accept.Restore)
	rules.IsLatent = func(field string) bool {
		return !slices.ContainsFunc(side.paths, func(path string) bool { return isWithin(field, path) })
	}
	found, err := c.diff(&side.fresh.outcome, &side.outcome, rules)
	d.keptByLagging = true
	c.reportLatent(d, found.Latent)
	return err
}

// checkLaterFields compares the original's fields after the i-th call of r with o, the outcome of that call on a
// restored side. The calls since Restore may have read a field with a latent difference, or something that is not
// compared, such as a field that is wrongly marked as local.
func (c *Checker) checkLaterFields(r *run, i int, side *restoredSide, o *outcome) error {
	rules := c.withAcceptedFields(side.rules(), side.laterChecks()...)
	found, err := c.compareAndProbe(
		statePair{check: afterCalls, a: &r.calls[i].outcome, b: o, other: c.original}, rules)
	if err != nil {
		return err
	}

	d := difference{run: r.prefix(i + 1), at: i, trial: side.trial, fields: side.fields, restored: &side.outcome}
	latent := c.laterLatent(d, side, found.Latent)
	if !found.Differ() && len(latent) == 0 {
		return nil
	}

	// Restore is not to blame if the calls depend on an order anyway.
	if s, err := c.stabilityIn(d.run, &side.trial); s == different || err != nil {
		return err
	}

	for _, d := range latent {
		c.report(d)
	}
	if found.Differ() {
		d.laterChanges = found.List
		d.paths = fieldNames(&found, nil)
		d.lost = topFields(&found)
		d.suspects, d.earlierPaths = side.latent, side.paths
		c.reportSnapshotViolation(&d)
	}
	return nil
}

// afterCalls is the statePair.check of checkLaterFields. Probes are rationed by check, so the comparisons directly
// after Restore do not use up the probes of this one.
const afterCalls = accept.Restore + " and calls"

// laterLatent returns a copy of d for each wanted latent difference that calls have added since the Restore of side. It
// leaves out those within a field that differed already.
func (c *Checker) laterLatent(d difference, side *restoredSide, latent []gostate.Latent) []*difference {
	d.followsEarlierDiff = side.hasExcusedDiff || len(side.latent)+len(side.paths) > 0
	return slices.DeleteFunc(c.latentDifferences(sequence.ProblemSnapshots, d, latent), func(d *difference) bool {
		// An earlier difference only in order or emptiness does not count: its directive must not hide a later loss.
		isCause := func(l gostate.Latent) bool { return l.Shape&accept.Wide != 0 && isWithin(d.latent.Field, l.Field) }
		return slices.ContainsFunc(side.latent, isCause) || !c.wanted(d.key)
	})
}

// topFields returns the topField of each field that differs, without repetitions.
func topFields(found *gostate.TwinChanges) (names []string) {
	for _, f := range found.Fields {
		names = addNames(names, topField(f.Name))
	}
	return names
}
