package goterms

import (
	"strings"

	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// Render spells a text for a reader: the subject locks.invariant_one_holder is locks.InvariantOneHolder.
func (t Terms) Render(text wording.Text) string {
	if len(t) == 0 {
		return text.String()
	}
	return t.spell(text)
}

// Prose renders a text that has nothing of the user's in it, such as a heading.
func (t Terms) Prose(words string) string { return t.Render(wording.Words(words)) }

// InGo is like Render, but assumes that the text is about a Go package.
func InGo(text wording.Text) string { return Terms(nil).spell(text) }

var programWords = strings.NewReplacer("canister", "program", "Canister", "Program")

func (t Terms) spell(text wording.Text) string {
	var b strings.Builder
	for _, p := range text {
		switch p.Kind {
		case wording.KindWords:
			b.WriteString(programWords.Replace(p.Stored))
		case wording.KindMethod:
			b.WriteString(t.title(p.Stored))
		case wording.KindVariant:
			b.WriteString(p.InGo)
		default:
			b.WriteString(p.Stored)
		}
	}
	return b.String()
}

// title spells PROGRAM.METHOD. A program's name may have dots, but that of a Go method has none.
func (t Terms) title(title string) string {
	name, method, found := strings.CutLast(title, ".")
	if !found {
		return title
	}
	return name + "." + t[name].Method(method)
}

// trapStart begins the line that a replica logs for a trap: "trapped in EXPORT: TEXT", and then a line for each frame.
const trapStart = "trapped in canister_"

// IsTrapLine reports whether a program's log line is a replica's report of a trap.
func IsTrapLine(line string) bool { return strings.HasPrefix(line, trapStart) }

// TrapLine renders such a line, or one on running out of fuel, if the named program is a Go package.
func (t Terms) TrapLine(name, line string) string {
	status, rest, _ := strings.Cut(line, " in canister_")
	export, text, found := strings.Cut(rest, ": ")
	hasFailed := status == "trapped" || status == "out of fuel"
	if !hasFailed || !found || !t.IsGo(name) {
		return line
	}

	method := export
	for _, kind := range []string{"update_", "update ", "query_", "query "} {
		if bare, ok := strings.CutPrefix(export, kind); ok {
			method = bare
		}
	}

	// The outermost frames are the module's export, which the source does not have.
	for {
		last := strings.LastIndexByte(text, '\n')
		if last < 0 || !strings.HasPrefix(text[last:], "\nat canister_") {
			break
		}
		text = text[:last]
	}
	return status + " in " + t[name].Method(method) + ": " + t.Render(wording.Outcome(status, text))
}
