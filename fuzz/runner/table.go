package runner

import (
	"cmp"
	"fmt"
	"math/bits"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// A field difference is a field of a raft.FSM that differs between replicas in memory, with no consequence found. Only
// the user can tell a cache from lost state, so a report prints these failures as a table with a row for each field.
// This file builds that table.

// Field describes the field of a field difference. All field differences with one cause have equal Failure.Subject and
// Failure.Reason.
type Field struct {
	// Name is the subject of the failure's findings, such as "Gate.scans".
	Name string `json:"name"`
	// Path is one place at which the field has differed, such as `halls["a"].frozen`. Its control codes are escaped.
	Path string `json:"path"`
	// Before is the value at Path on one replica. Its control codes are escaped.
	Before string `json:"before"`
	// After is the value at Path on the other replica. Its control codes are escaped.
	After string `json:"after"`
	// OtherPaths lists further places at which the field has differed, without keys. The directives cover them all.
	OtherPaths []string `json:"other_paths,omitempty"`
	// Suspected is set if the field is one of several that differed before a violation.
	Suspected bool `json:"suspected,omitempty"`
	// Readers lists the lines that read the field, or is nil if they are unknown. The command sets it after the search.
	Readers []gobuild.Reader `json:"readers,omitzero"`
}

// Example returns both values, each from about where they differ. The path comes first, unless it only repeats the
// name.
func (f *Field) Example() string {
	const shownBytes = 60
	start := display.ExcerptStart(f.Before, f.After, shownBytes)
	excerpt := func(value string) string {
		if start > 0 {
			return "…" + display.Truncated(value[start:], shownBytes)
		}
		return display.Truncated(value, shownBytes)
	}

	values := excerpt(f.Before) + " → " + excerpt(f.After)
	path := strings.TrimPrefix(f.Path, ".")
	if path == "" || strings.HasSuffix("."+f.Name, "."+path) {
		return values
	}
	return display.Shortened(path) + " " + values
}

// Table is the printed table of one machine's field differences.
type Table struct {
	// Machine is the name of the raft.FSM.
	Machine string
	// Rows has one field difference for each field.
	Rows []*Failure
}

// Tables returns a table for each machine that has field differences, in the order of Violations.
func (r *Result) Tables() (tables []*Table) {
	for _, v := range r.Violations {
		if v.Field == nil {
			continue
		}
		t := ordered.Find(tables, func(t *Table) bool { return t.Machine == v.Canister })
		if t == nil {
			t = &Table{Machine: v.Canister}
			tables = append(tables, t)
		}
		t.add(v)
	}
	return tables
}

// add adds a copy of v as a row, or merges v into the row of its field. A field can occur several times, since each
// replayed file has its own failure.
func (t *Table) add(v *Failure) {
	own := *v
	own.Field = new(*v.Field)
	row := ordered.Find(t.Rows, func(row *Failure) bool { return row.Field.Name == v.Field.Name })
	if row == nil {
		t.Rows = append(t.Rows, &own)
		return
	}
	row.mergeFieldDiff(v)
	row.Findings = accept.Union(row.Findings, v.Findings...)
}

// Consequences returns the violations other than field differences.
func (r *Result) Consequences() []*Failure {
	return slices.DeleteFunc(slices.Clone(r.Violations), func(v *Failure) bool { return v.Field != nil })
}

// HasConsequence reports whether one of Consequences is confirmed.
func (r *Result) HasConsequence() bool {
	return slices.ContainsFunc(r.Consequences(), func(v *Failure) bool { return v.Confirmed })
}

// HasFullCounts reports whether the coverage and the kinds of command are worth showing: r is no replay, and no
// violation has ended its search.
func (r *Result) HasFullCounts() bool {
	return r.Replays == nil && (r.KeptGoing || !r.HasConsequence())
}

// EndsSearch reports whether a confirmed violation ends the search. Field differences and violations in guessed getters
// do not.
func (r *Result) EndsSearch() bool {
	return slices.ContainsFunc(r.Consequences(), func(v *Failure) bool { return v.Confirmed && !v.InGetter })
}

// Causes returns a confirmed failure for each distinct Brief among the rows, and among the field differences merged
// into them.
func (t *Table) Causes() (causes []*Failure) {
	for _, row := range t.Rows {
		for _, f := range row.withMergedDiffs() {
			isSame := func(c *Failure) bool { return c.Subject == f.Subject && c.Reason == f.Reason }
			if f.Confirmed && !slices.ContainsFunc(causes, isSame) {
				causes = append(causes, f)
			}
		}
	}
	return causes
}

// Directives returns the lines that accept all rows: one for each field and check.
func (t *Table) Directives() (lines []string) {
	var findings []accept.Finding
	for _, row := range t.Rows {
		findings = accept.Union(findings, row.Findings...)
	}
	for _, f := range findings {
		lines = append(lines, f.Line())
	}
	return lines
}

// sourceChecks lists the checks that are named after a source of nondeterminism. The table shows a Cause only for them.
var sourceChecks = []accept.Check{accept.Clock, accept.Random, accept.MapOrder, accept.TimeZone, accept.AppendedAt}

// sourceCheck returns the check to which the Cause of a field difference belongs, or "".
func (f *Failure) sourceCheck() accept.Check {
	return ordered.Find(f.Findings, func(g accept.Finding) bool { return slices.Contains(sourceChecks, g.Check) }).Check
}

// Differences returns the shapes and checks of a field difference, as in "lost, kept in Restore; changed by clock
// (gate.go:12)".
func (f *Failure) Differences() string {
	var clauses []string
	for _, finding := range f.Findings {
		preposition := " in "
		if slices.Contains(sourceChecks, finding.Check) {
			preposition = " by "
		}
		text := strings.ReplaceAll(finding.Shapes.String(), ",", ", ") + preposition + string(finding.Check)

		hasLine := func(g *Failure) bool { return g.Cause != "" && g.sourceCheck() == finding.Check }
		if g := ordered.Find(f.withMergedDiffs(), hasLine); g != nil {
			text += " (" + display.OneLine(g.Cause) + ")"
		}
		clauses = append(clauses, text)
	}
	return strings.Join(clauses, "; ")
}

// Remarks returns the lines that help the user to decide whether a field difference matters.
func (f *Failure) Remarks() (lines []string) {
	if paths := f.Field.OtherPaths; len(paths) > 0 {
		const shown = 6
		lines = append(lines, "also at "+strings.Join(display.Abridged(paths, shown), ", "))
	}
	if f.Field.Suspected {
		lines = append(lines, "suspected: it differed before a violation")
	}
	if !f.Confirmed {
		lines = append(lines, "the difference did not repeat")
	}
	return append(lines, f.Field.readerLines()...)
}

func (f *Field) readerLines() (lines []string) {
	if f.Readers != nil && len(f.Readers) == 0 {
		return []string{"no line reads it by name, but a copy or an encoder of its struct may"}
	}

	const shownBytes = 90
	width := 0
	for _, r := range f.Readers {
		width = max(width, len(r.Place))
	}
	for _, r := range f.Readers {
		text := r.Text
		if r.Function != "" && !strings.HasPrefix(text, "func ") {
			text = r.Function + ": " + text
		}
		lines = append(lines, fmt.Sprintf("%-*s  %s", width, r.Place, display.Truncated(text, shownBytes)))
	}
	return lines
}

func (f *Failure) withMergedDiffs() []*Failure { return append([]*Failure{f}, f.mergedDiffs...) }

// mergeFieldDiff merges other, a difference in the same field, into f. It keeps the parts of other that the union of
// their findings would lose. The caller then forms that union.
func (f *Failure) mergeFieldDiff(other *Failure) {
	f.Field.Suspected = f.Field.Suspected || other.Field.Suspected
	f.Field.OtherPaths = ordered.Add(f.Field.OtherPaths, other.Field.OtherPaths...)

	// The module's search and the native judge word one cause differently, so only a new check counts as a new cause.
	isNew := func(g accept.Finding) bool {
		return !slices.ContainsFunc(f.Findings, func(own accept.Finding) bool { return own.Check == g.Check })
	}
	if slices.ContainsFunc(other.Findings, isNew) {
		f.mergedDiffs = append(f.mergedDiffs, other.withMergedDiffs()...)
	} else if f.sourceCheck() == other.sourceCheck() {
		f.Cause = cmp.Or(f.Cause, other.Cause)
	}
}

// fieldDiffRank orders field differences by their first shape, the likeliest defect first. The private fields of
// libraries, whose names have a slash, come last.
func (f *Failure) fieldDiffRank() int {
	var shapes accept.Shapes
	for _, finding := range f.Findings {
		shapes |= finding.Shapes
	}

	rank := bits.TrailingZeros8(uint8(shapes))
	if strings.Contains(f.Field.Name, "/") {
		rank += bits.Len8(uint8(accept.AnyShape))
	}
	return rank
}
