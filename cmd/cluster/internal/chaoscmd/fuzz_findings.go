package chaoscmd

import (
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/runner"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/sequence"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

const (
	// lineWidth is the number of characters from which a line is too long.
	lineWidth = 100
	// alignedName is the length up to which the name of a field widens its column.
	alignedName = 32
)

// findingsText returns the violations with a consequence, and then each machine's table and directives.
func findingsText(out io.Writer, r *runner.Result) string {
	var b strings.Builder
	for _, v := range r.Consequences() {
		b.WriteString(violationText(out, r, v))
	}

	for _, t := range r.Tables() {
		b.WriteString(causesText(out, r, t))
		b.WriteString(tableText(t))
		fmt.Fprintf(&b, "\nFix those that matter. Paste the others %s:\n", r.DirectivePlace())
		b.WriteString(indented("  ", t.Directives()))
	}
	return b.String()
}

func indented(indent string, lines []string) string {
	var b strings.Builder
	for _, line := range lines {
		b.WriteString(indent + display.OneLine(line) + "\n")
	}
	return b.String()
}

func violationText(out io.Writer, r *runner.Result, v *runner.Failure) string {
	var b strings.Builder
	if v.Confirmed {
		fmt.Fprintf(&b, "\nVIOLATION: %s\n", cli.Verdict(out, r.Terms, v.Wording()))
	}
	if note := v.WaitsNote(); note != "" {
		b.WriteString(note + "\n")
	}
	if v.Story != nil {
		b.WriteString(v.Story.Text())
	} else {
		for _, line := range stepLines(r, v) {
			fmt.Fprintf(&b, "  %s\n", line)
		}
	}
	for _, line := range r.ClosingLines(v) {
		b.WriteString(line + "\n")
	}
	if v.ShrinkingCut {
		b.WriteString("note   shrinking ended early, so a shorter sequence may exist\n")
	}
	if v.Problem == sequence.ProblemUpgrade && v.Steps == 1 && !v.CrossesVersions {
		b.WriteString("note   if upgrades take another argument than the installation, give it with --upgrade-arg\n")
	}
	if v.File != "" {
		fmt.Fprintf(&b, "again  %s\n", v.Again)
	}
	return b.String()
}

// causesText returns the verdict lines of a table, which scripts match. Unless another violation has a story, the first
// row gets its own. A terminal shows only that.
func causesText(out io.Writer, r *runner.Result, t *runner.Table) string {
	var b strings.Builder
	for i, v := range t.Causes() {
		if i == 0 && !r.HasConsequence() {
			short := *v
			short.Accept = nil
			short.File = ""
			b.WriteString(violationText(out, r, &short))
		} else if !cli.NewScreen(out).Terminal {
			fmt.Fprintf(&b, "\nVIOLATION: %s\n", cli.Verdict(out, r.Terms, v.Wording()))
		}
	}
	return b.String()
}

// tableText returns all rows, and the command that replays the first.
func tableText(t *runner.Table) string {
	var b strings.Builder
	fmt.Fprintf(&b, "\nThese fields of %s differ, with no consequence found.\n", t.Machine)
	b.WriteString("Your server may still read them, so you must decide which matter.\n")

	numberWidth := len(strconv.Itoa(len(t.Rows)))
	nameWidth := 0
	for _, v := range t.Rows {
		if n := utf8.RuneCountInString(v.Field.Name); n <= alignedName {
			nameWidth = max(nameWidth, n)
		}
	}

	first := t.Rows[0]
	for i, v := range t.Rows {
		head := fmt.Sprintf("  %*d  %-*s", numberWidth, i+1, nameWidth, v.Field.Name)
		lines := rowLines(v, head, fileLabel(v.File, first.File))
		b.WriteString(indented("", lines[:1]))
		b.WriteString(indented(strings.Repeat(" ", numberWidth+6), lines[1:]))
	}

	if first.File != "" {
		fmt.Fprintf(&b, "again  %s\n", first.Again)
	}
	if slices.ContainsFunc(t.Rows, func(v *runner.Failure) bool { return fileLabel(v.File, first.File) != "" }) {
		b.WriteString("       or with the [file] of another row\n")
	}
	return b.String()
}

// fileLabel returns the end of a row's first line, which names its file unless that is the first row's.
func fileLabel(file, first string) string {
	switch {
	case file == "" || file == first:
		return ""
	case filepath.Dir(file) == filepath.Dir(first):
		file = filepath.Base(file)
	}
	return "  [" + file + "]"
}

// rowLines returns a row. Its first line lies between head and tail, and has the example if that fits.
func rowLines(v *runner.Failure, head, tail string) []string {
	head += "  " + v.Differences()
	lines := []string{head + ": " + v.Field.Example() + tail}
	if utf8.RuneCountInString(lines[0]) > lineWidth {
		lines = []string{head + tail, v.Field.Example()}
	}
	return append(lines, v.Remarks()...)
}
