package twin

import (
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/internal/gostate"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// A field that differs after Restore is only a warning, since a snapshot may leave out a cache. That is safe only if a
// real loss would show in a reply or a property. This file collects the evidence for that, over a whole search.

// retention is what a search has seen of the state that snapshots keep.
type retention struct {
	// lost has the fields and package variables that differed after a Restore.
	lost []string
	// changed is set if updates have changed a field that is compared, and changedLocal if only a local one.
	changed, changedLocal bool
	// kept is set if a Restore into a new instance has brought back such a change.
	kept bool
	// observable is set if a reply after a Restore has depended on the calls before the snapshot.
	observable bool
}

func (r *retention) add(other *retention) {
	r.lost = addNames(r.lost, other.lost...)
	r.changed = r.changed || other.changed
	r.changedLocal = r.changedLocal || other.changedLocal
	r.kept = r.kept || other.kept
	r.observable = r.observable || other.observable
}

// fieldNames returns the names of the fields and the package variables that differ.
func fieldNames(found *gostate.TwinChanges, variables []gostate.Change) (names []string) {
	for _, f := range found.Fields {
		names = append(names, f.Name)
	}
	for _, v := range variables {
		names = append(names, v.Field)
	}
	return names
}

// changedSinceNew returns the names of the fields and package variables in which o differs from a new instance.
func (c *Checker) changedSinceNew(o *outcome, rules gostate.TwinOptions) ([]string, error) {
	found, err := c.diff(&c.original.initial, o, rules)
	if err != nil {
		return nil, err
	}
	variables, err := c.compareVariables(&c.original.initial, o)
	return fieldNames(&found, variables), err
}

// noteRetention records which fields side has lost of the state saver, and whether it has got back any.
func (c *Checker) noteRetention(saver *outcome, side *restored) error {
	r := &c.Counts.retention
	for _, name := range side.lost {
		r.lost = addNames(r.lost, topField(name))
	}
	if r.kept || side.lag > 0 { // a lagging instance has state of its own
		return nil
	}

	changed, err := c.changedSinceNew(saver, gostate.TwinOptions{})
	if err != nil {
		return err
	}
	if len(changed) == 0 {
		local, err := c.diffAll(&c.original.initial, saver)
		r.changedLocal = r.changedLocal || len(local.List) > 0
		return err
	}
	r.changed = true

	gained, err := c.changedSinceNew(&side.outcome, side.rules())
	r.kept = !side.differs() || slices.ContainsFunc(changed, func(name string) bool {
		return slices.Contains(gained, name) && !slices.Contains(side.lost, name)
	})
	return err
}

// runControl applies the calls on which side has agreed to a new instance without the snapshot. If a reply differs
// there, then replies can show a loss, and side has the state in some form.
func (c *Checker) runControl(side *restored, agreed []call) error {
	r := &c.Counts.retention
	seeksKept, seeksObservable := !r.kept && side.lag == 0, !r.observable && !c.hasProperty()
	if !seeksKept && !seeksObservable || side.save == 0 {
		return nil
	}

	m := c.original
	defer m.mark()()
	if err := m.Restore(m.initial.state); err != nil {
		return err
	}

	for i := range agreed {
		original := &agreed[i]
		m.waitUntil(original.time)
		o, err := m.send(original, original.settings)
		if err != nil {
			return err
		}

		reply, err := c.diffReplies(original, &o, side.rules(), &Counts{})
		if err != nil {
			return err
		}
		if reply.likeness == different {
			r.observable = true
			r.kept = r.kept || side.lag == 0
			return nil
		}
	}
	return nil
}

func (p *Program) hasProperty() bool {
	return len(p.app.Properties.Invariants)+len(p.app.Properties.AtRest) > 0
}

// saveAdvice names the fix first: a field that is wrongly marked as local is lost in silence.
const saveAdvice = "Save each such field in Snapshot, and set it in Restore. Only if replicas may differ in it, as in " +
	"a cache, write //lockstep:local above it"

// whyNotRetained returns the reason why the restores of a search do not count as a pass, or "" if they do.
func (v programVerdict) whyNotRetained() string {
	switch r := &v.retention; {
	case r.changed && !r.kept:
		return fmt.Sprintf("%s.Restore brought back nothing that updates changed: it lost %s. %s", v.Name,
			listed(r.lost), saveAdvice)
	case len(r.lost) > 0 && !r.observable && !v.hasProperty():
		return fmt.Sprintf("%s.Restore lost %s, and no property, query or reply could show that. %s", v.Name,
			listed(r.lost), saveAdvice)
	case !r.kept && !r.changedLocal:
		return fmt.Sprintf("--fail-on snapshots judged nothing: no update changed a field of %s", v.Name)
	}
	return ""
}

// retentionGaps returns the reservations of a pass.
func (v programVerdict) retentionGaps() (clauses []string) {
	r := &v.retention
	if len(r.lost) > 0 {
		clauses = append(clauses, fmt.Sprintf("%s.Restore left %s different (%s), which no reply showed", v.Name,
			display.Count(uint64(len(r.lost)), "field"), listed(r.lost)))
	}
	if r.changedLocal && !r.changed && !r.kept {
		clauses = append(clauses, "the updates"+v.of+" changed only local fields or layout")
	}
	return clauses
}
