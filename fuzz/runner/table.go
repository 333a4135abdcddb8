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

// Field is a row in the table of a raft.FSM's fields that differ, with no consequence found. The failures of rows with
// one cause have the same Subject and Reason.
type Field struct {
	// Name is the subject of the failure's findings, such as "Gate.scans".
	Name string `json:"name"`
	// Before and After are two values that it has had at Path. Control codes in all three are escaped.
	Path   string `json:"path"`
	Before string `json:"before"`
	After  string `json:"after"`
	// OtherPaths has its further places that have differed, without keys. Its directives cover them all.
	OtherPaths []string `json:"other_paths,omitempty"`
	// Suspected is set if it is one of several fields that differed before a violation.
	Suspected bool `json:"suspected,omitempty"`
	// Readers is nil if they are unknown. The engines leave it to the command.
	Readers []gobuild.Reader `json:"readers,omitzero"`
}

// Example returns both values, from where they differ. It begins with the path, unless that only repeats the name.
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

// Table has a failure for each Field of one machine.
type Table struct {
	Machine string
	Rows    []*Failure
}

// Tables returns a table for each machine that has rows, in the order of Violations.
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

// add gives a copy of v a row, or joins it with that of its field. Each replayed file has a failure for the field.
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

// Consequences returns the violations that are no rows.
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

// EndsSearch is like HasConsequence, but leaves out the findings in guessed getters.
func (r *Result) EndsSearch() bool {
	return slices.ContainsFunc(r.Consequences(), func(v *Failure) bool { return v.Confirmed && !v.InGetter })
}

// Causes returns a confirmed failure for each distinct Brief among the rows, and among those merged into them.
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

// sourceChecks are those whose findings may have a Cause.
var sourceChecks = []accept.Check{accept.Clock, accept.Random, accept.MapOrder, accept.TimeZone, accept.AppendedAt}

// sourceCheck returns the check of a row's Cause.
func (f *Failure) sourceCheck() accept.Check {
	return ordered.Find(f.Findings, func(g accept.Finding) bool { return slices.Contains(sourceChecks, g.Check) }).Check
}

// Differences returns the shapes and checks of a row, as in "lost, kept in Restore; changed by clock (gate.go:12)".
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

// Remarks returns the lines of a row that help to decide whether it matters.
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

// mergeFieldDiff keeps the parts of other, a row of the same field, that the union of their findings would lose.
func (f *Failure) mergeFieldDiff(other *Failure) {
	f.Field.Suspected = f.Field.Suspected || other.Field.Suspected
	f.Field.OtherPaths = ordered.Add(f.Field.OtherPaths, other.Field.OtherPaths...)

	// Two engines word one cause differently, so only a new check counts as a new cause.
	isNew := func(g accept.Finding) bool {
		return !slices.ContainsFunc(f.Findings, func(own accept.Finding) bool { return own.Check == g.Check })
	}
	if slices.ContainsFunc(other.Findings, isNew) {
		f.mergedDiffs = append(f.mergedDiffs, other.withMergedDiffs()...)
	} else if f.sourceCheck() == other.sourceCheck() {
		f.Cause = cmp.Or(f.Cause, other.Cause)
	}
}

// fieldDiffRank orders rows by their first shape, with the private fields of libraries last.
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
