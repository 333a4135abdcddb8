package report

import (
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/goterms"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/calltext"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// CallsBefore returns the last calls before a violation of a property, a test or a model, one a line and in the order
// of the log. It reads them from the history in dir. For any other violation it returns nil.
func CallsBefore(dir string, v *check.Violation) (lines []string, err error) {
	if !ofApplication(v) {
		return nil, nil
	}
	err = scanHistory(dir, func(s *history.Scanner) error {
		l := newCallList(s.Header(), v)
		for s.Next() {
			l.observe(s.Event())
		}
		lines = l.lines(readInterfaces(dir))
		return nil
	})
	return lines, err
}

// callLists holds the lists of a page: one for each violation that has calls and, under nil, the newest calls.
type callLists map[*check.Violation]*callList

func newCallLists(h history.Header, verdict check.Verdict) callLists {
	lists := callLists{nil: newCallList(h, nil)}
	for _, v := range violations(verdict) {
		if ofApplication(v) || len(v.Calls) > 0 {
			lists[v] = newCallList(h, v)
		}
	}
	return lists
}

func (lists callLists) observe(e *history.Event) {
	for _, l := range lists {
		l.observe(e)
	}
}

func (lists callLists) lines(types interfaces) map[*check.Violation][]string {
	all := map[*check.Violation][]string{}
	for v, l := range lists {
		all[v] = l.lines(types)
	}
	return all
}

// isHousekeeping reports whether a run makes a call for its own purposes: to open a session, or to keep rounds coming
// while a user's command makes the calls.
func isHousekeeping(invoked *history.Event, h history.Header) bool {
	return invoked.Kind == history.Invoked && (invoked.Text == ":"+fsm.KindOpenSession.String() ||
		h.Command != "" && !invoked.Command && invoked.Text == fsm.ManagementCanister+".raw_rand")
}

// lines finishes the list and formats it in columns. Canisters are named only if there are several.
func (l *callList) lines(types interfaces) []string {
	if l.header.Format == 1 { // it has no arguments and replies
		return nil
	}
	calls := l.finish()
	canisters := map[string]bool{}
	for _, c := range calls {
		if c.invoked.Kind == history.Invoked {
			canister, _, _ := types.split(c.invoked.Text)
			canisters[canister] = true
		}
	}
	var table strings.Builder
	w := tabwriter.NewWriter(&table, 0, 0, 2, ' ', 0)
	for _, c := range calls {
		round, sender := "", fmt.Sprintf("client %d", c.invoked.Client)
		if c.placed {
			round = fmt.Sprintf("round %d", c.round)
		}
		if c.invoked.Command {
			sender = "command"
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", history.Clock(c.invoked.At), round, sender, c.text(types, len(canisters) > 1))
	}
	_ = w.Flush() // a Builder does not fail
	return slices.Collect(strings.FieldsFuncSeq(table.String(), func(r rune) bool { return r == '\n' }))
}

// text formats the call and its result, as in: acquire("L", "alice") → busy. It has no control characters.
func (c *call) text(types interfaces, withCanister bool) string {
	if c.invoked.Kind == history.Logged {
		return "logs " + calltext.Plain(c.invoked.Text)
	}
	canister, method, isMethod := types.split(c.invoked.Text)
	d := types.byName[canister]
	text := types.callText(canister, method, []byte(c.invoked.Data.Bytes))
	if !isMethod {
		d, text = nil, types.style(canister).Call(method, []byte(c.invoked.Data.Bytes), nil)
	}
	if size := c.invoked.Data.Size; size != 0 {
		text = fmt.Sprintf("%s(<%d bytes>)", calltext.Plain(method), size)
	}
	switch {
	case !isMethod && canister != "":
		text = calltext.Plain(canister) + ":" + text
	case withCanister && canister != "":
		text = calltext.Plain(canister) + "." + text
	}
	if c.invoked.Class == history.StaleQuery {
		text = "stale " + text
	}
	if c.invoked.Caller != "" {
		text += " as " + calltext.Plain(c.invoked.Caller)
	}
	return text + " → " + c.result(types.terms, func(v history.Value) string {
		switch {
		case v.Size != 0:
			return fmt.Sprintf("<%d bytes>", v.Size)
		case v.Bytes == "":
			return "<empty>"
		}
		return types.style(canister).Reply(method, []byte(v.Bytes), d)
	})
}

// result formats the call's outcome, with format for a reply.
func (c *call) result(terms goterms.Terms, format func(history.Value) string) string {
	switch {
	case c.returned.Outcome == history.OK && c.returned.Text == fsm.StatusReplied.String():
		return format(c.returned.Data)
	case c.returned.Outcome == history.OK:
		return "<" + calltext.Plain(terms.Render(wording.Answer(c.returned.Text))) + ">"
	case c.executed.Data != history.Value{}:
		return format(c.executed.Data) + " <not received>"
	case c.placed:
		return "<ran, but got no answer>"
	case c.mayHaveRun || c.open > 0:
		return "<no answer>"
	}
	return "<refused: " + calltext.Plain(c.returned.Text) + ">"
}
