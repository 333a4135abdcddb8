package fuzzcmd

import (
	"cmp"
	_ "embed"
	"fmt"
	"html/template"
	"io"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/report"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/internal/text/display"
	"github.com/lockstep-raft/lockstep/internal/text/textfile"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// This file writes the result of a search as one HTML file without scripts. It draws each violation as a
// sequence diagram, coverage over time, by function or by Go source line, and the outcomes of each method's calls. All
// text from the application is escaped by html/template.

var (
	//go:embed page.html
	pageHTML string
	//go:embed page.css
	pageCSS string
)

var pageTemplate = template.Must(template.New("page").Funcs(template.FuncMap{
	"count":     func(n uint64) string { return display.Count(n, "") },
	"upper":     func(v verdict.Verdict) string { return strings.ToUpper(string(v)) },
	"percent":   func(part, whole int) int { return 100 * part / max(whole, 1) },
	"lines":     func(lines []string) string { return strings.Join(display.Abridged(lines, maxPageLines), "\n") },
	"allLines":  func(lines []string) string { return strings.Join(lines, "\n") },
	"answer":    wording.Answer,
	"diagram":   newDiagram,
	"chart":     newChart,
	"functions": functionGroups,
	"openFiles": func() int { return openFiles },
}).Parse(pageHTML))

const (
	// maxDiagramRows limits the events in a sequence diagram.
	maxDiagramRows = 200
	// maxPageLines limits the lines of a sequence's text.
	maxPageLines = 200
	// maxFunctions limits the functions of a module in the coverage tables.
	maxFunctions = 3000
)

// openFiles is the number of source files that are unfolded at first.
const openFiles = 3

// writePage writes r to w as an HTML page.
func writePage(w io.Writer, r *runner.Result) error {
	class := string(r.Verdict)
	if r.Verdict == verdict.Held {
		class = "agreed" // the CSS class of a passing verdict, shared with the report of chaos runs
	}
	headlineHasFirst := len(r.Violations) > 0 && strings.Contains(r.Summary, r.Violations[0].Sentence())

	return pageTemplate.Execute(&textfile.Writer{Raw: w}, struct {
		*runner.Result
		Class            string
		Style            template.CSS
		HeadlineHasFirst bool
	}{r, class, template.CSS(report.Style() + pageCSS), headlineHasFirst})
}

// diagram is a sequence diagram: a lifeline for each user and canister, and a row for each event.
type diagram struct {
	Lifelines []string
	Rows      []diagramRow
}

// diagramRow is one event, with the arrows that it draws between lifelines.
type diagramRow struct {
	runner.Event
	Arrows []arrow
}

// arrow is a call or an answer in a diagram.
type arrow struct {
	Label string
	// Class has the CSS classes: the arrow's kind, and "right", "left" or "self".
	Class string
	// Left and Width position the arrow, in percent of the diagram's width.
	Left, Width float64
}

// newDiagram lays out the events. It leaves out the middle of a long sequence.
func newDiagram(events []runner.Event) (d diagram) {
	if n := len(events); n > maxDiagramRows {
		gap := runner.Event{Part: true, Text: fmt.Sprintf("… %d more events", n-maxDiagramRows)}
		events = slices.Concat(events[:maxDiagramRows/2], []runner.Event{gap}, events[n-maxDiagramRows/2:])
	}

	// Each lifeline runs down the middle of its lane. An arrow to itself takes the whole lane.
	d.Lifelines = lifelines(events)
	lane := 100 / float64(max(len(d.Lifelines), 1))
	for _, e := range events {
		r := diagramRow{Event: e}
		for _, a := range e.Arrows {
			from, to := slices.Index(d.Lifelines, a.From), slices.Index(d.Lifelines, a.To)
			placed := arrow{a.Label, a.Kind + " right", (float64(min(from, to)) + 0.5) * lane, float64(to-from) * lane}
			if from > to {
				placed.Class, placed.Width = a.Kind+" left", -placed.Width
			} else if from == to {
				placed.Class, placed.Left, placed.Width = a.Kind+" self", float64(from)*lane, lane
			}
			r.Arrows = append(r.Arrows, placed)
		}
		d.Rows = append(d.Rows, r)
	}
	return d
}

// lifelines returns the users and then the canisters, each in the order of its first event.
func lifelines(events []runner.Event) []string {
	var names []string
	// A canister is recognized by receiving a call or sending an answer. It has the value 1, which sorts after users.
	isCanister := map[string]int{}
	for _, e := range events {
		for _, a := range e.Arrows {
			if a.Kind == "call" || a.From == a.To {
				isCanister[a.To] = 1
			}
			if a.Kind != "call" {
				isCanister[a.From] = 1
			}
			for _, name := range []string{a.From, a.To} {
				if !slices.Contains(names, name) {
					names = append(names, name)
				}
			}
		}
	}
	slices.SortStableFunc(names, func(a, b string) int { return isCanister[a] - isCanister[b] })
	return names
}

// chart is the coverage curve over time, in a box of 1000 by 200.
type chart struct {
	// Points is the attribute of an SVG polyline.
	Points string
	// Last is the final sample, which sets the scale of both axes.
	Last runner.Progress
}

func newChart(timeline []runner.Progress) chart {
	c := chart{Points: "0,200", Last: timeline[len(timeline)-1]}
	for _, p := range timeline {
		c.Points += fmt.Sprintf(" %.1f,%.1f", 1000*p.Seconds/max(c.Last.Seconds, 1e-9),
			200-196*float64(p.Edges)/float64(max(c.Last.Edges, 1)))
	}
	return c
}

// functionGroup is a table of the functions that have one degree of coverage.
type functionGroup struct {
	Title string
	// Total counts the functions of the group. List may have fewer.
	Total int
	List  []runner.FunctionCoverage
}

// functionGroups groups a module's functions by coverage: partial, none or full. Within a group, functions named after
// a canister method come first, since most others belong to the language's runtime. After that, functions with more
// uncovered edges come first.
func functionGroups(c runner.CanisterResult) []functionGroup {
	named, methods := map[string]int{}, slices.Concat(c.Methods, c.Properties)
	for _, f := range c.Functions {
		if slices.ContainsFunc(methods, func(m runner.NamedCounts) bool { return strings.HasSuffix(f.Name, m.Name) }) {
			named[f.Name] = 1
		}
	}

	groups := []functionGroup{{Title: "ran in part"}, {Title: "never ran"}, {Title: "ran in full"}}
	all := slices.SortedStableFunc(slices.Values(c.Functions), func(a, b runner.FunctionCoverage) int {
		return cmp.Or(named[b.Name]-named[a.Name], cmp.Compare(b.Edges-b.Taken, a.Edges-a.Taken))
	})
	for _, f := range all {
		g := &groups[0]
		if f.Taken == 0 {
			g = &groups[1]
		} else if f.Taken == f.Edges {
			g = &groups[2]
		}
		if g.Total++; len(g.List) < maxFunctions/len(groups) {
			g.List = append(g.List, f)
		}
	}
	return groups
}
