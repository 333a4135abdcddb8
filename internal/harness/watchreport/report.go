// Package watchreport is the outcome of one poll under package watchcheck, and its form in a history. It is separate so
// that the checkers of histories need no state machine.
//
// A report is recorded as an inspection, since a replica may send its parent only events that every release reads.
package watchreport

import (
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/history"
)

// The texts of the events. A violation follows the first, after a colon.
const (
	judgedText  = "poll of a watch"
	skippedText = judgedText + ", not judged"
)

// Report is the outcome of one poll.
type Report struct {
	// IsJudged is false if too many polls were waiting.
	IsJudged bool
	// Violation and Warning are sentences without a final period, or "".
	Violation, Warning string
}

// Record adds the report to a history. record must set the events' node.
func (r Report) Record(record func(history.Event)) {
	e := history.Event{Kind: history.Inspected, Outcome: history.OK, Text: judgedText}
	if r.Violation != "" {
		e.Outcome = history.Refused
		e.Text += ": " + r.Violation
	} else if !r.IsJudged {
		e.Text = skippedText
	}
	record(e)

	if r.Warning != "" {
		record(history.Event{Kind: history.Note, Text: "warning: " + r.Warning})
	}
}

// Of returns the report that an event records, without its warning, and whether there is one.
func Of(e *history.Event) (r Report, ok bool) {
	if e.Kind != history.Inspected || !strings.HasPrefix(e.Text, judgedText) {
		return r, false
	}
	_, r.Violation, _ = strings.Cut(e.Text, ": ")
	r.IsJudged = e.Text != skippedText
	return r, true
}
