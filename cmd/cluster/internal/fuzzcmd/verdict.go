package fuzzcmd

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// shortVerdict returns the end of the output about a raft.FSM on a terminal, where the full summary would be a long
// paragraph. Each further clause of the summary gets a labeled row, such as "caveat" or "note". The last line is the
// verdict, clipped to lineWidth.
func shortVerdict(out io.Writer, r *runner.Result, report string) string {
	const labelWidth = 10
	var b strings.Builder
	row := func(label, text string) {
		b.WriteString(cli.Hang(out, fmt.Sprintf("%-*s", labelWidth, label), display.OneLine(text)) + "\n")
	}

	// The number of upgrade differences ends the verdict's line, and is never clipped.
	var end string
	if differences, _ := splitDifferences(r); differences != nil {
		end = "; " + display.Count(uint64(len(differences)), "difference") + " (see --fail-on upgrade-differences)"
	}
	width := lineWidth - len(end)

	// line is the verdict, and clauses are the parts of the summary that get rows.
	accepted := acceptedNames(r)
	var clauses runner.Summary
	line := strings.ToUpper(string(r.Verdict)) + ": "
	if r.Verdict == verdict.Violation {
		line += findingCounts(r)
		if succeeded, all := r.Kinds(); succeeded < all && r.HasFullCounts() {
			clauses = clauses.But("%d of %d kinds of command never succeeded", all-succeeded, all)
		}
	} else {
		line += r.Terms.Render(r.Clauses[0].Text)
		clauses = r.Clauses[1:]
	}
	if r.Verdict == verdict.Held && end == "" { // the line has no room for both these counts and the differences
		line += heldCounts(r, len(accepted))
	}
	if r.Verdict == verdict.Undecided && utf8.RuneCountInString(line) > width {
		clauses = r.Clauses // the line will be clipped, so a row repeats its reason in full
	}

	for _, c := range clauses {
		switch text := r.Terms.Render(c.Text); {
		case !c.IsCaveat(): // never clipped: it may have advice, or a reason why the search is undecided
			row("note", text)
		case report != "":
			row("caveat", clipped(text, lineWidth-labelWidth))
		default:
			row("caveat", text)
		}
	}
	if accepted != nil {
		row("accepted", strings.Join(accepted, ", "))
	}
	if report != "" {
		row("report", report)
	}
	return "\n" + b.String() + clipped(line, width) + end + "\n"
}

// clipped returns text in at most n characters.
func clipped(text string, n int) string {
	if runes := []rune(text); len(runes) > n {
		return string(runes[:n-1]) + "…"
	}
	return text
}

// acceptedNames returns the fields and other findings that directives have accepted.
func acceptedNames(r *runner.Result) (names []string) {
	for _, set := range r.Accepted {
		used, _ := set.Split()
		for _, d := range used {
			name := d.Subject
			if d.Shapes == 0 {
				name += " (" + string(d.Check) + ")"
			}
			names = ordered.Add(names, name)
		}
	}
	return names
}

// heldCounts returns the counts that follow a passing verdict, and show how strong it is: the kinds of command that
// succeeded, the kills, the caveats and the accepted findings.
func heldCounts(r *runner.Result, accepted int) (text string) {
	if succeeded, all := r.Kinds(); all > 0 && r.Replays == nil {
		text += fmt.Sprintf(", %d of %s", succeeded, display.Count(uint64(all), "kind"))
	}
	if kills := r.Faults[sequence.FaultCrashes]; kills > 0 {
		text += ", " + display.Count(kills, "kill")
	}

	var caveats uint64
	for _, c := range r.Clauses {
		if c.IsCaveat() {
			caveats++
		}
	}
	if caveats > 0 {
		text += ", " + display.Count(caveats, "caveat")
	}
	if accepted > 0 {
		text += ", " + display.Count(uint64(accepted), "finding") + " accepted"
	}
	return text
}

// findingCounts counts the violations with a consequence and the field differences, as in "1 finding, and 2 fields to
// fix or accept".
func findingCounts(r *runner.Result) string {
	var counts []string
	consequences := len(r.Consequences())
	if consequences > 0 {
		counts = append(counts, display.Count(uint64(consequences), "finding"))
	}

	rows := 0
	for _, t := range r.Tables() {
		rows += len(t.Rows)
	}
	if rows > 0 {
		counts = append(counts, display.Count(uint64(rows), "field")+" to fix or accept")
	}
	return strings.Join(counts, ", and ")
}

// JudgesProperties reports whether the search with the result r had a property to check.
func JudgesProperties(r *runner.Result) bool {
	return slices.ContainsFunc(r.Canisters, func(c runner.CanisterResult) bool { return len(c.Properties) > 0 })
}
