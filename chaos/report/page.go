package report

import (
	"bytes"
	"cmp"
	_ "embed"
	"encoding/json"
	"fmt"
	"html/template"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/goterms"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/story"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/internal/text/textfile"
)

// pictureTime limits porcupine's search for the diagram, and maxPlanShown the bytes of the plan that are shown.
const (
	pictureTime  = 2 * time.Second
	maxPlanShown = 64 << 10
)

//go:embed page.html
var pageHTML string

//go:embed page.css
var pageCSS string

//go:embed page.js
var pageJS string

//go:embed look.js
var lookJS string

//go:embed around.js
var aroundJS string

var pageTemplate = template.Must(template.New("page").Funcs(template.FuncMap{
	"clock": history.Clock, "doc": check.Doc, "ofApplication": ofApplication,
}).Parse(pageHTML))

// Page holds the contents of a report's HTML page.
type Page struct {
	Plan    string
	Log     *history.Log
	Verdict check.Verdict
	// Died reports whether the directory holds the output of a crashed simulation.
	Died bool
	// Made is the time of the run, or zero if unknown.
	Made time.Time
}

// Render writes the page: one self-contained HTML file.
func Render(w io.Writer, p Page) error {
	lists := newCallLists(p.Log.Header, p.Verdict)
	for i := range p.Log.Events {
		lists.observe(&p.Log.Events[i])
	}
	return renderPage(w, p, extracts{timeline: picture(p.Log, p.Verdict), recent: recentCallsOf(p.Log, p.Verdict),
		lists: lists})
}

// extracts holds what a page shows of a history's events.
type extracts struct {
	timeline   *drawing
	recent     *recentCalls
	lists      callLists
	interfaces interfaces
	// story is that of the false property, or nil.
	story *story.Story
}

// renderPage is like Render, but uses only the header of p.Log and not its events.
func renderPage(w io.Writer, p Page, x extracts) error {
	terms := x.interfaces.terms
	render := renderer{terms, &p.Verdict}
	for i, problem := range x.timeline.Problems {
		x.timeline.Problems[i].Text = terms.Render(problem.parts.Edited(problem.Text))
	}

	data, err := json.Marshal(x.timeline)
	if err != nil {
		return fmt.Errorf("render report: %w", err)
	}
	var calls bytes.Buffer
	if err := x.recent.draw(&calls); err != nil {
		return fmt.Errorf("render report: %w", err)
	}
	embedded, err := json.Marshal(calls.String())
	if err != nil {
		return fmt.Errorf("render report: %w", err)
	}
	lines := x.lists.lines(x.interfaces)
	// The data are put between script tags: json.Marshal escapes <, > and &.
	return pageTemplate.Execute(&textfile.Writer{Raw: w}, map[string]any{
		"Style": template.CSS(pageCSS), "Script": template.JS(pageJS + lookJS + aroundJS), "Data": template.JS(data), "Calls": template.JS(embedded),
		"V": p.Verdict, "H": p.Log.Header, "Plan": beginning(p.Plan), "Cut": p.Log.Cut, "Died": p.Died,
		"Title": title(p.Verdict), "Text": afterColon(render.Recorded(p.Verdict.Sentence)),
		"Violations": violations(p.Verdict), "Marks": marks(p.Verdict),
		"Facts": facts(p, terms), "Fitting": until(p.Verdict) == history.NoReturn, "Lines": lines, "Newest": lines[nil],
		"Story": x.story, "Properties": check.Properties, "Terms": terms, "Render": render,
		"Findings": shownFindings(p, terms),
	})
}

// shownFindings returns the findings for the table of checks. If all programs are Go packages, it leaves out the checks
// of the Internet Computer's features, unless they have something to report.
func shownFindings(p Page, terms goterms.Terms) []check.Finding {
	hasOther := slices.ContainsFunc(p.Log.Header.Canisters, func(name string) bool { return !terms.IsGo(name) })
	if len(terms) == 0 || hasOther {
		return p.Verdict.Findings
	}
	return slices.DeleteFunc(slices.Clone(p.Verdict.Findings), func(f check.Finding) bool {
		quiet := f.State == check.Held || f.State == check.Unseen
		return quiet && (f.Checker == "cycles" || f.Checker == "conservation")
	})
}

