package fsmtest

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/internal/text/plural"
)

const (
	shownDifferences = 5
	shownCommands    = 20
	shownCommand     = 200 // longest command that a report shows, in bytes
)

// report describes a finding to the user.
func (rn *runner) report(f *finding) string {
	var b strings.Builder
	b.WriteString(rn.headline(f))
	if len(f.differences) > 0 {
		b.WriteString(":")
	}
	b.WriteByte('\n')
	shown := distinct(f.differences)
	for _, d := range shown {
		before, after := d.Sides()
		place := strings.TrimPrefix(d.Path, ".")
		switch {
		case place != "":
		case f.call != nil:
			place = "the answer"
		default:
			place = "the value"
		}
		if len(f.check.sides[0])+len(f.check.sides[1])+len(before)+len(after) < 60 {
			fmt.Fprintf(&b, "    %s:  %s %s,  %s %s\n", place, before, f.check.sides[0], after, f.check.sides[1])
		} else {
			fmt.Fprintf(&b, "    %s:\n        %s:  %s\n        %s:  %s\n", place, f.check.sides[0], before, f.check.sides[1], after)
		}
	}
	if more := len(f.differences) - len(shown); more > 0 {
		fmt.Fprintf(&b, "    and %s\n", plural.Of(more, "other place"))
	}
	rn.commands(&b, f)
	if len(f.dropped) > 0 {
		fmt.Fprintf(&b, "With all commands, this differs too: %s", strings.TrimPrefix(f.dropped[0].Path, "."))
		if len(f.dropped) > 1 {
			fmt.Fprintf(&b, ", and %s", plural.Of(len(f.dropped)-1, "other place"))
		}
		b.WriteByte('\n')
	}
	if text := rn.reason(f); text != "" {
		b.WriteString(text + "\n")
	}
	return b.String()
}

// distinct returns the differences to show in a report: at most shownDifferences, leaving out those that have the same
// path pattern and values as an earlier one.
func distinct(all []image.Difference) (shown []image.Difference) {
	for _, d := range all {
		before, after := d.Sides()
		if len(shown) < shownDifferences && !slices.ContainsFunc(shown, func(earlier image.Difference) bool {
			a, b := earlier.Sides()
			return earlier.Kind == d.Kind && a == before && b == after
		}) {
			shown = append(shown, d)
		}
	}
	return shown
}

func (rn *runner) headline(f *finding) string {
	switch {
	case f.failure != nil && f.failure.entry >= 0:
		text := fmt.Sprintf("%s failed at the last command below: %s", f.failure.method, f.failure.text)
		if f.failure.stack != "" {
			text += "\n    at " + f.failure.stack
		}
		return text + "\n    Every replica would stop there, and again after each restart."
	case f.failure != nil:
		text := fmt.Sprintf("%s failed: %s", f.failure.method, f.failure.text)
		if f.failure.stack != "" {
			text += "\n    at " + f.failure.stack
		}
		return text
	case f.where == inBytes && rn.State == nil:
		return "snapshots of equal machines have different bytes, and restore the same memory"
	case f.where == inBytes:
		return "snapshots of equal machines have different bytes, and restore the same state"
	case f.call != nil:
		return fmt.Sprintf("%s; one is %q, on n%d", f.check.headline, rn.describe(entry{data: f.call.operation}), f.call.replica)
	case f.where == inAnswers && f.scenario != nil:
		return fmt.Sprintf("%s; Apply answers %q with another result", f.check.headline, rn.describe(f.script.entries[f.entry]))
	case f.where == inAnswers:
		return f.check.headline + "; Apply answers command " + strconv.Itoa(f.line()) + " with another result"
	case f.where == inSnapshot && f.scenario != nil:
		return f.check.headline
	case f.where == inSnapshot:
		return f.check.headline + ", and so does what their snapshots restore"
	case f.where == inFinalMemory && f.check.memoryOnlyIsNote:
		return f.check.headline + " in memory; neither answers nor snapshots show it"
	case f.where == inFinalMemory && f.check.snapshots:
		return f.check.headline + ", and some commands later there is this"
	}
	return f.check.headline
}

