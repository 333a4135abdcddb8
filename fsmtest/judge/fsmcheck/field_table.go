package fsmcheck

import (
	"cmp"
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// fieldTable has the field differences of a search: the fields that have differed in memory, while no reply or snapshot
// has shown it. A harmless cache and a lost index look alike there. So the search prints a table with a row for each
// field, and the user fixes the field or pastes the //lockstep:accept directives of its row.
type fieldTable []*tableEntry

// tableEntry is a field that has differed with one shape, such as "lost", in one check. All entries of a field make one
// row of the printed table.
type tableEntry struct {
	// acceptName has the check, the field and the shape, as the directive for this entry names them.
	acceptName accept.Finding
	check      *check.Check
	// acceptedBy has all shapes with which a directive accepts the difference.
	acceptedBy accept.Shapes
	// isScalar is set for a number, a flag or a time that snapshots are not known to hold.
	isScalar bool
	// areas has all paths, without keys, at which the field has differed.
	areas []string
	// example is the report of the first log that has shown the difference.
	example *Violation
}

func newTableEntry(f *finding, example *Violation) *tableEntry {
	return &tableEntry{acceptName: f.acceptName(), check: f.check, acceptedBy: f.field.acceptedBy,
		isScalar: !f.field.isData, areas: []string{f.area}, example: example}
}

func (t fieldTable) has(field string) bool {
	return slices.ContainsFunc(t, func(e *tableEntry) bool { return e.acceptName.Subject == field })
}

// accountsFor reports whether the table's directives would accept f. If so, it adds the area of a field difference to
// the entry that covers it.
func (t fieldTable) accountsFor(f *finding) bool {
	return f.isCoveredBy(func(name accept.Finding) bool {
		// The directive for an aftereffect may later be replaced by one with another shape (see directivesOf). So it
		// covers only other aftereffects.
		i := slices.IndexFunc(t, func(e *tableEntry) bool {
			return e.acceptName.Covers(name) && (!isAftereffect(e.acceptedBy) || isAftereffect(name.Shapes))
		})
		if i >= 0 && isFieldDiff(f) {
			t[i].areas = ordered.Add(t[i].areas, f.area)
		}
		return i >= 0
	})
}

// rows returns the rows of the printed table, as one violation for each field. It leaves out the entries that one of
// the reports absorbs.
func (t fieldTable) rows(reports []*report) (rows []*Violation) {
	t = slices.DeleteFunc(slices.Clone(t), func(e *tableEntry) bool {
		return slices.ContainsFunc(reports, func(r *report) bool { return r.absorbs(e) })
	})

	// The first entry of a field supplies the example for its row.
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

// directivesOf returns the names that accept a field in all checks. source is the first of the user's lines that reads
// a clock or the like on which the field depends, or "".
func (t fieldTable) directivesOf(field string) (names []accept.Finding, source string) {
	for _, e := range t {
		// An aftereffect needs no directive of its own if the directive for another entry of this field and check
		// accepts it.
		replaces := func(other *tableEntry) bool {
			isAlike := other.acceptName.Check == e.acceptName.Check && other.acceptName.Subject == field
			return isAlike && isAftereffect(e.acceptedBy) && !isAftereffect(other.acceptedBy) &&
				e.acceptedBy&other.acceptName.Shapes != 0
		}
		if e.acceptName.Subject == field && !slices.ContainsFunc(t, replaces) {
			names = accept.Union(names, e.acceptName)
			source = cmp.Or(source, e.check.Site.Line)
		}
	}
	return names, source
}

// headlineOf returns the headline of an entry, which lists the areas of all similar entries. All scalars share one
// headline, and other entries share that of their check. Users' scripts may match either form.
func (t fieldTable) headlineOf(e *tableEntry) string {
	group := slices.DeleteFunc(slices.Clone(t), func(other *tableEntry) bool {
		return other.isScalar != e.isScalar || (!e.isScalar && other.check.Headline != e.check.Headline)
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
