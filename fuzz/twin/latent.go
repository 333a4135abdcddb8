package twin

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
)

// Every field of a raft.FSM is compared, but most machines have caches and statistics. So a difference that no reply
// has shown and no snapshot carries is latent: it ends no check, so that its consequence can still show, and it is
// reported as a field difference (fielddiff.go).
//
// A directive with shapes removes only that report. The checks do the same work with the directive as without it. So it
// hides no consequence, and a search takes the same course after the user has added it.

// statePair is two states that a check expects to be equal.
type statePair struct {
	// check is the check that compares the states. Each check has its own ration of probes.
	check accept.Check
	// a is a state of the original's machine.
	a *outcome
	// b is a state of the machine other.
	b *outcome
	// other may be the original's machine too.
	other *machine
}

func anyField(string) bool { return true }

// compareAndProbe is like compare. For a raft.FSM, it returns each difference as latent unless a probe shows that
// snapshots carry it. If rules.IsLatent is set, only the fields that it selects can be latent.
func (c *Checker) compareAndProbe(p statePair, rules gostate.TwinOptions) (gostate.TwinChanges, error) {
	return c.compareAndProbeWith(c.compare, p, rules)
}

// compareAndProbeWith is compareAndProbe with a choice of c.compare or c.diff for the first comparison.
func (c *Checker) compareAndProbeWith(
	compare func(a, b *outcome, rules gostate.TwinOptions) (gostate.TwinChanges, error),
	p statePair, rules gostate.TwinOptions) (gostate.TwinChanges, error) {
	// At first, every difference counts as latent.
	if c.isFSM && !c.isQuick && rules.IsLatent == nil {
		rules.IsLatent = anyField
	}
	found, err := compare(p.a, p.b, rules)
	if err != nil || !c.shouldProbeLatent(p.check, found.Latent) {
		return found, err
	}

	// Save and restore both states. A field that still differs then is carried by snapshots.
	var carried gostate.TwinChanges
	isCarried := func(field string) bool {
		overlaps := func(l gostate.Latent) bool { return isWithin(field, l.Field) || isWithin(l.Field, field) }
		return slices.ContainsFunc(carried.Latent, overlaps)
	}
	var carriedNames []string
	err = c.probe(p.a, p.b, p.other, func(a, b *outcome) (err error) {
		carried, err = c.diff(a, b, gostate.TwinOptions{IsLatent: anyField})
		carriedNames = slices.DeleteFunc(latentNames(found.Latent),
			func(field string) bool { return !isCarried(field) })
		isEqual := len(carried.Latent) == 0 && !carried.Differ()
		isViolation := len(carriedNames) > 0 || found.Differ()
		if isEqual || isViolation || err != nil {
			return err
		}

		// The restorations differ, but only in other fields. A snapshot may write a buffer out as a part of another
		// field, so those fields are judged instead.
		moved, err := c.diffRestorations(p, a, b, rules)
		if moved.Differ() {
			found.Changes, found.Fields = moved.Changes, moved.Fields
			for i := range found.List {
				found.List[i].Path += " (restored from a later snapshot)"
			}
		}
		return err
	})
	if len(carriedNames) == 0 || err != nil {
		return found, err
	}

	// Compare once more, so that the carried fields become ordinary differences.
	c.carriedFields = addNames(c.carriedFields, carriedNames...)
	mayBeLatent := rules.IsLatent
	rules.IsLatent = func(field string) bool { return mayBeLatent(field) && !isCarried(field) }
	return c.diff(p.a, p.b, rules)
}

// shouldProbeLatent reports whether one of the latent differences is due for a probe. A replay always probes, and so
// does a search for a field that a snapshot has carried before. Other differences are rationed by isProbeDue.
func (c *Checker) shouldProbeLatent(check accept.Check, latent []gostate.Latent) (due bool) {
	isReplay := !c.searching && c.RecordedLogs == 0
	for _, l := range latent {
		always := isReplay || slices.Contains(c.carriedFields, l.Field)
		due = always || c.isProbeDue(fmt.Sprint(check, l.Shape, l.Field)) || due
	}
	return due && !c.reproducesFieldDiff
}

