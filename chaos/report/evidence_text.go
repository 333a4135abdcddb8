package report

import (
	"cmp"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// This file returns the evidence of a chaos run with its parts kept apart, for the terminal and the page.
// Histories and verdicts store it as strings, so each function reads only the fields whose layout Lockstep decides.

// EventText returns e.Words.
func EventText(e *history.Event) wording.Text { return wording.Within(e.Words(), eventParts(e)) }

// EventTexts returns the texts of the events in a verdict's findings, and in c unless that is nil.
func EventTexts(findings []check.Finding, c *check.Certain) (texts []wording.Text) {
	var events []history.Event
	for _, f := range findings {
		if v := f.Violation; v != nil {
			events = slices.Concat(events, v.Evidence, v.Before)
		}
	}
	if c != nil {
		events = append(events, c.Events...)
		for _, e := range []*history.Event{c.Entry, c.Next, c.Origin} {
			if e != nil {
				events = append(events, *e)
			}
		}
	}

	for i := range events {
		texts = append(texts, eventParts(&events[i]))
	}
	return texts
}

// eventParts returns e.Text with its parts, or nil if it has none.
func eventParts(e *history.Event) (text wording.Text) {
	switch {
	case e.Kind == history.Judged:
		text = wording.Property(e.Text)
	case e.Kind == history.Invoked, e.Kind == history.Executed:
		text = wording.Titled(e.Text)
	case e.Kind == history.Returned && e.Outcome == history.OK:
		text = wording.Answer(e.Text)
	case e.Kind == history.Note:
		text = wording.Ended(strings.TrimPrefix(e.Text, "warning: "))
	}
	return text
}

// ViolationText returns the result of String for a violation of the verdict v.
func ViolationText(v *check.Verdict, violation *check.Violation) wording.Text {
	return wording.Within(violation.String(), wording.Of(v, violation.Sentence))
}

// CertainText returns c.String.
func CertainText(c *check.Certain) wording.Text {
	var events []wording.Text
	for i := range c.Events {
		events = append(events, EventText(&c.Events[i]))
	}

	later := slices.DeleteFunc([]*history.Event{c.Entry, c.Next}, func(e *history.Event) bool { return e == nil })
	slices.SortStableFunc(later, func(a, b *history.Event) int { return cmp.Compare(a.At, b.At) })
	if c.Origin != nil {
		later = append(later, c.Origin)
	}
	for _, e := range later {
		events = append(events, EventText(e))
	}
	return wording.Within(c.String(), events...)
}

// WhereText returns a line of check.Violation.Where, which package replay has written.
func WhereText(line string) wording.Text {
	if rest, ok := strings.CutPrefix(line, "canister "); ok {
		return wording.Concat(wording.Words("canister "), wording.Verbatim(rest))
	}

	// As in: message 1 of 2: update kv.put, number 3 of session 4, 9 bytes of argument: "DIDL…"
	place, message, _ := strings.Cut(line, ": ")
	kind, call, isCall := strings.Cut(message, " ")
	if !isCall || !strings.HasPrefix(place, "message ") {
		return wording.Verbatim(line)
	}
	title, _, _ := strings.Cut(call, ",")
	details, argument, _ := strings.Cut(call[len(title):], ": ")
	text := wording.Concat(wording.Verbatim(place+": "+kind+" "), wording.Method(title), wording.Verbatim(details))

	// The lists of calls show an encoded argument decoded.
	if strings.HasPrefix(argument, `"DIDL`) {
		return wording.Concat(text, wording.Variant(": "+argument, ""))
	}
	return text.Edited(line)
}
