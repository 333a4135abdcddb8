package history

import (
	"strings"
)

// This file has the outcome of one poll under package watchcheck, and its form in a history. It is not in that package,
// so that the checkers of histories need no state machine.
//
// A report is recorded as an inspection, since a replica may send its parent only events that every release reads.

// The texts of the events. A violation or a warning follows, after a colon.
const (
	watchJudgedText  = "poll of a watch"
	watchSkippedText = watchJudgedText + ", not judged"
)

// WatchReport is the outcome of one poll.
type WatchReport struct {
	// IsJudged is false for one of the WatchSkipReasons.
	IsJudged bool
	// Violation and Warning are sentences without a final period, or "".
	Violation, Warning string
}

// Event returns the report's event, without its node. A violation displaces the warning.
func (r WatchReport) Event() Event {
	e := Event{Kind: Inspected, Outcome: OK, Text: watchJudgedText}
	if !r.IsJudged {
		e.Text = watchSkippedText
	}

	if r.Violation != "" {
		e.Outcome = Refused
		e.Text += ": " + r.Violation
	} else if r.Warning != "" {
		e.Text += ": " + r.Warning
	}
	return e
}

// WatchReportOf is the inverse of Event. It reports false for any other event.
func WatchReportOf(e *Event) (r WatchReport, ok bool) {
	if e.Kind != Inspected || !strings.HasPrefix(e.Text, watchJudgedText) {
		return r, false
	}

	kind, sentence, _ := strings.Cut(e.Text, ": ")
	r.IsJudged = kind != watchSkippedText
	if e.Outcome == Refused {
		r.Violation = sentence
	} else {
		r.Warning = sentence
	}
	return r, true
}