// isWithin reports whether field is outer, or a part of it. For example, "users[].name" is within "users". Both are as
// gostate.Change.Field.
func isWithin(field, outer string) bool {
	rest, ok := strings.CutPrefix(field, outer)
	return ok && (outer == "" || rest == "" || rest[0] == '.' || rest[0] == '[')
}

// withoutKeys returns a field as a finding names it: "users.name" for "users[].name".
func withoutKeys(field string) string { return fieldFinding("", field).Subject }

func latentNames(latent []gostate.Latent) (names []string) {
	for _, l := range latent {
		names = append(names, l.Field)
	}
	return names
}

// latentChanges returns the values of the first latent differences, as many as a story shows.
func latentChanges(latent []gostate.Latent) (changes []gostate.Change) {
	for _, l := range latent[:min(len(latent), shownChanges)] {
		changes = append(changes, l.Change)
	}
	return changes
}

// latentDifferences returns a copy of d for each latent difference. Each copy has a key of its own, so that shrinking
// preserves the field and its shape.
func (c *Checker) latentDifferences(problem sequence.Problem, d difference,
	latent []gostate.Latent) (list []*difference) {
	for _, l := range latent {
		c.latentPaths[l.Subject] = addNames(c.latentPaths[l.Subject], withoutKeys(l.Field))

		// Directives match by shape, so the shape must not be accidental. After an earlier difference, any wide shape
		// may occur. Between twins neither side is the reference, so a value is only changed or reordered. Between a
		// lagging and a new instance, a value is kept.
		switch {
		case d.followsEarlierDiff && l.Shape == l.GeneralShape:
			l.Shape, l.GeneralShape = accept.Changed, accept.Wide
		case d.followsEarlierDiff:
			l.GeneralShape = accept.Wide
		case problem == sequence.ProblemNondeterminism && l.Shape != accept.Order:
			l.Shape, l.GeneralShape = accept.Changed, accept.Changed
		case d.keptByLagging && l.Shape == l.GeneralShape:
			l.Shape, l.GeneralShape = accept.Kept, accept.Kept
		case d.keptByLagging:
			l.GeneralShape = accept.Kept
		}

		d := d
		d.latent = &l
		d.lost = []string{topField(l.Field)}
		d.fields = []gostate.Change{l.Change}

		// After later calls, the story shows the value at the last call and not at Restore.
		if d.restored != nil {
			d.fields, d.laterChanges = nil, d.fields
		}

		d.key.Problem = problem // latentFindings depends on it
		d.key = runner.NewKey(problem, c.Name, fmt.Sprint("latent ", d.latentFindings()))
		list = append(list, &d)
	}
	return list
}

// isLater reports whether calls ran between the Restore and the comparison that has found d.
func (d *difference) isLater() bool { return d.laterChanges != nil || d.trial.overlap > 0 }

// latentFindings returns all findings that name d, which is a latent difference. A directive that covers any of them
// accepts d.
func (d *difference) latentFindings() []accept.Finding {
	l := d.latent
	in := func(check accept.Check, shapes accept.Shapes) accept.Finding {
		return accept.Finding{Check: check, Subject: l.Subject, Shapes: shapes}
	}

	// A field that differs without a known source, or by a late write, differs in every check. So the directives for
	// those two accept it here too.
	names := []accept.Finding{in(d.check(), l.Shape|l.GeneralShape), fieldFinding(d.check(), l.Field),
		in(accept.Repetition, accept.Changed), in(accept.LateWrite, accept.Changed)}

	// After later calls, the directive of any check that could explain the difference accepts it too.
	for _, check := range d.trial.laterChecks() {
		if d.isLater() && check != d.check() {
			names = append(names, in(check, l.Shape|accept.Changed|l.GeneralShape), fieldFinding(check, l.Field))
		}
	}
	return names
}
