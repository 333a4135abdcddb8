package fuzzcmd

import (
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/lockstep-raft/lockstep/chaos/story"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

const (
	// lineWidth is the most characters of a line that this package wraps or clips.
	lineWidth = 100
	// maxAlignedName is the length up to which the name of a field widens its column in a table.
	maxAlignedName = 32
	// maxFindingLines limits the lines of one finding about a raft.FSM.
	maxFindingLines = 25
	// maxInlineDirectives limits the //lockstep:accept directives among those lines. More are listed after the finding.
	maxInlineDirectives = 6
)

// findingPrinter formats the findings of a result, its violations and warnings, as text for the user.
type findingPrinter struct {
	// out is where the text will go. It is only asked whether it is a terminal, and how wide.
	out io.Writer
	r   *runner.Result
	// hasReport is set if report.html was written, so that the text may leave details to it.
	hasReport bool
}

// warnings returns the text of the warnings.
//
// Every upgrade difference is shown, since only the user can judge it. Without a violation, the first shownWarnings
// other warnings are shown too. The rest are counted, and get a headline each if there is a violation or a raft.FSM.
func (p findingPrinter) warnings() (text string) {
	differences, others := splitDifferences(p.r)
	for _, w := range differences {
		text += p.abridged(*w, p.warning)
		text += indented("  ", p.r.ClosingLines(&runner.Failure{Accept: w.Accept}))
	}

	if len(p.r.Violations) == 0 {
		n := min(len(others), shownWarnings)
		for _, w := range others[:n] {
			text += p.abridged(*w, p.warning)
		}
		others = others[n:]
	}
	if len(others) == 0 {
		return text
	}

	count := uint64(len(others))
	if len(p.r.Violations) == 0 && !p.r.HasMachine() {
		return text + "warning: the report has " + display.Count(count, "more warning") + "\n"
	}
	for _, w := range others {
		text += p.headline(w)
	}
	text += "warning: the report has " + display.Count(count, "warning") + " in full"
	if !p.hasReport {
		text += " (a replay writes it with --out)"
	}
	return text + "\n"
}

func (p findingPrinter) headline(warning *runner.Failure) string {
	return "warning: " + p.r.Terms.Render(warning.Brief()) + "\n"
}

// warning returns a warning's headline, followed by its story or its example.
func (p findingPrinter) warning(w *runner.Failure) string {
	text := p.headline(w)
	if w.Story == nil {
		for _, step := range display.Abridged(w.Example(), shownWarningLines) {
			text += "    " + cli.Escape(display.Shortened(step), "") + "\n"
		}
		return text
	}

	s := w.Story
	if !p.r.IsMachine(w.Canister) {
		s = s.Tail(shownPanicLines)
	}
	text += indented("  ", s.Lines())
	if note := w.GeneratedNote(); note != "" {
		text += "  " + note + "\n"
	}
	return text
}

// abridged returns format(&f). For a raft.FSM, it shortens the story until the text fits into maxFindingLines, but only
// if the report has the omitted lines.
func (p findingPrinter) abridged(f runner.Failure, format func(*runner.Failure) string) string {
	fits := func(text string) bool {
		return strings.Count(cli.Fit(p.out, strings.TrimPrefix(text, "\n")), "\n") <= maxFindingLines
	}
	canAbridge := p.hasReport && f.Story != nil && p.r.IsMachine(f.Canister)
	if whole := format(&f); !canAbridge || fits(whole) {
		return whole
	}

	with := func(s *story.Story) string {
		f.Story = new(*s)
		f.Story.Notes = append(slices.Clip(s.Notes), "The report has the omitted lines.")
		return format(&f)
	}
	return with(f.Story.Abridged(func(s *story.Story) bool { return fits(with(s)) }))
}

// violations returns the text of the violations: first those with a consequence, and then each machine's table of field
// differences, with the directives that accept them.
func (p findingPrinter) violations() string {
	var b strings.Builder
	for _, v := range p.r.Consequences() {
		b.WriteString(p.abridged(*v, p.violation))

		// These directives get their own block. In the block of a table, the user would paste them along with the
		// directives for harmless fields.
		if len(v.Accept) > maxInlineDirectives {
			b.WriteString("\nOnly if that violation is no defect:\n" + indented("  ", v.Accept))
		}
	}

	for _, t := range p.r.Tables() {
		b.WriteString(p.causes(t))
		b.WriteString(tableText(t))
		fmt.Fprintf(&b, "\nFix those that matter. Paste the others %s:\n", p.r.DirectivePlace())
		b.WriteString(indented("  ", t.Directives()))
	}
	return b.String()
}

// violation is like ViolationText, but replaces a long list of directives by their number.
func (p findingPrinter) violation(v *runner.Failure) string {
	short := *v
	if len(v.Accept) > maxInlineDirectives {
		short.Accept = []string{fmt.Sprintf("(its %d directives follow)", len(v.Accept))}
	}
	return ViolationText(p.out, p.r, &short)
}

func indented(indent string, lines []string) string {
	var b strings.Builder
	for _, line := range lines {
		b.WriteString(indent + display.OneLine(line) + "\n")
	}
	return b.String()
}

// ViolationText returns the full text of a violation: its headline, its steps, notes, and the command that replays it.
func ViolationText(out io.Writer, r *runner.Result, v *runner.Failure) string {
	var b strings.Builder
	if v.Confirmed {
		fmt.Fprintf(&b, "\nVIOLATION: %s\n", r.Terms.Render(v.Wording()))
	}
	if note := v.WaitsNote(); note != "" {
		b.WriteString(note + "\n")
	}
	if v.Story != nil {
		b.WriteString(v.Story.Text())
	} else {
		for _, line := range StepLines(r, v) {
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

// causes returns a VIOLATION line for each distinct cause in a table of field differences. Scripts match those lines,
// so they are left out only on a terminal. The first cause is shown with its story, on a terminal too, unless a
// violation with a consequence already has one.
func (p findingPrinter) causes(t *runner.Table) string {
	var b strings.Builder
	for i, v := range t.Causes() {
		if i == 0 && !p.r.HasConsequence() {
			short := *v
			short.Accept = nil
			short.File = ""
			b.WriteString(p.abridged(short, p.violation))
		} else if !cli.NewScreen(p.out).Terminal {
			fmt.Fprintf(&b, "\nVIOLATION: %s\n", p.r.Terms.Render(v.Wording()))
		}
	}
	return b.String()
}

// tableText returns a table of field differences, with a numbered row for each, and the command that replays the first.
func tableText(t *runner.Table) string {
	var b strings.Builder
	fmt.Fprintf(&b, "\nThese fields of %s differ, with no consequence found.\n", t.Machine)
	b.WriteString("Your server may still read them, so you must decide which matter.\n")

	numberWidth := len(strconv.Itoa(len(t.Rows)))
	nameWidth := 0
	for _, v := range t.Rows {
		if n := utf8.RuneCountInString(v.Field.Name); n <= maxAlignedName {
			nameWidth = max(nameWidth, n)
		}
	}

	first := t.Rows[0]
	shownReaders := map[string]bool{}
	for i, v := range t.Rows {
		// All fields inside a library's value have the readers of the user's field that holds the value. Show them
		// once.
		holder, _, _ := strings.Cut(v.Field.Name, "/")
		if shownReaders[holder] {
			v.Field.Readers = nil // the row is a copy
		}
		shownReaders[holder] = true

		head := fmt.Sprintf("  %*d  %-*s", numberWidth, i+1, nameWidth, v.Field.Name)
		lines := rowLines(v, head, fileLabel(v.File, first.File))
		b.WriteString(indented("", lines[:1]))
		b.WriteString(indented(strings.Repeat(" ", numberWidth+6), lines[1:]))
	}

	hasKept := func(v *runner.Failure) bool {
		return slices.ContainsFunc(v.Findings, func(f accept.Finding) bool { return f.Shapes&accept.Kept != 0 })
	}
	if slices.ContainsFunc(t.Rows, hasKept) {
		b.WriteString("\"kept\" means that Restore does not reset it on a replica that lags, " +
			"so a cache may be stale.\n")
	}

	if first.File != "" {
		fmt.Fprintf(&b, "again  %s\n", first.Again)
	}
	if slices.ContainsFunc(t.Rows, func(v *runner.Failure) bool { return fileLabel(v.File, first.File) != "" }) {
		b.WriteString("       or with the [file] of another row\n")
	}
	return b.String()
}

// fileLabel returns the suffix of a row that names the row's saved file. It returns "" if that is first, the file of
// the first row.
func fileLabel(file, first string) string {
	switch {
	case file == "" || file == first:
		return ""
	case filepath.Dir(file) == filepath.Dir(first):
		file = filepath.Base(file)
	}
	return "  [" + file + "]"
}

// rowLines returns the lines of the row for the field difference v. The first line begins with head and ends with tail.
// It includes the example values if they fit, which otherwise get the second line.
func rowLines(v *runner.Failure, head, tail string) []string {
	head += "  " + v.Differences()
	lines := []string{head + ": " + v.Field.Example() + tail}
	if utf8.RuneCountInString(lines[0]) > lineWidth {
		lines = []string{head + tail, v.Field.Example()}
	}
	return append(lines, v.Remarks()...)
}
