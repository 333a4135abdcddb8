package drillcmd

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"html/template"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/drill"
	"github.com/lockstep-raft/lockstep/chaos/report"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/junit"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/raftdrill"
	"github.com/lockstep-raft/lockstep/internal/text/display"
	"github.com/lockstep-raft/lockstep/internal/text/textfile"
)

// raftReport is the result of `cluster drill raft`.
type raftReport struct {
	Module     string        `json:"module"`
	ShowsState bool          `json:"shows_state"`
	Started    time.Time     `json:"started"`
	Elapsed    time.Duration `json:"elapsed_ns"`
	*raftdrill.Result
}

// Verdict returns the most severe verdict for which the result has a reason.
func (r *raftReport) Verdict() verdict.Verdict {
	switch {
	case len(r.Violations) > 0:
		return verdict.Violation
	case len(r.Undecided) > 0:
		return verdict.Undecided
	}
	return verdict.Passed
}

// Sentence explains the verdict, and says how far each node was compared.
func (r *raftReport) Sentence() string { return r.sentence(3) }

// sentence is Sentence with the summaries of at most named violations.
func (r *raftReport) sentence(named int) string {
	var text string
	switch r.Verdict() {
	case verdict.Violation:
		var summaries []string
		for _, f := range r.Violations[:min(named, len(r.Violations))] {
			summaries = append(summaries, f.Summary)
		}
		text = strings.Join(summaries, ". Also, ")
		if len(r.Violations) > named {
			text += fmt.Sprintf(". There are %d violations in all", len(r.Violations))
		}
	case verdict.Undecided:
		text = strings.Join(r.Undecided, ". Also, ")
	default:
		text = r.achieved()
	}

	text += ". " + r.extent()
	if r.Verdict() == verdict.Passed && len(r.Caveats) > 0 {
		text += " Limits: " + strings.Join(r.Caveats, "; ") + "."
	}
	if len(r.Warnings) > 0 {
		text += " See the warnings."
	}
	return display.OneLine(text)
}

func (r *raftReport) achieved() string {
	var snapshots uint64
	for _, n := range r.Nodes {
		snapshots += uint64(len(n.Snapshots))
	}

	text := fmt.Sprintf("%s restored %s and replayed %s", r.Machine, display.Count(snapshots, "snapshot"),
		display.Count(r.Applied, "command"))
	if len(r.Nodes) > 1 {
		text += fmt.Sprintf(", and the %d nodes agree", len(r.Nodes))
		if len(r.Warnings) > 0 {
			text += " apart from the warnings"
		}
	}
	return text
}

func (r *raftReport) extent() string {
	var compared []string
	end := "; a folder holds no later state."
	for _, n := range r.Nodes {
		if count := len(n.Snapshots); count > 0 && n.Snapshots[count-1].Index > n.ComparedTo {
			end = "; that leaves out a node's newest snapshot."
		}
		if n.ComparedTo > 0 {
			compared = append(compared, fmt.Sprintf("%s up to index %d", n.Name, n.ComparedTo))
		}
	}

	switch {
	case compared == nil && len(r.Nodes) > 1:
		return "No two nodes were compared."
	case compared == nil:
		return "No snapshot was compared with a replay or another node."
	case len(r.Nodes) == 1:
		return "Compared with its own log only: " + compared[0] + end
	}
	return "Compared: " + strings.Join(compared, ", ") + end
}

// MarshalJSON adds the name, the verdict and its sentence to the fields.
func (r *raftReport) MarshalJSON() ([]byte, error) {
	type fields raftReport
	return json.Marshal(struct {
		Name     string          `json:"name"`
		Verdict  verdict.Verdict `json:"verdict"`
		Sentence string          `json:"sentence"`
		*fields
	}{"raft", r.Verdict(), r.Sentence(), (*fields)(r)})
}