func (rn *runner) reason(f *finding) string {
	if f.where == unseen && f.check == restoreCheck {
		return "Restore must recreate all that the snapshot holds. " + rn.unseenReason()
	}
	if f.where == unseen {
		return f.check.reason + "\n" + rn.unseenReason()
	}
	if f.failure != nil && !f.check.alwaysExplain {
		return ""
	}
	if f.where == inBytes {
		text := "That is allowed if they hold the same state. It is often the order of a map in an encoder, " +
			"and makes snapshots hard to compare: Options.SameBytes forbids it."
		if rn.State == nil {
			text += "\nThis comparison cannot judge state that the test skips in memory; Options.State makes it visible."
		}
		return text
	}
	if f.check.name == "again" {
		for _, d := range f.differences {
			if text := likelyCause(d); text != "" {
				return text
			}
		}
	}
	return f.check.reason + rn.ignoreHint(f)
}

// ignoreHint returns a hint that shows the Options.Ignore pattern for the finding's first difference, or "" if that has
// no path.
func (rn *runner) ignoreHint(f *finding) string {
	if len(f.differences) == 0 || f.differences[0].Kind == "" {
		return ""
	}
	root := ""
	if f.where == inAnswers {
		root = answerRoot
	}
	place := rn.ignorePattern(root, f.differences[0], f.script)
	literal := strconv.Quote(place)
	if strings.Contains(place, `"`) && strconv.CanBackquote(place) {
		literal = "`" + place + "`"
	}
	return "\nIf replicas need not agree on it: Options{Ignore: []string{" + literal + "}}."
}

// commands writes the numbered list of commands that reproduce a finding, with a line at the position of the snapshot.
// For a cluster, it writes the scenario instead.
func (rn *runner) commands(b *strings.Builder, f *finding) {
	if f.scenario != nil {
		f.writeScenario(b)
		return
	}
	n, line := f.script.commands(), 0
	switch {
	case n == 0 && f.generated > 0:
		b.WriteString("no command is needed to show it\n")
	case f.generated > n:
		fmt.Fprintf(b, "commands that show it (%d of %d were enough):\n", n, f.generated)
	case n > 0:
		fmt.Fprintf(b, "commands that show it:\n")
	}
	step := func(text string) {
		if line++; line <= shownCommands {
			fmt.Fprintf(b, "    %2d  %s\n", line, text)
		}
	}
	for i := range len(f.script.entries) + 1 {
		if i == f.script.cut && f.check.snapshots {
			step(f.check.step())
		}
		if i < len(f.script.entries) {
			step(rn.describe(f.script.entries[i]))
		}
	}
	if line > shownCommands {
		fmt.Fprintf(b, "        and %d more\n", line-shownCommands)
	}
	if rn.Describe == nil && slices.ContainsFunc(f.script.entries, func(e entry) bool { return !e.membership && !utf8.Valid(e.data) }) {
		b.WriteString("        (Options.Describe can say commands in words)\n")
	}
}

// writeScenario lists the steps of a cluster's scenario.
func (f *finding) writeScenario(b *strings.Builder) {
	fmt.Fprintf(b, "what shows it (%d of %s were enough):\n", len(f.scenario), plural.Of(f.generated, "step"))
	for i, text := range f.scenario {
		if i == 2*shownCommands {
			fmt.Fprintf(b, "        and %d more\n", len(f.scenario)-i)
			break
		}
		fmt.Fprintf(b, "    %2d  %s\n", i+1, text)
	}
}

func (w *check) step() string {
	switch w.name {
	case "failed snapshot":
		return "(snapshots, failed or given up)"
	case "restart":
		return "(restart without a snapshot; the commands above are applied again)"
	case "restart with a snapshot":
		return "(snapshot; some of the next commands; restart, restore)"
	case "meanwhile":
		return "(snapshot; it is written while the next commands are applied, and then restored)"
	}
	return "(snapshot, restore)"
}

// line returns the line number, in the report, of the entry whose responses differ.
func (f *finding) line() int {
	if f.check.snapshots && f.entry >= f.script.cut {
		return f.entry + 2
	}
	return f.entry + 1
}

func (rn *runner) describe(e entry) string {
	if e.membership {
		return "(a change of the cluster's members)"
	}
	text := string(e.data)
	if rn.Describe != nil {
		text = rn.Describe(e.data)
	}
	if text == "" || text != strings.TrimSpace(text) || !readable([]byte(text)) {
		text = strconv.Quote(text)
	}
	if len(text) > shownCommand { // cut out the middle: the command's key may be at either end
		text = strings.ToValidUTF8(text[:shownCommand/2], "") + " ... " + strings.ToValidUTF8(text[len(text)-shownCommand/2:], "")
	}
	return text
}

// readable reports whether data can be printed on one line without escaping.
func readable(data []byte) bool {
	return utf8.Valid(data) && !bytes.ContainsFunc(data, func(r rune) bool { return !unicode.IsPrint(r) })
}
