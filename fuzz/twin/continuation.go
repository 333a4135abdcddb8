package twin

import (
	"cmp"
	"slices"

	"github.com/lockstep-raft/lockstep/fsm/appproperty"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	hooks "github.com/lockstep-raft/lockstep/goprogram/guest/twin"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// This file judges the continuation of a trial: the calls that follow a Restore. They run on the original and on each
// restored side, and their replies must agree.

// runContinuation applies steps to the original after the snapshot that ends saved, and then the same calls to each
// restored side.
func (c *Checker) runContinuation(saved *run, sides []*restoredSide, steps func(func(sequence.Step) bool)) error {
	defer c.original.mark()()
	r := saved.prefix(len(saved.calls))
	if err := c.extend(r, afterSnapshot, steps); err != nil {
		return err
	}

	for _, side := range sides {
		if c.violated() {
			break
		}
		agreed, err := c.compareContinuation(r, side)
		if err == nil {
			err = c.runControl(side, agreed)
		}
		if err == errTooSlow {
			c.Counts.tooSlow++
		} else if err != nil {
			return err
		}
	}
	return nil
}

// compareContinuation applies the calls after the snapshot in r to a restored side, up to the first violation. It
// returns the calls whose replies have agreed, at least apart from their order.
func (c *Checker) compareContinuation(r *run, side *restoredSide) (agreed []call, _ error) {
	m := c.original
	defer m.mark()()
	if err := m.Restore(side.state); err != nil {
		return agreed, err
	}

	var updated outcome
	lastUpdate := 0
	for i := side.save + 1; i < len(r.calls); i++ {
		original := &r.calls[i]
		m.waitUntil(original.time)
		settings := original.settings
		settings.Mode |= side.zone
		o, err := m.send(original, settings)
		if err != nil {
			return agreed, err
		}

		// The original may have filled a channel that only the server reads, while the channel of a restored side is
		// empty. If the call also blocks without any snapshot, that is no defect of the snapshot, and the comparison
		// ends.
		if c.isFSM && original.isBlocked() && !o.isBlocked() {
			if blocks, err := c.blocksWithoutSnapshot(r.prefix(i+1), side.save); blocks || err != nil {
				return agreed, err
			}
			if err := m.Restore(o.state); err != nil {
				return agreed, err
			}
		}

		c.noteZone(&o)
		c.Counts.callsAfterRestore++

		reply, err := c.compareReplies(original, &o, side.replyRules())
		if err != nil {
			return agreed, err
		}
		if reply.private {
			c.Counts.private = addNames(c.Counts.private, c.goName(original.export))
		}
		if reply.likeness != equal {
			if goOn, err := c.judgeReply(r.prefix(i+1), side, &o, reply); !goOn || err != nil {
				return agreed, err
			}
		}
		if reply.likeness != different {
			agreed = append(agreed, *original)
		}

		if !original.query {
			updated, lastUpdate = o, i
			if err := c.checkProperties(r, i, side, &o); err != nil || c.violated() {
				return agreed, err
			}
		}
	}

	// Fields are compared once, after the last update.
	if c.isFSM && lastUpdate > 0 {
		return agreed, c.checkLaterFields(r, lastUpdate, side, &updated)
	}
	return agreed, nil
}

// blocksWithoutSnapshot reports whether the last call of r also blocks if the Snapshot at index save is left out.
func (c *Checker) blocksWithoutSnapshot(r *run, save int) (_ bool, err error) {
	m := c.original
	if err := m.Restore(r.before(save).state); err != nil {
		return false, err
	}

	var o outcome
	for _, k := range r.calls[save+1:] {
		m.waitUntil(k.time)
		if o, err = m.send(&k, k.settings); err != nil {
			return false, err
		}
	}
	return o.isBlocked(), nil
}

// judgeReply handles the last call of r, whose outcome o on a restored side has another reply. It reports a violation
// unless the reply would also differ between replicas without a snapshot, local fields explain a query's order, or a
// directive accepts it. It returns whether later calls can still be compared, and then leaves the machine in the state
// of o.
func (c *Checker) judgeReply(r *run, side *restoredSide, o *outcome, reply replyDiff) (goOn bool, err error) {
	last := &r.calls[len(r.calls)-1]

	// Another order is harmless if the method is known to list in map order, or if local fields explain it.
	if reply.likeness == reordered && c.listsInMapOrder[last.export] {
		return true, nil
	}
	if reply.likeness == reordered && last.query {
		if isLocal, err := c.orderIsLocal(&last.outcome, o, side.rules()); isLocal || err != nil {
			c.Counts.unordered = addNames(c.Counts.unordered, c.goName(last.export))
			return true, err
		}
	}

	// Twins tell whether the reply is stable without a snapshot. After an unstable update the states may differ, so
	// only an unstable query lets the comparison go on.
	s, err := c.stabilityIn(r, &side.trial)
	switch {
	case err != nil:
		return false, err
	case s == different && side.zone != 0: // the trials in the original's zone judge it
		goOn = last.query
	case s == reordered && reply.likeness == reordered:
		c.listsInMapOrder[last.export] = true
		goOn = true
	case s == different:
		c.Counts.addUnstable(c.goName(last.export))
		goOn = last.query
	case c.accepts(c.replyFinding(accept.Restore, last)):
		goOn = true
	default:
		goOn = !c.reportSnapshotViolation(&difference{key: c.snapshotKey("reply"), run: r, at: len(r.calls) - 1,
			trial: side.trial, reply: &o.result, omitted: reply.omitted, fields: side.fields, restored: &side.outcome,
			listsInMapOrder: s == reordered, suspects: side.latent, earlierPaths: side.paths})
	}
	return goOn, c.original.Restore(o.state)
}

// orderIsLocal reports whether local fields explain that a query lists in another order in two states. They do if only
// local fields differ, or if only local fields have a list whose elements have changed places.
func (c *Checker) orderIsLocal(a, b *outcome, rules gostate.TwinOptions) (bool, error) {
	if len(c.Local) == 0 {
		return false, nil
	}
	replicated, err := c.diff(a, b, rules)
	if err != nil {
		return false, err
	}
	rules.WithLocal = true
	all, err := c.diff(a, b, rules)

	if !replicated.Differ() {
		return all.Differ() || len(all.Guesses) > len(replicated.Guesses), err // or a local heap's layout
	}
	isReplaced := func(f gostate.ChangedField) bool { return f.Replaced }
	return slices.ContainsFunc(all.Fields, isReplaced) && !slices.ContainsFunc(replicated.Fields, isReplaced), err
}

// stability runs r on twins with other orders of maps, selects and goroutines, and returns the greatest difference in
// the reply or the state of its last call. Restore fills maps in another order, so a call that is unstable by itself
// says nothing about Restore. save is the index of Snapshot in r, or -1. The bytes of the snapshot may differ.
func (c *Checker) stability(r *run, save int) (likeness, error) {
	return c.stabilityUnder(r, save, hooks.MapOrder, hooks.Select, hooks.Goroutines)
}

// stabilityUnder is like stability, for twins that vary the given sources.
func (c *Checker) stabilityUnder(r *run, save int, sources ...hooks.Source) (s likeness, err error) {
	var read reads
	for i := range r.calls {
		if i != save {
			read.add(r.calls[i].reads)
		}
	}

	n := len(r.calls)
	last := &r.calls[n-1]
	for _, source := range sources {
		for _, v := range variationsOf(source, &reads{}, &read) {
			err := c.withTwin(r, v, func(t *twin) error {
				for range n - t.first {
					if _, err := t.next(); err != nil {
						return err
					}
				}

				o := &t.outcomes[len(t.outcomes)-1]
				sides := statePair{check: v.check(), a: &last.outcome, b: o, other: t.machine}
				found, err := c.compareAndProbeWith(c.diff, sides, c.withAcceptedFields(v.rules(), v.check()))
				if found.Differ() {
					s = different
				}
				if s == different || n-1 == save || err != nil {
					return err
				}

				reply, err := c.diffReplies(last, o, v.rules(), &Counts{})
				s = max(s, reply.likeness)
				return err
			})
			if err != nil || s == different {
				return s, err
			}
		}
	}
	return s, nil
}

// checkProperties reports each property that fails in o, the current state of a restored side, but holds on the
// original after the i-th call of r. It leaves the machine in the state of o.
func (c *Checker) checkProperties(r *run, i int, side *restoredSide, o *outcome) error {
	m := c.original
	for _, name := range slices.Concat(c.app.Properties.Invariants, c.app.Properties.AtRest) {
		verdict, reason, err := c.evalProperty(name, side.zone)
		if verdict != appproperty.Fails || err != nil {
			if err != nil {
				return err
			}
			continue
		}

		// The search itself reports a property that is false on both sides.
		if err := m.Restore(r.calls[i].state); err != nil {
			return err
		}
		verdict, _, err = c.evalProperty(name, side.zone)
		s := different
		if verdict == appproperty.Holds && err == nil {
			s, err = c.stabilityIn(r.prefix(i+1), &side.trial)
		}

		// Restore is to blame only if the property holds on the original, and the calls do not depend on an order.
		if s != different {
			reason = c.target.Terms().Render(wording.Reason(reason))
			c.report(&difference{key: c.snapshotKey(name), run: r.prefix(i + 1), at: i, trial: side.trial,
				fields: side.fields, suspects: side.latent, earlierPaths: side.paths, property: name,
				failure: c.goName(name) + " " + reason})
		}
		if err := cmp.Or(err, m.Restore(o.state)); err != nil {
			return err
		}
	}
	return nil
}

// evalProperty evaluates a property in the current state of the original's machine. zone is as trial.zone.
func (c *Checker) evalProperty(property string, zone hooks.Mode) (_ appproperty.Verdict, reason string, _ error) {
	q := call{export: property, arg: []byte(appproperty.Arg), query: true}
	settings := afterSnapshot
	settings.Serial = propertySerial
	settings.Mode |= zone

	o, err := c.original.send(&q, settings)
	if err == errTooSlow {
		return appproperty.Unknown, "", nil
	}
	c.noteZone(&o)
	verdict, reason := appproperty.Judge(o.result)
	return verdict, reason, err
}
