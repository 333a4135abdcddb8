package fsmtest

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

const (
	shownDifferences = 5
	shownCommands    = 20
)

// report tells a finding to the owner of the machine.
func (g *game) report(f *finding) string {
	var b strings.Builder
	b.WriteString(g.headline(f))
	if len(f.differences) > 0 {
		b.WriteString(":")
	}
	b.WriteByte('\n')
	for i, d := range f.differences {
		if i == shownDifferences {
			fmt.Fprintf(&b, "    and %s\n", count(len(f.differences)-i, "other place", "other places"))
			break
		}
		before, after := d.sides()
		place := strings.TrimPrefix(d.path, ".")
		switch {
		case place != "":
		case f.call != nil:
			place = "the answer"
		default:
			place = "the value"
		}
		if len(f.way.sides[0])+len(f.way.sides[1])+len(before)+len(after) < 60 {
			fmt.Fprintf(&b, "    %s:  %s %s,  %s %s\n", place, before, f.way.sides[0], after, f.way.sides[1])
		} else {
			fmt.Fprintf(&b, "    %s:\n        %s:  %s\n        %s:  %s\n", place, f.way.sides[0], before, f.way.sides[1], after)
		}
	}
	g.commands(&b, f)
	if len(f.dropped) > 0 {
		fmt.Fprintf(&b, "With all commands, this differs too: %s", strings.TrimPrefix(f.dropped[0].path, "."))
		if len(f.dropped) > 1 {
			fmt.Fprintf(&b, ", and %s", count(len(f.dropped)-1, "other place", "other places"))
		}
		b.WriteByte('\n')
	}
	if text := f.reason(); text != "" {
		b.WriteString(text + "\n")
	}
	return b.String()
}

func (g *game) headline(f *finding) string {
	switch {
	case f.trouble != nil && f.trouble.entry >= 0:
		text := fmt.Sprintf("%s failed at the last command below: %s", f.trouble.during, f.trouble.text)
		if f.trouble.stack != "" {
			text += "\n    at " + f.trouble.stack
		}
		return text + "\n    Every replica would stop there, and again after each restart."
	case f.trouble != nil:
		text := fmt.Sprintf("%s failed: %s", f.trouble.during, f.trouble.text)
		if f.trouble.stack != "" {
			text += "\n    at " + f.trouble.stack
		}
		return text
	case f.where == inBytes:
		return "snapshots of equal machines have different bytes, and restore the same state"
	case f.call != nil:
		return fmt.Sprintf("%s; one is %q, on n%d", f.way.headline, g.describe(entry{data: f.call.operation}), f.call.replica)
	case f.where == inAnswers && f.story != nil:
		return fmt.Sprintf("%s; Apply answers %q with another result", f.way.headline, g.describe(f.script.entries[f.entry]))
	case f.where == inAnswers:
		return f.way.headline + "; Apply answers command " + strconv.Itoa(f.line()) + " with another result"
	case f.where == inSnapshot && f.story != nil:
		return f.way.headline
	case f.where == inSnapshot:
		return f.way.headline + ", and so does what their snapshots restore"
	case f.where == afterwards && f.way.pastime:
		return f.way.headline + " in memory; neither answers nor snapshots show it"
	case f.where == afterwards && f.way.snapshots:
		return f.way.headline + ", and some commands later there is this"
	}
	return f.way.headline
}

func (f *finding) reason() string {
	if f.trouble != nil && !f.way.explains {
		return ""
	}
	if f.where == inBytes {
		return "That is allowed. It is often the order of a map in an encoder, and makes snapshots hard to compare: Options.SameBytes forbids it."
	}
	if f.way.name == "again" {
		for _, d := range f.differences {
			if text := suspect(d); text != "" {
				return text
			}
		}
	}
	text := f.way.reason
	return text + f.ignoring()
}

// ignoring says how to leave out the first difference, if it has a name.
func (f *finding) ignoring() string {
	if len(f.differences) == 0 || f.differences[0].kind == "" {
		return ""
	}
	place := strings.TrimPrefix(f.differences[0].kind, ".")
	if f.where == inAnswers {
		place = "answer" + f.differences[0].kind
	}
	return fmt.Sprintf("\nIf replicas need not agree on it: Options{Ignore: []string{%q}}.", place)
}

// commands lists the entries that show a finding, with the snapshot where it was taken.
func (g *game) commands(b *strings.Builder, f *finding) {
	if f.story != nil {
		f.tellStory(b)
		return
	}
	n, line := f.script.commands(), 0
	switch {
	case f.drawn > n:
		fmt.Fprintf(b, "commands that show it (%d of %d were enough):\n", n, f.drawn)
	case n > 0:
		fmt.Fprintf(b, "commands that show it:\n")
	}
	step := func(text string) {
		if line++; line <= shownCommands {
			fmt.Fprintf(b, "    %2d  %s\n", line, text)
		}
	}
	for i := range len(f.script.entries) + 1 {
		if i == f.script.cut && f.way.snapshots {
			step(f.way.step())
		}
		if i < len(f.script.entries) {
			step(g.describe(f.script.entries[i]))
		}
	}
	if line > shownCommands {
		fmt.Fprintf(b, "        and %d more\n", line-shownCommands)
	}
	if g.Describe == nil && slices.ContainsFunc(f.script.entries, func(e entry) bool { return !e.membership && !readable(e.data) }) {
		b.WriteString("        (Options.Describe can say commands in words)\n")
	}
}

// tellStory lists what was done to a cluster.
func (f *finding) tellStory(b *strings.Builder) {
	fmt.Fprintf(b, "what shows it (%d of %s were enough):\n", len(f.story), count(f.drawn, "step", "steps"))
	for i, text := range f.story {
		if i == 2*shownCommands {
			fmt.Fprintf(b, "        and %d more\n", len(f.story)-i)
			break
		}
		fmt.Fprintf(b, "    %2d  %s\n", i+1, text)
	}
}

func (w *way) step() string {
	switch w.name {
	case "failed snapshot":
		return "(snapshots, failed or given up)"
	case "meanwhile":
		return "(snapshot; it is written while the next commands are applied, and then restored)"
	}
	return "(snapshot, restore)"
}

// line returns the number under which a report lists the entry that was answered differently.
func (f *finding) line() int {
	if f.way.snapshots && f.entry >= f.script.cut {
		return f.entry + 2
	}
	return f.entry + 1
}

func (g *game) describe(e entry) string {
	if e.membership {
		return "(a change of the cluster's members)"
	}
	text := ""
	switch {
	case g.Describe != nil:
		text = g.Describe(e.data)
	case readable(e.data):
		text = string(e.data)
	default:
		text = hex.EncodeToString(e.data)
	}
	if len(text) > 160 {
		text = strings.ToValidUTF8(text[:157], "") + "..."
	}
	return strings.ReplaceAll(text, "\n", " ")
}

func readable(data []byte) bool {
	return utf8.Valid(data) && strings.IndexFunc(string(data), func(r rune) bool { return !unicode.IsPrint(r) && !unicode.IsSpace(r) }) < 0
}
