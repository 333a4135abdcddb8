package drillcmd

import (
	"fmt"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/drill"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/internal/text/display"
	"github.com/lockstep-raft/lockstep/internal/text/textfile"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// row is one labelled statement about a drill.
type row struct {
	Label, Text string
	// Verbatim marks a path, a command or a story, which is never wrapped.
	Verbatim  bool
	isWarning bool
}

// warningPrefix starts those of a drill's facts that are warnings.
const warningPrefix = "WARNING: "

// rows returns the account of a drill: the disaster, the recovery, the checks, and how to follow up on a failure.
func (r *drillReport) rows(d *drill.Result) (rows []row) {
	render := func(stored string) string { return r.Terms.Render(wording.Of(d, stored)) }
	add := func(label, text string) {
		if text != "" {
			rows = append(rows, row{Label: label, Text: text})
		}
	}
	add("destroyed", d.Destroyed)
	if d.Recovered != "" {
		add("recovered", fmt.Sprintf("in %s: %s", drill.Span(d.Repair), d.Recovered))
	} else if d.Destroyed != "" {
		add("recovered", "not confirmed")
	}
	for _, fact := range d.Facts {
		if !strings.HasPrefix(fact, warningPrefix) {
			add("observed", render(fact))
		}
	}
	if d.Verdict == verdict.Passed {
		add("checked", d.Compared.String())
	}
	add("program", r.Terms.Render(replies(d)))
	add("judged", Properties(d.Properties, r.NotJudged))
	for _, warning := range warnings(d) {
		rows = append(rows, row{Label: "program", Text: render(warning), isWarning: true})
	}
	if strings.HasPrefix(d.Reason, check.Properties+": ") { // its line breaks are the program's
		add("reason", textfile.Escape(render(d.Reason), ""))
	} else {
		add("reason", render(d.Reason))
	}
	if lines := r.Stories[d.Name].Lines(); lines != nil {
		rows = append(rows, row{Label: "calls", Text: strings.Join(lines, "\n"), Verbatim: true})
	}
	if d.Folder != "" {
		rows = append(rows, row{Label: "evidence", Text: d.Folder, Verbatim: true})
	}
	if d.Verdict.ExitCode() != 0 {
		rows = append(rows, row{Label: "again", Text: r.again(d.Name), Verbatim: true})
	}
	return rows
}

// again returns the command that repeats a drill.
func (r *drillReport) again(name string) string { return "cluster drill " + name + r.Flags }

// replies says how many of the messages to the user's canisters got a reply, or returns nothing if none was sent.
func replies(d *drill.Result) wording.Text {
	replied, sent := d.Replied()
	if sent == 0 {
		return nil
	}
	text := wording.Format("%d of %s to your canisters got a reply", replied, display.Count(sent, "message"))
	if c := d.Calls[0]; replied == 0 {
		answer := wording.Answer(strings.TrimSuffix(c.Ended+": "+c.ShortReason(), ": "))
		text = wording.Format("%s; %s ended %s", text, wording.Titled(c.Title()), answer)
	}
	return text
}

func warnings(d *drill.Result) (all []string) {
	for _, fact := range d.Facts {
		if strings.HasPrefix(fact, warningPrefix) {
			all = append(all, fact)
		}
	}
	return all
}

// Properties describes f, the result of checking the application's properties: that all were true, or notJudged if none
// was checked. It returns "" if f is nil or has any other result, which the drill's reason reports.
func Properties(f *check.Finding, notJudged string) string {
	switch {
	case f != nil && f.State == check.Unseen:
		return notJudged
	case f != nil && f.State == check.Held && f.Checked == 1:
		return "properties: the only answer was true"
	case f != nil && f.State == check.Held:
		return fmt.Sprintf("properties: all %d %s were true", f.Checked, f.Of)
	}
	return ""
}

// recovery returns the time that a drill's recovery took, or a dash if there was none.
func recovery(d *drill.Result) string {
	if d.Recovered == "" {
		return "-"
	}
	return drill.Span(d.Repair)
}

// CallTitle renders the method of some calls, for the page.
func (r *drillReport) CallTitle(c check.CallCount) string {
	return r.Terms.Render(wording.Titled(c.Title()))
}

// CallReason renders their most common reason.
func (r *drillReport) CallReason(c check.CallCount) string {
	return r.Terms.Render(wording.Outcome(c.Ended, c.ShortReason()))
}
