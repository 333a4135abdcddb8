package twin

import (
	"cmp"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/appproperty"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/sequence"
	hooks "github.com/lockstep-raft/lockstep/internal/gopackage/guest/twin"
	"github.com/lockstep-raft/lockstep/internal/gopackage/metadata"
	"github.com/lockstep-raft/lockstep/internal/gostate"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// trial is one way to save and restore in a sequence.
type trial struct {
	// save is the number of calls before Snapshot, and lag that of the calls before Restore, on the other side.
	save, lag int
	// saveOrder and restoreOrder are the entries at which small maps begin.
	saveOrder, restoreOrder uint8
	shortReads              bool
}

// restored is the other side, directly after Restore.
type restored struct {
	trial
	outcome
	// fields are its differences from the side that has saved. differs is set if they are more than layout.
	fields  []gostate.Change
	differs bool
}

// rules returns those for a comparison with the side that has saved.
func (r *restored) rules() gostate.TwinOptions {
	return gostate.TwinOptions{Restored: true, Rehashed: r.reads[hooks.HashSeed] > 0}
}

// snapshotFuel is what Snapshot and Restore are expected to need. call.maxFuel allows several times that.
const snapshotFuel = 500_000_000

// save returns the first t.save calls of r, and then a call of Snapshot. It returns nil if that has failed.
func (c *Checker) save(r *run, t trial) (*run, error) {
	m, saved := c.original, r.prefix(t.save)
	if err := m.Restore(r.before(t.save).state); err != nil {
		return nil, err
	}

	snapshot := call{export: metadata.SnapshotExport, time: m.Explorer.Time(), trace: r.traceUntil(t.save),
		settings: hooks.Settings{Serial: snapshotSerial, Source: hooks.MapOrder, Variant: t.saveOrder}}
	snapshot.result.Fuel = snapshotFuel
	o, err := m.send(&snapshot, snapshot.settings)
	if err == errTooSlow || isTooLarge(&o.result) {
		c.Counts.tooSlow++
		return nil, nil
	}
	if err != nil {
		return nil, err
	}

	snapshot.outcome = o
	saved.calls = append(saved.calls, snapshot)
	if o.result.Status != fsm.StatusReplied {
		c.report(&difference{key: c.snapshotKey("Snapshot"), run: saved, at: t.save, trial: t, failure: "Snapshot",
			reply: &o.result})
		return nil, nil
	}
	return saved, nil
}

// isTooLarge reports whether a call has met one of Lockstep's own limits on messages, which another Raft does not have.
func isTooLarge(r *fsm.Result) bool {
	longReply := r.Status == fsm.StatusTrapped && strings.Contains(r.Text, "msg_reply_data_append")
	return longReply || r.Status == fsm.StatusRefused
}

// restore gives the snapshot at the end of saved to the state after t.lag calls. It returns nil if that has failed.
func (c *Checker) restore(saved *run, t trial) (*restored, error) {
	m, snapshot := c.original, &saved.calls[t.save]
	if err := m.Restore(saved.before(t.lag).state); err != nil {
		return nil, err
	}
	m.waitUntil(snapshot.time)

	restore := call{export: metadata.RestoreExport, arg: snapshot.result.Reply}
	restore.result.Fuel = snapshotFuel
	settings := hooks.Settings{Serial: restoreSerial, Source: hooks.MapOrder, Variant: t.restoreOrder}
	if t.shortReads {
		settings.Mode = hooks.ShortReads
	}
	o, err := m.send(&restore, settings)
	if err == errTooSlow || isTooLarge(&o.result) {
		c.Counts.tooSlow++
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if o.result.Status != fsm.StatusReplied {
		c.report(&difference{key: c.snapshotKey("Restore"), run: saved, at: t.save, trial: t, failure: "Restore",
			reply: &o.result})
		return nil, nil
	}

	side := &restored{trial: t, outcome: o}
	if err := c.compareRestored(side, &snapshot.outcome); err != nil {
		return nil, err
	}
	if side.differs {
		c.report(&difference{key: c.snapshotKey("field " + topField(side.fields[0].Field)), run: saved, at: t.save,
			trial: t, fields: side.fields, warning: fieldWarning})
	}
	c.Counts.addRestore(saved.prefix(t.save), t)
	return side, c.checkProperties(saved, t.save, side, &side.outcome)
}

// compareRestored finds the fields and package variables in which side differs from the one that has saved.
func (c *Checker) compareRestored(side *restored, saver *outcome) error {
	found, err := c.compare(saver, &side.outcome, side.rules())
	if err != nil {
		return err
	}
	variables, err := c.compareVariables(saver, &side.outcome)
	if found.LayoutOnly && len(variables) > 0 {
		found.List = nil
	}
	side.fields = append(found.List, variables...)
	side.differs = len(variables) > 0 || found.Differ()
	return err
}

// topField returns the first step of a path, or the whole name of a package variable.
func topField(path string) string {
	path, _, _ = strings.Cut(path, "[")
	return path
}

// goOn applies steps to the side that has saved, and then the same calls to each restored side.
func (c *Checker) goOn(saved *run, sides []*restored, steps func(func(sequence.Step) bool)) error {
	defer c.original.mark()()
	r := saved.prefix(len(saved.calls))
	if err := c.extend(r, afterSnapshot, steps); err != nil {
		return err
	}

	for _, side := range sides {
		if c.violated() {
			break
		}
		if err := c.follow(r, side); err == errTooSlow {
			c.Counts.tooSlow++
		} else if err != nil {
			return err
		}
	}
	return nil
}

// follow applies the calls after the snapshot in r to a restored side, up to the first difference.
func (c *Checker) follow(r *run, side *restored) error {
	m := c.original
	defer m.mark()()
	if err := m.Restore(side.state); err != nil {
		return err
	}

	for i := side.save + 1; i < len(r.calls); i++ {
		original := &r.calls[i]
		m.waitUntil(original.time)
		o, err := m.send(original, original.settings)
		if err != nil {
			return err
		}
		c.Counts.callsAfterRestore++

		reply, err := c.compareReplies(original, &o, side.rules())
		if err != nil {
			return err
		}
		if reply.likeness != equal {
			if goOn, err := c.judgeReply(r.prefix(i+1), side, &o, reply); !goOn || err != nil {
				return err
			}
		}
		if !original.query {
			if err := c.checkProperties(r, i, side, &o); err != nil || c.violated() {
				return err
			}
		}
	}
	return nil
}

// judgeReply reports that the last call of r has another outcome on a restored side, unless it would on any replica.
// It returns whether later calls can still be compared, and then leaves the machine in the state of o.
func (c *Checker) judgeReply(r *run, side *restored, o *outcome, reply replyDiff) (goOn bool, err error) {
	last := &r.calls[len(r.calls)-1]
	if reply.likeness == reordered && (c.listing[last.export] || last.query && len(c.Local) > 0) {
		return true, nil
	}

	s, err := c.stability(r, side.save)
	switch {
	case err != nil:
		return false, err
	case s == reordered && reply.likeness == reordered:
		c.listing[last.export] = true
		goOn = true
	case s == different:
		c.Counts.addUnstable(c.goName(last.export))
		goOn = last.query
	default:
		c.report(&difference{key: c.snapshotKey("reply"), run: r, at: len(r.calls) - 1, trial: side.trial,
			reply: &o.result, omitted: reply.omitted, fields: side.fields, restored: &side.outcome,
			listing: s == reordered})
	}
	return goOn, c.original.Restore(o.state)
}

// stability runs r on twins in other orders, and returns how its last call fares. Restore fills maps in another order,
// so an unstable call says nothing about it. Snapshot has the index save, and its bytes may differ.
func (c *Checker) stability(r *run, save int) (s likeness, err error) {
	var read reads
	for i := range r.calls {
		if i != save {
			read.add(r.calls[i].reads)
		}
	}

	n := len(r.calls)
	last := &r.calls[n-1]
	for _, source := range []hooks.Source{hooks.MapOrder, hooks.Select, hooks.Goroutines} {
		for _, v := range variationsOf(source, &reads{}, &read) {
			err := c.withTwin(r, v, func(t *twin) error {
				for range n - t.first {
					if _, err := t.next(); err != nil {
						return err
					}
				}

				o := &t.outcomes[len(t.outcomes)-1]
				found, err := c.diff(&last.outcome, o, v.rules())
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

// checkProperties reports a property that is false in the current state o of a restored side, and holds after the i-th
// call of r. It leaves the machine in the state of o.
func (c *Checker) checkProperties(r *run, i int, side *restored, o *outcome) error {
	m := c.original
	for _, name := range slices.Concat(c.app.Properties.Invariants, c.app.Properties.AtRest) {
		verdict, reason, err := m.ask(name)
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
		verdict, _, err = m.ask(name)
		s := different
		if verdict == appproperty.Holds && err == nil {
			s, err = c.stability(r.prefix(i+1), side.save)
		}
		if s != different {
			reason = c.target.Terms().Render(wording.Reason(reason))
			c.report(&difference{key: c.snapshotKey(name), run: r.prefix(i + 1), at: i, trial: side.trial,
				fields: side.fields, property: name, failure: c.goName(name) + " " + reason})
		}
		if err := cmp.Or(err, m.Restore(o.state)); err != nil {
			return err
		}
	}
	return nil
}

// ask evaluates a property in the current state.
func (m *machine) ask(property string) (_ appproperty.Verdict, reason string, _ error) {
	q := call{export: property, arg: []byte(appproperty.Arg), query: true}
	settings := afterSnapshot
	settings.Serial = propertySerial

	o, err := m.send(&q, settings)
	if err == errTooSlow {
		return appproperty.Unknown, "", nil
	}
	verdict, reason := appproperty.Judge(o.result)
	return verdict, reason, err
}
