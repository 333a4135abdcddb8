package watchreport

import (
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/history"
)

// The texts of the events. A violation or a warning follows, after a colon.
const (
	judgedText  = "poll of a watch"
	skippedText = judgedText + ", not judged"
)

// Report is the outcome of one poll.
type Report struct {
	// IsJudged is false for one of the SkipReasons.
	IsJudged bool
	// Violation and Warning are sentences without a final period, or "".
	Violation, Warning string
}

// Event returns the report's event, without its node. A violation displaces the warning.
func (r Report) Event() history.Event {
	e := history.Event{Kind: history.Inspected, Outcome: history.OK, Text: judgedText}
	if !r.IsJudged {
		e.Text = skippedText
	}

	if r.Violation != "" {
		e.Outcome = history.Refused
		e.Text += ": " + r.Violation
	} else if r.Warning != "" {
		e.Text += ": " + r.Warning
	}
	return e
}

// Of is the inverse of Event. It reports false for any other event.
func Of(e *history.Event) (r Report, ok bool) {
	if e.Kind != history.Inspected || !strings.HasPrefix(e.Text, judgedText) {
		return r, false
	}

	kind, sentence, _ := strings.Cut(e.Text, ": ")
	r.IsJudged = kind != skippedText
	if e.Outcome == history.Refused {
		r.Violation = sentence
	} else {
		r.Warning = sentence
	}
	return r, true
}