func title(v check.Verdict) string {
	switch v.Judgement {
	case verdict.Agreed:
		return "Agreed"
	case verdict.Violation:
		return "Violation"
	case verdict.HarnessError:
		return "Harness error"
	}
	return "Undecided"
}

// afterColon returns the verdict sentence without its leading word, which the page shows as a badge.
func afterColon(sentence string) string {
	if _, rest, ok := strings.Cut(sentence, ": "); ok {
		return strings.ToUpper(rest[:1]) + rest[1:]
	}
	return sentence
}

// beginning returns the plan, truncated to whole lines within maxPlanShown bytes.
func beginning(plan string) string {
	if len(plan) <= maxPlanShown {
		return plan
	}
	whole := plan[:strings.LastIndexByte(plan[:maxPlanShown], '\n')+1]
	return whole + fmt.Sprintf("… %d more lines are in the file\n", strings.Count(plan[len(whole):], "\n"))
}

// violations returns the verdict's violations: first that of the checker named in v.Leading, then the others by time.
func violations(v check.Verdict) []*check.Violation {
	var all []*check.Violation
	for _, f := range v.Findings {
		if f.Violation != nil {
			all = append(all, f.Violation)
		}
	}
	slices.SortStableFunc(all, func(a, b *check.Violation) int {
		if first, second := a.Checker == v.Leading, b.Checker == v.Leading; first != second {
			if first {
				return -1
			}
			return 1
		}
		return cmp.Compare(a.At, b.At)
	})
	return all
}

// mark is the coverage of one rarely executed code path: its name, and how often the run reached it.
type mark struct {
	Name  history.MarkName
	Count uint64
}

func marks(v check.Verdict) []mark {
	var all []mark
	for _, name := range history.MarkNames() {
		all = append(all, mark{name, v.Marks[name]})
	}
	return all
}

// canisters returns the names of the user's modules, or else the name of the built-in workload. A run with a command
// has no built-in workload.
func canisters(p Page) string {
	if names := p.Log.Header.Canisters; len(names) > 0 || p.Log.Header.Command != "" {
		return strings.Join(names, ", ")
	}
	ran, err := plan.Parse(strings.NewReader(p.Plan), "")
	if err != nil {
		return ""
	}
	return ran.Workload.Name
}

// facts returns the run's key figures for the top of the page.
func facts(p Page, terms goterms.Terms) []history.Parameter {
	t := p.Verdict.Totals
	all := []history.Parameter{
		{Name: "seed", Value: fmt.Sprint(p.Log.Header.Seed)},
		{Name: "layer", Value: p.Log.Header.Layer},
		{Name: "replicas", Value: fmt.Sprint(p.Log.Header.Replicas)},
		{Name: "time", Value: t.Duration.Round(10 * time.Millisecond).String()},
		{Name: "rounds", Value: fmt.Sprint(t.Rounds)},
		{Name: "calls ok", Value: fmt.Sprint(t.OK)},
		{Name: "refused", Value: fmt.Sprint(t.Refused)},
		{Name: "unknown", Value: fmt.Sprint(t.Unknown)},
	}
	if canisters := canisters(p); canisters != "" {
		name := "canisters"
		if len(terms) > 0 { // "program" is the label of Lockstep's version
			name = "modules"
		}
		all = append(all, history.Parameter{Name: name, Value: canisters})
	}
	if command := p.Log.Header.Command; command != "" {
		all = append(all, history.Parameter{Name: "command", Value: command})
	}
	if test := p.Log.Header.Test; test != "" {
		all = append(all, history.Parameter{Name: "test", Value: test})
	}
	if !p.Made.IsZero() {
		all = append(all, history.Parameter{Name: "date", Value: p.Made.UTC().Format("2006-01-02 15:04 MST")})
	}
	if p.Log.Header.Program != "" {
		all = append(all, history.Parameter{Name: "program", Value: p.Log.Header.Program})
	}
	return all
}
