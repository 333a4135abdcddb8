package twin

import (
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// In an ordinary package, a field that differs after Restore is only a warning, since a snapshot may leave out a cache.
// That is safe only if a real loss would show in a reply or a property. This file collects the evidence for that, over
// a whole search.

// retention is a search's evidence that snapshots keep the state.
type retention struct {
	// lost has the fields and package variables that differed after a Restore.
	lost []string
	// changed is set if updates have changed a field that is compared.
	changed bool
	// kept is set if a Restore into a new instance has brought back something that updates had changed.
	kept bool
	// observable is set if a reply after a Restore has depended on the calls before the snapshot, or could have.
	observable bool
}

func (r *retention) add(other *retention) {
	r.lost = addNames(r.lost, other.lost...)
	r.changed = r.changed || other.changed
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
	variables, err := c.compareVariables(&c.original.initial, o, rules)
	return fieldNames(&found, variables), err
}

// noteRetention records which fields side has lost of saver, the original's state before Snapshot, and whether Restore
// has brought back any change.
func (c *Checker) noteRetention(saver *outcome, side *restoredSide) error {
	r := &c.Counts.retention
	for _, name := range side.lost {
		r.lost = addNames(r.lost, topField(name))
	}
	if r.kept || side.lag > 0 { // a lagging instance has state of its own
		return nil
	}

	changed, err := c.changedSinceNew(saver, gostate.TwinOptions{})
	if len(changed) == 0 || err != nil {
		return err
	}
	r.changed = true

	// Snapshot may move data to another field, or reset one. So equal sides count only if they are not both like new.
	gained, err := c.changedSinceNew(&side.outcome, side.rules())
	r.kept = slices.ContainsFunc(gained, func(name string) bool {
		return !side.differs() || slices.Contains(changed, name) && !slices.Contains(side.lost, name)
	})
	return err
}

// runControl is a control experiment: it applies the calls on which side has agreed with the original to a new instance
// that has no snapshot. If a reply differs there, then replies can show a loss, and side has the state in some form.
func (c *Checker) runControl(side *restoredSide, agreed []call) error {
	// The experiment runs only while evidence that it could give is missing.
	r := &c.Counts.retention
	r.observable = r.observable || slices.ContainsFunc(agreed, c.isLookup)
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

		reply, err := c.diffReplies(original, &o, side.replyRules(), &Counts{})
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

// isLookup reports whether k is a query with arguments. Such a query is assumed to be able to show a loss, since a
// short search may never hit a stored key.
func (p *Program) isLookup(k call) bool { return k.query && len(p.app.Last.ByName[k.export].Types) > 0 }

func (p *Program) hasProperty() bool {
	return len(p.app.Properties.Invariants)+len(p.app.Properties.AtRest) > 0
}

const saveFix = "Save each such field in Snapshot, and set it in Restore."

// saveAdvice names the fix first: a field that is wrongly marked as local is lost in silence.
const saveAdvice = saveFix + " Only if replicas may differ in it, as in a cache, write //lockstep:local above it"

// whyNotRetained returns the reason why the restores of a search do not count as a pass, or "" if they do.
func (v programVerdict) whyNotRetained() string {
	switch r := &v.retention; {
	case v.isFSM && len(r.lost) > 0: // a lost field is a violation
		return fmt.Sprintf(
			"%s.Restore does not bring back the package variable %s. Save it in Snapshot or, if replicas "+
				"may differ in it, write %s", v.Name, joinNames(r.lost), localVariable)
	case r.changed && !r.kept && len(r.lost) > 0:
		return fmt.Sprintf("%s.Restore brought back nothing that updates changed: it lost %s. %s", v.Name,
			joinNames(r.lost), saveAdvice)
	case len(r.lost) > 0 && !r.observable && !v.hasProperty():
		return fmt.Sprintf("%s.Restore lost %s, and no property, query or reply could show that. %s", v.Name,
			joinNames(r.lost), saveAdvice)
	case !r.kept:
		return fmt.Sprintf("--fail-on snapshots judged nothing: no update changed a replicated field of %s", v.Name)
	}
	return ""
}

// retentionGaps returns the caveats of a pass about fields that Restore has lost.
func (v programVerdict) retentionGaps() (clauses []string) {
	r := &v.retention
	if len(r.lost) > 0 {
		clauses = append(clauses, fmt.Sprintf("%s.Restore left %s different (%s), which no reply showed", v.Name,
			display.Count(uint64(len(r.lost)), "field"), joinNames(r.lost)))
	}
	return clauses
}
