package chaos

import (
	"fmt"
	"strings"
	"text/tabwriter"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// reasoner is a Caller that can explain the outcome of its last call.
type reasoner interface{ Reason() string }

// replier is a Caller that has the reply to its last call.
type replier interface{ Reply() []byte }

const (
	endRefused = "refused"
	endUnknown = "unknown"
)

// maxMethodRows is the maximum number of rows that MethodTable prints.
const maxMethodRows = 60

// MethodTable formats the outcomes and reasons of each method's calls as a blank line and a table. It returns "" if
// there are no calls. render spells the names and reasons.
func MethodTable(calls []check.CallCount, render func(wording.Text) string) string {
	if len(calls) == 0 {
		return ""
	}
	var text, b strings.Builder
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "\nMETHOD\tENDED\tCALLS\tCOMMONEST REASON")
	last := ""
	for _, e := range calls[:min(len(calls), maxMethodRows)] {
		method := render(wording.Titled(e.Title()))
		if e.Title() == last {
			method = ""
		}
		last = e.Title()
		reason := render(wording.Outcome(e.Ended, e.ShortReason()))
		if e.Errors > 0 {
			reason = number(e.Errors) + " with an error: " + reason
		}
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\n", method, e.Ended, number(e.Calls), reason)
	}
	table.Flush() // writes to memory
	for line := range strings.Lines(text.String()) {
		b.WriteString(strings.TrimRight(line, " \n") + "\n")
	}
	if more := len(calls) - maxMethodRows; more > 0 {
		fmt.Fprintf(&b, "and %d more rows: --json has them\n", more)
	}
	return b.String()
}
