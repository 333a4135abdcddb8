package fsmcheck

import (
	"cmp"
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// fieldTable has the differences that only memory has shown. A cache and a lost index look alike there, so the owner decides.
type fieldTable []*tableEntry

// tableEntry is a field that has differed with one shape in one check. Those of a field make one row.
type tableEntry struct {
	acceptName accept.Finding
	check      *check.Check
	// acceptedBy is as in memoryField.
	acceptedBy accept.Shapes
	isScalar   bool
	// areas has all paths at which it was seen.
	areas   []string
	example *Violation
}

func newTableEntry(f *finding, example *Violation) *tableEntry {
	return &tableEntry{acceptName: f.acceptName(), check: f.check, acceptedBy: f.field.acceptedBy, isScalar: !f.field.isData,
		areas: []string{f.area}, example: example}
}

func (t fieldTable) has(field string) bool {
	return slices.ContainsFunc(t, func(e *tableEntry) bool { return e.acceptName.Subject == field })
}

// accountsFor reports whether the table's lines would accept f, and then notes its path.
func (t fieldTable) accountsFor(f *finding) bool {
	return f.isCoveredBy(func(name accept.Finding) bool {
		// The line for an aftereffect may yet give way to one with another shape.
		i := slices.IndexFunc(t, func(e *tableEntry) bool {
			return e.acceptName.Covers(name) && (!isAftereffect(e.acceptedBy) || isAftereffect(name.Shapes))
		})
		if i >= 0 && isFieldDiff(f) {
			t[i].areas = ordered.Add(t[i].areas, f.area)
		}
		return i >= 0
	})
}

// rows returns a violation for each field. It leaves out the entries that belong to one of the reports.
func (t fieldTable) rows(reports []*report) (rows []*Violation) {
	t = slices.DeleteFunc(slices.Clone(t), func(e *tableEntry) bool {
		return slices.ContainsFunc(reports, func(r *report) bool { return r.absorbs(e) })
	})

	var first fieldTable
	for _, e := range t {
		if !first.has(e.acceptName.Subject) {
			first = append(first, e)
		}
	}

	for _, e := range first {
		v, field := *e.example, *e.example.Field
		field.Suspected = slices.ContainsFunc(reports, func(r *report) bool {
			return r.severity == policy.Violation && slices.Contains(r.suspects, field.Name)
		})
		field.OtherPaths = t.areasOf(field.Name)[1:]
		v.Field = &field
		v.Headline = first.headlineOf(e)
		v.Findings, v.Line = t.directivesOf(field.Name)
		rows = append(rows, &v)
	}
	return rows
}

func (t fieldTable) areasOf(field string) (areas []string) {
	for _, e := range t {
		if e.acceptName.Subject == field {
			areas = ordered.Add(areas, e.areas...)
		}
	}
	return areas
}

// directivesOf returns the names of a field in all checks, and the first of the user's lines whose source it depends on.
func (t fieldTable) directivesOf(field string) (names []accept.Finding, source string) {
	for _, e := range t {
		replaces := func(other *tableEntry) bool {
			isAlike := other.acceptName.Check == e.acceptName.Check && other.acceptName.Subject == field
			return isAlike && isAftereffect(e.acceptedBy) && !isAftereffect(other.acceptedBy) && e.acceptedBy&other.acceptName.Shapes != 0
		}
		if e.acceptName.Subject == field && !slices.ContainsFunc(t, replaces) {
			names = accept.Union(names, e.acceptName)
			source = cmp.Or(source, e.check.Site.Line)
		}
	}
	return names, source
}

// headlineOf returns the sentence that an entry shares with the others of its cause. Scripts match both forms.
func (t fieldTable) headlineOf(e *tableEntry) string {
	group := slices.DeleteFunc(slices.Clone(t), func(other *tableEntry) bool {
		return other.isScalar != e.isScalar || !e.isScalar && other.check.Headline != e.check.Headline
	})
	var areas []string
	for _, other := range group {
		areas = ordered.Add(areas, other.areas[0])
	}
	if !e.isScalar {
		return e.check.Headline + ", in " + listOf(areas)
	}

	text := "numbers, flags or times differ between replicas, though no reply or snapshot showed them: " + listOf(areas)
	if line := group[0].check.Site.Line; line != "" {
		text += "; the first depends on " + line
	}
	return text
}
