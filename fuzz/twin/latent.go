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

// Most machines have caches and statistics, and every field of a raft.FSM is judged. A difference that no snapshot
// carries is latent. It ends no check, so that its consequence can still show, and becomes a row (fielddiff.go).
// A directive with shapes only removes that row. The checks do the same work with it as without, so it hides no
// consequence, and a search takes the same course after the paste.

// statePair is two states that a check expects to be equal. a is one of the original, and b one of other.
type statePair struct {
	check accept.Check
	a, b  *outcome
	other *machine
}

func anyField(string) bool { return true }

// compareAndProbe is like compare, but sets the latent differences of a raft.FSM apart. rules.IsLatent may restrict those.
func (c *Checker) compareAndProbe(p statePair, rules gostate.TwinOptions) (gostate.TwinChanges, error) {
	return c.compareAndProbeWith(c.compare, p, rules)
}

// compareAndProbeWith is sift with c.compare or c.diff.
func (c *Checker) compareAndProbeWith(compare func(a, b *outcome, rules gostate.TwinOptions) (gostate.TwinChanges, error), p statePair,
	rules gostate.TwinOptions) (gostate.TwinChanges, error) {
	if c.isFSM && !c.glancing && rules.IsLatent == nil {
		rules.IsLatent = anyField
	}
	found, err := compare(p.a, p.b, rules)
	if err != nil || !c.shouldProbeLatent(p.check, found.Latent) {
		return found, err
	}

	var carried gostate.TwinChanges
	isCarried := func(field string) bool {
		overlaps := func(l gostate.Latent) bool { return isWithin(field, l.Field) || isWithin(l.Field, field) }
		return slices.ContainsFunc(carried.Latent, overlaps)
	}
	var shown []string
	err = c.probe(p.a, p.b, p.other, func(a, b *outcome) (err error) {
		carried, err = c.diff(a, b, gostate.TwinOptions{IsLatent: anyField})
		shown = slices.DeleteFunc(latentNames(found.Latent), func(field string) bool { return !isCarried(field) })
		isEqual := len(carried.Latent) == 0 && !carried.Differ()
		isViolation := len(shown) > 0 || found.Differ()
		if isEqual || isViolation || err != nil {
			return err
		}

		// A snapshot may write a buffer out as a part of another field.
		moved, err := c.diffRestorations(p, a, b, rules)
		if moved.Differ() {
			found.Changes, found.Fields = moved.Changes, moved.Fields
			for i := range found.List {
				found.List[i].Path += " (restored from a later snapshot)"
			}
		}
		return err
	})
	if len(shown) == 0 || err != nil {
		return found, err
	}

	c.carriedFields = addNames(c.carriedFields, shown...)
	mayBeLatent := rules.IsLatent
	rules.IsLatent = func(field string) bool { return mayBeLatent(field) && !isCarried(field) }
	return c.diff(p.a, p.b, rules)
}

// shouldProbeLatent reports whether latent differences get a probe. In a replay they all do, as do those that one has shown before.
func (c *Checker) shouldProbeLatent(check accept.Check, latent []gostate.Latent) (due bool) {
	isReplay := !c.searching && c.RecordedLogs == 0
	for _, l := range latent {
		always := isReplay || slices.Contains(c.carriedFields, l.Field)
		due = always || c.isProbeDue(fmt.Sprint(check, l.Shape, l.Field)) || due
	}
	return due && !c.reproducesFieldDiff
}

// isWithin reports whether a field is outer, or a part of it. Both are as gostate.Change.Field.
func isWithin(field, outer string) bool {
	rest, ok := strings.CutPrefix(field, outer)
	return ok && (outer == "" || rest == "" || rest[0] == '.' || rest[0] == '[')
}

func withoutKeys(field string) string { return fieldFinding("", field).Subject }

func latentNames(latent []gostate.Latent) (names []string) {
	for _, l := range latent {
		names = append(names, l.Field)
	}
	return names
}

func latentChanges(latent []gostate.Latent) (changes []gostate.Change) {
	for _, l := range latent[:min(len(latent), shownChanges)] {
		changes = append(changes, l.Change)
	}
	return changes
}

// latentDifferences returns d once for each latent difference, with a key of its own, so that shrinking keeps that value.
func (c *Checker) latentDifferences(problem sequence.Problem, d difference, latent []gostate.Latent) (list []*difference) {
	for _, l := range latent {
		c.latentPaths[l.Subject] = addNames(c.latentPaths[l.Subject], withoutKeys(l.Field))
		switch {
		case d.followsEarlierDiff && l.Shape == l.Wider:
			l.Shape, l.Wider = accept.Changed, accept.Wide
		case d.followsEarlierDiff:
			l.Wider = accept.Wide
		case problem == sequence.ProblemNondeterminism && l.Shape != accept.Order:
			l.Shape, l.Wider = accept.Changed, accept.Changed
		case d.keptByLagging && l.Shape == l.Wider:
			l.Shape, l.Wider = accept.Kept, accept.Kept
		case d.keptByLagging:
			l.Wider = accept.Kept
		}

		d := d
		d.latent = &l
		d.lost = []string{topField(l.Field)}
		d.fields = []gostate.Change{l.Change}
		if d.restored != nil {
			d.fields, d.laterChanges = nil, d.fields
		}

		d.key.Problem = problem // the names depend on it
		d.key = runner.NewKey(problem, c.Name, fmt.Sprint("lone ", d.latentFindings()))
		list = append(list, &d)
	}
	return list
}

// isLater reports whether calls lie between a Restore and the latent difference of d.
func (d *difference) isLater() bool { return d.laterChanges != nil || d.trial.overlap > 0 }

// latentFindings returns all names of the latent difference of d. A directive that covers any of them accepts it.
func (d *difference) latentFindings() []accept.Finding {
	l := d.latent
	in := func(check accept.Check, shapes accept.Shapes) accept.Finding {
		return accept.Finding{Check: check, Subject: l.Subject, Shapes: shapes}
	}

	// A field that differs without any cause does so in all checks.
	names := []accept.Finding{in(d.check(), l.Shape|l.Wider), fieldFinding(d.check(), l.Field),
		in(accept.Repetition, accept.Changed), in(accept.LateWrite, accept.Changed)}
	for _, check := range d.trial.laterChecks() {
		if d.isLater() && check != d.check() {
			names = append(names, in(check, l.Shape|accept.Changed|l.Wider), fieldFinding(check, l.Field))
		}
	}
	return names
}
