package fsmcheck

import (
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// report is a violation or a warning about a difference between two runs. One defect often shows in other places in
// other logs. The report collects those, so that the user gets one story for each cause. An area is a path in the state
// without its keys.
type report struct {
	*Violation
	check    *check.Check
	severity policy.Severity
	// areas has the areas that differ, in all logs so far.
	areas []string
	// suspects has the declarations of the fields that differed in memory before the first finding, and may have caused
	// it.
	suspects []string
	// suspectArea is the area of the last of those fields.
	suspectArea string
	// shape is the shape of the first difference, such as "lost".
	shape accept.Shapes
	// shown is the number of areas that the report's own story shows. They come first in areas.
	shown int
}

func newReport(f *finding, v *Violation) *report {
	r := &report{Violation: v, check: f.check, severity: f.severity, areas: f.areas(),
		shape: fieldOf(f.differences[0]).shape}
	r.shown = len(r.areas)
	for _, g := range f.likelyCauses() {
		r.suspects = ordered.Add(r.suspects, g.field.name)
		r.suspectArea = g.area
	}
	return r
}

// sharesCause reports whether f is likely another sign of the same defect. A wrong guess only costs f its own story,
// since the report names the areas of both.
func (r *report) sharesCause(f *finding) bool {
	switch c := f.check; {
	case f.failure != nil || f.severity != r.severity || c.Site != r.check.Site:
		return false
	case c.Name != r.check.Name:
		return c.Overwrites && r.check.Overwrites && slices.Contains(c.ExplainedBy, r.check.Name)
	case c.Retries > 0: // no variation controls this check's causes, so only the area can tell them apart
		return c.Headline == r.check.Headline && overlaps(r.areas, f.area)
	case c != check.Restore:
		return c.Headline == r.check.Headline
	}

	// Snapshots may leave out each field for a reason of its own. So two findings of check.Restore must have a suspect
	// in common, or else the same shape.
	if causes := f.likelyCauses(); len(causes)+len(r.suspects) > 0 {
		return slices.ContainsFunc(causes, func(g *finding) bool { return slices.Contains(r.suspects, g.field.name) })
	}
	return fieldOf(f.differences[0]).shape == r.shape
}

// extend adds a finding with the same cause, which v describes.
func (r *report) extend(f *finding, v *Violation) {
	r.areas = ordered.Add(r.areas, f.areas()...)
	r.Findings = accept.Union(r.Findings, v.Findings...)
}

// finish adds to the headline the areas that other logs have shown. The search has ended.
func (r *report) finish() {
	if further := r.areas[r.shown:]; len(further) > 0 {
		r.Headline += ", and with other logs in " + listOf(further)
		if len(further) > shownNames {
			r.Advice = append(r.Advice, "Other logs also differ in "+strings.Join(further[shownNames:], ", ")+".")
		}
	}
}

// absorbs reports whether an entry of the table of fields is part of this violation, and so needs no row. In that case,
// the report's directives accept the entry too: absorbs adds a directive where one is missing.
func (r *report) absorbs(e *tableEntry) bool {
	if r.severity != policy.Violation {
		return false
	}

	// The report's directives may already cover all areas of the entry.
	checks := append(policy.Causes(e.acceptName.Check), e.acceptName.Check)
	isElsewhere := func(area string) bool {
		return !slices.ContainsFunc(r.Findings, func(own accept.Finding) bool {
			return slices.Contains(checks, own.Check) && own.Covers(accept.In(own.Check, subjectOf(area)))
		})
	}
	if !slices.ContainsFunc(e.areas, isElsewhere) {
		return true
	}

	// Otherwise the entry's field must be the violation's only suspect. An overlapping area is enough for that, since
	// one log may lose an element, and another only change one of its fields.
	isSuspect := slices.Contains(r.suspects, e.acceptName.Subject) ||
		(e.check.Name == r.check.Name && overlaps(e.areas, r.suspectArea))
	isOnlyCause := len(r.suspects) == 1 && isSuspect && slices.Contains(checks, r.check.Accept)
	if isOnlyCause {
		r.Findings = accept.Union(r.Findings, e.acceptName)
	}
	return isOnlyCause
}
