package clustertest

import (
	"fmt"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/goterms"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// A call has a stored spelling, with the module's names and JSON. Saved cases are compared in it.
// A failure shows the calls of a Go package as the commands do.

// format returns a call in its stored spelling, such as acquire("L", "alice").
func (m *method) format(arg []byte) string { return m.title + "(" + shorten(m.FormatArgs(arg)) + ")" }

// show returns a call for a reader, such as Acquire("L", "alice").
func (m *method) show(arg []byte) string {
	if m.printer == nil {
		return m.format(arg)
	}
	return strings.TrimSuffix(m.title, m.name) + m.printer.Call(m.name, arg)
}

// sourceTitle returns the title with the method's name in the source.
func (m *method) sourceTitle() string {
	return strings.TrimSuffix(m.title, m.name) + m.terms[m.program.Name].Method(m.name)
}

// call returns a call in both spellings.
func (m *method) call(arg []byte) wording.Text { return wording.Variant(m.format(arg), m.show(arg)) }

// showResult returns the result of a call for a list of calls.
func (m *method) showResult(r *fsm.Result) string {
	reply := replyOf(m, r, nil)
	switch {
	case m.printer == nil:
	case reply.err == nil:
		return m.printer.Reply(m.name, reply.data)
	case r.Status == fsm.StatusTrapped:
		return shorten("error: " + m.terms.Render(wording.Answer(reply.err.Error())))
	}
	return shorten(reply.String())
}

// disagreement returns the reply of a call and the one that the model expects, in both spellings.
func (m *method) disagreement(got Reply, want *expectation) wording.Text {
	const most = 4096 // characters of each reply
	lines := func(got, want string) string { return fmt.Sprintf(" got: %.*s\nwant: %.*s", most, got, most, want) }
	stored := lines(got.String(), want.text)
	if _, isJSON := m.JSONReply(got.data); m.printer == nil || isJSON { // a conversion could hide the difference
		return wording.Verbatim(stored)
	}

	shownGot, shownWant := got.String(), want.text
	if got.err == nil {
		shownGot = m.printer.Reply(m.name, got.data)
	}
	if want.reply != nil {
		shownWant = m.printer.Reply(m.name, want.reply)
	}

	// The printer cuts long values, which may hide the difference.
	if shownGot == shownWant || strings.Contains(shownGot+shownWant, "…") {
		return wording.Verbatim(stored)
	}
	return wording.Variant(stored, lines(shownGot, shownWant))
}

// show returns the failure's text for a reader.
func (f *failure) show(terms goterms.Terms) string { return terms.Render(f.Parts.Edited(f.Text)) }

// withText sets the text of f, and returns f.
func (f *failure) withText(text wording.Text) *failure {
	f.Text = text.String()
	f.Parts = text
	return f
}

// shorten limits the text of a value in a list of calls.
func shorten(text string) string {
	const most = 200
	if len(text) <= most {
		return text
	}
	return fmt.Sprintf("%s… (%d bytes)", strings.ToValidUTF8(text[:most], ""), len(text))
}
