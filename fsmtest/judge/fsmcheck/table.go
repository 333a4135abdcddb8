package fsmcheck

import (
	"cmp"
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// table has the differences that only memory has shown. A cache and a lost index look alike there, so the owner decides.
type table []*tableEntry

// tableEntry is a field that has differed with one shape in one check. Those of a field make one row.
type tableEntry struct {
	name  accept.Finding
	check *check.Check
	// fits is as in memoryField.
	fits     accept.Shapes
	isScalar bool
	// areas has all paths at which it was seen.
	areas   []string
	example *Violation
}

func newTableEntry(f *finding, example *Violation) *tableEntry {
	return &tableEntry{name: f.name(), check: f.check, fits: f.field.fits, isScalar: !f.field.isData,
		areas: []string{f.area}, example: example}
}

func (t table) has(field string) bool {
	return slices.ContainsFunc(t, func(e *tableEntry) bool { return e.name.Subject == field })
}

// accountsFor reports whether the table's lines would accept f, and then notes its path.
func (t table) accountsFor(f *finding) bool {
	return f.isCoveredBy(func(name accept.Finding) bool {
		// The line for an aftereffect may yet give way to one with another shape.
		i := slices.IndexFunc(t, func(e *tableEntry) bool {
			return e.name.Covers(name) && (!isAftereffect(e.fits) || isAftereffect(name.Shapes))
		})
		if i >= 0 && isRow(f) {
			t[i].areas = ordered.Add(t[i].areas, f.area)
		}
		return i >= 0
	})
}

// rows returns a violation for each field. It leaves out the entries that belong to one of the reports.
func (t table) rows(reports []*report) (rows []*Violation) {
	t = slices.DeleteFunc(slices.Clone(t), func(e *tableEntry) bool {
		return slices.ContainsFunc(reports, func(r *report) bool { return r.absorbs(e) })
	})

	var first table
	for _, e := range t {
		if !first.has(e.name.Subject) {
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
		v.Findings, v.Line = t.linesOf(field.Name)
		rows = append(rows, &v)
	}
	return rows
}

func (t table) areasOf(field string) (areas []string) {
	for _, e := range t {
		if e.name.Subject == field {
			areas = ordered.Add(areas, e.areas...)
		}
	}
	return areas
}

// linesOf returns the names of a field in all checks, and the first of the user's lines whose source it depends on.
func (t table) linesOf(field string) (names []accept.Finding, source string) {
	for _, e := range t {
		replaces := func(other *tableEntry) bool {
			isAlike := other.name.Check == e.name.Check && other.name.Subject == field
			return isAlike && isAftereffect(e.fits) && !isAftereffect(other.fits) && e.fits&other.name.Shapes != 0
		}
		if e.name.Subject == field && !slices.ContainsFunc(t, replaces) {
			names = accept.Union(names, e.name)
			source = cmp.Or(source, e.check.Site.Line)
		}
	}
	return names, source
}

// headlineOf returns the sentence that an entry shares with the others of its cause. Scripts match both forms.
func (t table) headlineOf(e *tableEntry) string {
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
