package drillcmd

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/drill"
	"github.com/lockstep-raft/lockstep/chaos/goterms"
	"github.com/lockstep-raft/lockstep/chaos/story"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/internal/text/display"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// The files *report*.go present the results of `cluster drill`: as text, as one HTML page, as JSON, and as JUnit cases.
//
//	drill.Result ──▶ rows ──▶ drillReport.PrintDrill, WritePage, Case
//	all results  ──▶ drillReport.Verdict, Sentence ──▶ PrintSummary, WritePage, the exit code
//	raftdrill.Result ──▶ raftReport, which does the same for `cluster drill raft`
//
// The text and the page show the same rows. Text from canisters is escaped on the page, and never starts a line of the
// output, where it could be mistaken for a verdict.

// drillReport holds the results of the drills of one command.
type drillReport struct {
	// Stories has the story of each drill in which a property of a Go program was false, by the drill's name.
	Stories map[string]*story.Story
	// Subject names the user's modules or state. It is empty if the drills ran only their own canisters.
	Subject string    `json:"subject,omitempty"`
	Seed    uint64    `json:"seed"`
	Started time.Time `json:"started"`
	// Results has the drills that ran, in order. NotRun names those that an interruption prevented.
	Results     []drill.Result `json:"drills"`
	NotRun      []string       `json:"not_run,omitempty"`
	Interrupted bool           `json:"interrupted,omitempty"`
	// NotJudged says why no property of the user's canisters is checked, if that is so.
	NotJudged string `json:"-"`
	// Several is set if the command runs more than one drill. The text then has their warnings once, in the summary.
	Several bool `json:"-"`
	// Flags are the flags that repeat a drill, as text for a shell, with a leading space.
	Flags string `json:"-"`
	// Terms word the text, the page and the JUnit cases for a user with Go packages.
	Terms goterms.Terms `json:"-"`
}

// Verdict returns the verdict of all drills together. It is Skipped only if all were skipped.
func (r *drillReport) Verdict() verdict.Verdict {
	worst := verdict.Skipped
	if r.Interrupted {
		worst = verdict.Undecided
	}
	for _, result := range r.Results {
		if result.Verdict != verdict.Skipped {
			worst = verdict.Worst(result.Verdict, worst)
		}
	}
	return worst
}

// Sentence explains the verdict.
func (r *drillReport) Sentence() wording.Text {
	total := uint64(len(r.Results) + len(r.NotRun))
	text := fmt.Sprintf("%d of %s passed", len(r.named(verdict.Passed)), display.Count(total, "drill"))
	if r.Subject != "" {
		text += " on " + r.Subject
	}
	text += "."
	if slowest := r.slowest(); slowest != nil && r.Verdict() == verdict.Passed {
		text += fmt.Sprintf(" The longest recovery took %s (%s).", drill.Span(slowest.Repair), slowest.Name)
	}
	for _, group := range []struct {
		label string
		names []string
	}{
		{"Violation in", r.named(verdict.Violation)},
		{"Error in", r.named(verdict.Error)},
		{"Undecided:", r.named(verdict.Undecided)},
		{"Skipped:", r.named(verdict.Skipped)},
		{"Not run:", r.NotRun},
	} {
		if len(group.names) > 0 {
			text += fmt.Sprintf(" %s %s.", group.label, strings.Join(group.names, ", "))
		}
	}
	return wording.Concat(wording.Verbatim(text), r.remarks())
}

// remarks returns the reason for the verdict and the limits of a pass, each with a leading space.
func (r *drillReport) remarks() wording.Text {
	worst, text := r.Verdict(), ""
	if i := slices.IndexFunc(r.Results, func(d drill.Result) bool { return d.Verdict == worst }); i >= 0 &&
		worst != verdict.Passed {
		d, where := &r.Results[i], ""
		if len(r.Results)-len(r.named(verdict.Passed)) > 1 {
			where = " in " + d.Name
		}
		line, _, _ := strings.Cut(d.Reason, "\n")
		return wording.Format(" Reason%s: %s.", where, wording.Of(d, d.Reason).Edited(strings.TrimSuffix(line, ".")))
	} else if r.Interrupted {
		text = " The command was interrupted."
	}
	if worst != verdict.Passed {
		return wording.Verbatim(text)
	}

	if slices.ContainsFunc(r.Results, func(d drill.Result) bool { return len(warnings(&d)) > 0 }) {
		text += " See the warnings."
	}
	if r.Subject == "" {
		text += " Only built-in canisters ran: use --module or --data for yours."
	} else if r.NotJudged != "" {
		text += " " + r.NotJudged
	}
	return wording.Verbatim(text)
}

// named returns the names of the drills with a verdict.
func (r *drillReport) named(v verdict.Verdict) (names []string) {
	for _, result := range r.Results {
		if result.Verdict == v {
			names = append(names, result.Name)
		}
	}
	return names
}

// slowest returns the drill with the longest recovery, or nil if none recovered.
func (r *drillReport) slowest() (slowest *drill.Result) {
	for i := range r.Results {
		if d := &r.Results[i]; d.Recovered != "" && (slowest == nil || d.Repair > slowest.Repair) {
			slowest = d
		}
	}
	return slowest
}

// MarshalJSON adds the verdict and its sentence to the fields.
func (r *drillReport) MarshalJSON() ([]byte, error) {
	type fields drillReport
	return json.Marshal(struct {
		Verdict  verdict.Verdict `json:"verdict"`
		Sentence string          `json:"sentence"`
		*fields
	}{r.Verdict(), r.Sentence().String(), (*fields)(r)})
}
