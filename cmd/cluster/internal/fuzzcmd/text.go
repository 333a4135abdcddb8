package fuzzcmd

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/goterms"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/internal/text/display"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// fuzzText formats the result of a search as text for out. The verdict comes last, with any failing sequences.
func fuzzText(out io.Writer, r *runner.Result, report string) string {
	var b strings.Builder
	line := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	findings := findingPrinter{out: out, r: r, hasReport: report != ""}
	usesShortVerdict := r.HasMachine() && cli.NewScreen(out).Terminal

	// Warnings come first.
	for _, u := range r.FSMUpgrades {
		if u.Obstacle != "" {
			line("warning: the upgrade of %s was not tested with old snapshots and logs (%s)", u.Canister, u.Obstacle)
		}
	}
	if r.NotGenerated != "" && r.HasFullCounts() {
		line("warning: no entry could be generated: %s", r.NotGenerated)
	}
	b.WriteString(findings.warnings())
	if r.HasFullCounts() && !r.WithoutModule {
		b.WriteString(neverSucceededText(r.NeverSucceeded(), r.Terms))
	}

	// Then what has run, and the notes.
	for _, p := range r.Replays {
		if !p.Failed {
			line("%s: %s", p.File, replayText(&p))
		}
	}
	b.WriteString(coverageText(r))
	notes, upgrades := splitUpgradeVerdicts(r)
	for _, note := range notes {
		line("%s", r.Terms.Render(r.NoteWording(note)))
	}
	if r.Verdict != verdict.Violation {
		b.WriteString(propertyHint(r))
		if r.Outline != "" {
			for text := range strings.SplitSeq("\nThe raft.FSM was not tested, but "+r.Outline, "\n") {
				line("%s", display.OneLine(text))
			}
		}
	}

	// Then the verdict. A violation prints its own verdict line.
	if r.Verdict != verdict.Violation && !usesShortVerdict {
		summary := r.Wording()
		if cli.NewScreen(out).Terminal {
			summary = r.Headline()
		}
		line("\n%s: %s", strings.ToUpper(string(r.Verdict)), r.Terms.Render(summary))
	}
	b.WriteString(findings.violations())
	if usesShortVerdict {
		return b.String() + upgrades + shortVerdict(out, r, report)
	}

	if upgrades != "" {
		line("%s", upgrades)
	}
	if report != "" {
		line("report %s", report)
	}
	return b.String()
}

// coverageText returns the lines that say how far a search has got.
func coverageText(r *runner.Result) (text string) {
	// Only the search's own steps count towards coverage. A recorded sequence may fail before the first of them.
	if r.Verdict == verdict.Violation && (r.Steps == 0 || (r.WithoutModule && !r.HasFullCounts())) {
		return ""
	}

	for _, c := range r.Canisters {
		if r.Walked > 0 {
			text += fmt.Sprintf("%s: %s tried in walks, to choose the logs to judge\n", c.Name,
				display.Count(r.Walked, "entry"))
		}
		switch s := c.Statements; {
		case s == nil:
		case r.WithoutModule:
			text += fmt.Sprintf("%s: %s\n", c.Name, strings.Join(runner.CoverageLines(s, c.Unreached), "\n    "))
		default:
			text += fmt.Sprintf("%s: %.1f%% of statements reached (%d of %d)\n", c.Name, s.Percent, s.Reached, s.Total)
		}
	}
	return text
}

// splitUpgradeVerdicts returns the notes of r, and a paragraph for the verdict on each upgrade. There are paragraphs
// only if r is a violation, and they replace the notes with the same text. No paragraph begins with a verdict's word,
// such as HELD, since scripts count those.
func splitUpgradeVerdicts(r *runner.Result) (notes []string, paragraphs string) {
	if r.Verdict != verdict.Violation {
		return r.Notes, ""
	}

	notes = slices.Clone(r.Notes)
	for _, u := range r.FSMUpgrades {
		notes = slices.DeleteFunc(notes, func(note string) bool { return note == "note: "+u.Summary })
		paragraphs += "\nupgrade: " + u.Summary + "\n"
	}
	return notes, paragraphs
}

// propertyHint says how to state a property, if the application has a Go package and no property. Otherwise it returns
// "".
func propertyHint(r *runner.Result) string {
	hasProperty := func(c runner.CanisterResult) bool { return len(c.Properties) > 0 }
	if len(r.Terms) == 0 || slices.ContainsFunc(r.Canisters, hasProperty) {
		return ""
	}
	return "warning: your rules were not checked. To state one, add a method whose name starts with Invariant:\n" +
		"    func (s *YourType) InvariantBalanced() error   // returns nil while the rule holds\n"
}

// neverSucceededText returns a warning that names the methods, and the most common errors of the first ones.
func neverSucceededText(methods []runner.NamedCounts, terms goterms.Terms) string {
	if len(methods) == 0 {
		return ""
	}
	var names []string
	var details strings.Builder
	for i, m := range methods {
		name := terms.Render(wording.Titled(m.Name))
		names = append(names, name)
		if i >= shownMethods {
			continue
		}
		if m.Calls == 0 {
			fmt.Fprintf(&details, "    %s: no call was answered\n", name)
		}
		for _, e := range m.Errors {
			fmt.Fprintf(&details, "    %s, %s of %s: %s\n", name, display.Count(e.Calls, ""),
				display.Count(m.Calls, "call"), terms.Render(wording.Answer(e.Text)))
		}
	}
	return fmt.Sprintf("warning: never succeeded: %s\n%s", strings.Join(display.Abridged(names, 12), ", "), &details)
}

// replayText describes the replay of a file that has not failed.
func replayText(p *runner.Replay) string {
	text := display.Count(uint64(p.Steps), "step")
	if p.Skipped > 0 {
		text += fmt.Sprintf(", of which %d did not apply", p.Skipped)
	}
	if len(p.Unresolved) > 0 {
		text += fmt.Sprintf("; references did not resolve in %s, first in step %d",
			display.Count(uint64(len(p.Unresolved)), "step"), p.Unresolved[0])
	}
	if len(p.Refused) > 0 {
		text += fmt.Sprintf("; the program refused %s, first step %d", display.Count(uint64(len(p.Refused)), "step"),
			p.Refused[0])
	}
	if p.Unfinished {
		text += "; the application's calls did not end"
	}
	if p.Orders.Tried > 0 {
		text += "; " + ordersText(p.Orders)
	}
	return text
}

// ordersText describes the repetitions of a replay with other orders of map iteration.
func ordersText(o runner.Orders) string {
	text := fmt.Sprintf("nothing failed in %d further map orders", o.Tried)
	if o.Held < o.Tried {
		text = fmt.Sprintf("%d of %d further map orders could not be judged to the end", o.Tried-o.Held, o.Tried)
	}
	if len(o.Unjudged) > 0 {
		text += fmt.Sprintf(" (not checked in them: %s)", o.Unjudged)
	}
	return text
}