// sections returns the account of the drill: each node, each finding, and the remarks.
func (r *raftReport) sections() (all [][]row) {
	for _, n := range r.Nodes {
		all = append(all, nodeRows(n))
	}
	all = append(all, labelled("agreed", r.Agreed...))
	for _, f := range r.Warnings {
		all = append(all, findingRows("warning", f))
	}
	for _, f := range r.Violations {
		all = append(all, findingRows("violation", f))
	}

	// The sentence has the caveats of a pass, and the reasons of an undecided drill.
	var notes []string
	switch r.Verdict() {
	case verdict.Violation:
		notes = slices.Concat(r.Undecided, r.Caveats)
	case verdict.Undecided:
		notes = slices.Clone(r.Caveats)
	}
	hasData := func(f *raftdrill.Finding) bool { return f.Problem != raftdrill.Corruption }
	if !r.ShowsState && slices.ContainsFunc(slices.Concat(r.Violations, r.Warnings), hasData) {
		notes = append(notes, "keys, values, entries and the machine's errors may be private: --show state shows them")
	}
	all = append(all, labelled("note", notes...))
	return slices.DeleteFunc(all, func(rows []row) bool { return rows == nil })
}

func labelled(label string, texts ...string) (rows []row) {
	for _, text := range texts {
		rows = append(rows, row{Label: label, Text: display.OneLine(text)})
	}
	return rows
}

func nodeRows(n *raftdrill.Node) []row {
	rows := labelled("node", n.Name+", in "+n.Folder)
	for _, s := range n.Snapshots {
		outcome := "not restored"
		if s.Restored {
			outcome = "restored in " + drill.Span(s.RestoreTime)
		}
		rows = append(rows, row{Label: "snapshot",
			Text: fmt.Sprintf("index %d, %s, %s", s.Index, cli.BytesText(uint64(s.Bytes)), outcome)})
	}

	if n.LastIndex > 0 {
		text := fmt.Sprintf("entries %d to %d", n.FirstIndex, n.LastIndex)
		if n.Replayed > 0 {
			text += fmt.Sprintf("; a restart replayed %s in %s, and refused %d", display.Count(n.Replayed, "command"),
				drill.Span(n.ReplayTime), n.Refused)
		}
		rows = append(rows, row{Label: "log", Text: text})
	}
	return rows
}

func findingRows(label string, f *raftdrill.Finding) []row {
	rows := append(labelled(label, f.Summary), labelled("", f.Details...)...)
	if f.Accept != "" {
		rows = append(rows, row{Label: "to accept", Text: display.OneLine(f.Accept), Verbatim: true})
	}
	return rows
}

func (r *raftReport) printSections(w io.Writer) {
	for _, rows := range r.sections() {
		for _, row := range rows {
			if label := fmt.Sprintf("%-9s  ", row.Label); row.Verbatim {
				fmt.Fprintln(w, label+row.Text)
			} else {
				printProse(w, label, row.Text)
			}
		}
		fmt.Fprintln(w)
	}
}

// Print prints the result. page is the path of the report, or "".
func (r *raftReport) Print(w io.Writer, page string) error {
	r.printSections(w)
	if page != "" {
		fmt.Fprintf(w, "report  %s\n", page)
	}
	return printVerdict(w, r.Verdict(), r.Sentence())
}

// Case describes the drill for --junit. again is the command that repeats it.
func (r *raftReport) Case(again string) junit.Case {
	var details strings.Builder
	r.printSections(&details)
	return junit.Case{Name: "raft", Status: r.Verdict(), Took: r.Elapsed,
		Message: r.Sentence(), Details: details.String(), Again: again}
}

//go:embed raft_report.html
var raftHTML string

// WritePage writes the result as one HTML page that needs no other file.
func (r *raftReport) WritePage(w io.Writer) error {
	page, err := template.New("").Funcs(template.FuncMap{"upper": strings.ToUpper}).Parse(raftHTML)
	if err != nil {
		return err
	}

	// The headline has the first violation's summary, and each other summary heads its own section.
	sections := r.sections()
	if i := slices.IndexFunc(sections, func(rows []row) bool { return rows[0].Label == "violation" }); i >= 0 {
		sections[i][0].Text = "the one at the top of this page"
	}
	return page.Execute(&textfile.Writer{Raw: w},
		map[string]any{"R": r, "Headline": r.sentence(1), "Sections": sections, "Style": template.CSS(report.Style())})
}
