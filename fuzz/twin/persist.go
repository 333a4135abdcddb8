package twin

import (
	"cmp"
	"slices"

	"github.com/lockstep-raft/lockstep/fsm"
	hooks "github.com/lockstep-raft/lockstep/goprogram/guest/twin"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// Raft goes on applying entries between the Snapshot of a raft.FSM and its Persist. These entries are the overlap. The
// snapshot has the log index at which Snapshot was called, so a replica that restores it applies the overlap too, and
// must then equal the original.
//
// A snapshot that already contains the overlap passes that test if the machine skips those entries, or if applying them
// twice changes nothing. Such a live snapshot is a warning if Persist takes a lock, and otherwise a violation.

// maxOverlap limits trial.overlap.
const maxOverlap = 8

// begin returns the number of calls before Snapshot.
func (t *trial) begin() int { return t.save - t.overlap }

// tryOverlap judges a snapshot that is persisted after save calls, and was taken overlap calls earlier.
func (c *Checker) tryOverlap(r *run, save, overlap int) error {
	t := trial{save: save, overlap: overlap}
	if overlap <= 0 || overlap > maxOverlap || overlap >= save || !isEntry(r.calls[t.begin()]) {
		return nil
	}

	defer c.original.mark()()

	// The overlap is to blame only if the same snapshot works without it.
	plain := trial{save: t.begin()}
	saved, err := c.save(r, plain)
	if saved == nil {
		return err
	}
	known := c.violations
	prompt, err := c.restore(saved, plain, nil)
	if prompt == nil {
		return err
	}

	rest := r.traceUntil(save).Since(r.traceUntil(plain.save).Len())
	if err := c.runContinuation(saved, []*restoredSide{prompt},
		slices.Values(rest)); err != nil || c.violations > known {
		return err
	}

	// Now take the same snapshot, but persist it only after the overlap.
	if saved, err = c.save(r, t); saved == nil {
		return err
	}
	late, err := c.restore(saved, t, nil)
	if late == nil {
		return err
	}
	return c.unlessTooSlow(c.judgeOverlap(saved, late, prompt))
}

// isEntry reports whether k has given the machine a log entry.
func isEntry(k call) bool {
	return k.export == metadata.ApplyExport && k.result.Status == fsm.StatusReplied
}

// beginSnapshot calls Snapshot, and applies the overlap of t. It reports whether all of these calls have succeeded.
func (c *Checker) beginSnapshot(r *run, t trial) (ok bool, err error) {
	m := c.original
	begin := call{export: metadata.BeginSnapshotExport}
	begin.result.Fuel = snapshotFuel
	o, err := m.send(&begin, hooks.Settings{Serial: restoreSerial, Source: hooks.MapOrder})
	if o.result.Status != fsm.StatusReplied || err != nil { // a trial without overlap reports that
		return false, err
	}

	o, err = c.applyOverlap(r, t)
	switch {
	case err != nil || o.result.Status == fsm.StatusReplied:
		return err == nil, err
	case o.isBlocked(): // the snapshot holds a lock, and Raft would wait
		c.Counts.blocksApply = true
		return false, nil
	}
	return false, c.reportIfStable(&difference{key: c.snapshotKey("overlap"), run: r.prefix(t.save), at: t.save - 1,
		trial: t, failure: failedBeforePersist, reply: &o.result})
}

// applyOverlap sends the updates between Snapshot and Persist. It returns the outcome of the last, or of the first that
// fails although it has worked in r.
func (c *Checker) applyOverlap(r *run, t trial) (o outcome, err error) {
	m := c.original
	for _, k := range r.calls[t.begin():t.save] {
		if k.query || k.result.Status != fsm.StatusReplied {
			continue
		}

		settings := afterSnapshot
		settings.Serial = k.settings.Serial
		m.waitUntil(k.time)
		if o, err = m.send(&k, settings); err != nil || o.result.Status != fsm.StatusReplied {
			break
		}
	}
	return o, err
}

// judgeOverlap applies the overlap to late, and compares its fields with the original's. late has restored a snapshot
// that was persisted after the overlap, and prompt the same snapshot persisted at once.
func (c *Checker) judgeOverlap(saved *run, late, prompt *restoredSide) error {
	d := &difference{key: c.snapshotKey("overlap"), run: saved, at: late.save, trial: late.trial}
	o, err := c.applyOverlap(saved, late.trial)
	if err != nil {
		return err
	}
	if o.result.Status != fsm.StatusReplied {
		d.failure = failedAfterRestore
		d.reply = &o.result
		return c.reportIfStable(d)
	}

	c.Counts.overlaps++
	sides := statePair{check: accept.Persist, a: &saved.calls[late.save].outcome, b: &o, other: c.original}
	found, err := c.compareAndProbe(sides, c.withAcceptedFields(late.rules(), late.laterChecks()...))
	for _, d := range c.laterLatent(*d, prompt, found.Latent) {
		err = cmp.Or(err, c.reportIfStable(d))
	}

	// The result is right, but the snapshot may still be live. It is if the two sides differed directly after Restore,
	// since only their snapshots differ. A field with a latent difference on prompt may stay latent, since Restore may
	// keep statistics about a snapshot.
	if !found.Differ() && err == nil {
		rules := c.withAcceptedFields(late.rules(), accept.Persist)
		rules.IsLatent = prompt.hasLatentAround
		sides.a, sides.b = &prompt.outcome, &late.outcome
		found, err = c.compareAndProbeWith(c.diff, sides, rules)
		d.key = c.snapshotKey("live")
		d.isLive = true
	}
	if !found.Differ() || err != nil {
		return err
	}

	d.fields = found.List
	d.paths = fieldNames(&found, nil)
	d.lost = topFields(&found)
	if d.isLive && c.PersistLocks {
		d.warning = liveWarning
		c.Counts.live = true
	} else if !c.chooseKey(d) {
		return nil
	}
	return c.reportIfStable(d)
}

// reportIfStable reports a difference after an overlap, unless the calls before Persist depend on an order. They then
// differ between any two replicas, which is not the snapshot's fault.
func (c *Checker) reportIfStable(d *difference) error {
	if !c.wanted(d.key) {
		return nil
	}

	// Stability is judged at the last update, since the reply of a query may differ anyway.
	r := d.run.prefix(d.trial.save)
	for r.calls[len(r.calls)-1].query {
		r = r.prefix(len(r.calls) - 1)
	}
	s, err := c.stability(r, -1)
	if s != different {
		c.report(d)
	}
	return err
}
