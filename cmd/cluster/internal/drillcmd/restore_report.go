package drillcmd

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/drill"
	"github.com/lockstep-raft/lockstep/chaos/goterms"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/internal/text/display"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// printedAnswers bounds the answers in the text output.
const printedAnswers = 20

// restoreReport is the result of a restore drill, with what its text needs to know.
type restoreReport struct {
	*drill.RestoreResult
	// NotJudged is the text for a state whose properties were not checked.
	NotJudged string
	Terms     goterms.Terms
}

// Print prints the result. page is the path of the report, or "".
func (r restoreReport) Print(w io.Writer, page string) error {
	sentence := r.Terms.Render(wording.Of(r.RestoreResult, r.Sentence()))
	if !cli.NewScreen(w).Terminal { // scripts read the verdict from the first line
		fmt.Fprintf(w, "%s: %s\n\n", r.Verdict, strings.ReplaceAll(sentence, "\n", " "))
	}
	rows := append(r.rows(), row{Label: "judged", Text: Properties(r.Properties, r.NotJudged)},
		row{Label: "evidence", Text: r.Folder, Verbatim: true}, row{Label: "report", Text: page, Verbatim: true})
	for _, row := range rows {
		switch label := fmt.Sprintf("%-15s  ", row.Label); {
		case row.Text == "":
		case row.Verbatim:
			fmt.Fprintln(w, label+row.Text)
		default:
			printProse(w, label, row.Text)
		}
	}
	if err := printAnswers(w, r.RestoreResult); err != nil {
		return err
	}
	fmt.Fprintln(w)
	return printVerdict(w, r.Verdict, sentence)
}

func (r restoreReport) rows() (rows []row) {
	add := func(label, format string, args ...any) {
		rows = append(rows, row{Label: label, Text: r.Terms.Render(wording.Format(format, args...))})
	}
	if r.Root != "" {
		add("state", "round %d, root %.12s…, %s, canisters: %d", r.Round, r.Root, cli.BytesText(r.Bytes),
			len(r.Canisters))
		format := "%s, of %s"
		if !r.Archived.IsZero() {
			format = "the archive is %s; the restored round is of %s"
		}
		add("age", format, r.AgeText(), r.Time.Format(time.RFC3339))
	}
	for _, note := range r.Notes {
		add("warning", "%s", wording.Of(r.RestoreResult, note))
	}
	if r.FullRedundancy > 0 {
		add("first answer", "%s", drill.Span(r.FirstAnswer))
		add("full redundancy", "%s, replicas: %d", drill.Span(r.FullRedundancy), r.Nodes)
	}
	var phases []string
	for _, p := range r.Phases {
		if phases = append(phases, p.Name+" "+drill.Span(p.Elapsed)); !p.Done {
			phases[len(phases)-1] += " (failed)"
		}
	}
	add("phases", "%s", strings.Join(phases, ", "))
	if r.Compared.Known > 0 {
		text := "each replica began with the source's root, and a replay confirmed the roots of " +
			display.Count(r.Compared.Known, "later round")
		if r.RepliesCompared > 0 {
			text += fmt.Sprintf("; %s from other replicas matched",
				display.Count(uint64(r.RepliesCompared), "query result"))
		}
		add("compared", "%s", text)
	}
	return rows
}

// printAnswers prints the first answers. The table is not fitted to a terminal, since replies are never
// wrapped.
func printAnswers(w io.Writer, r *drill.RestoreResult) error {
	if len(r.Answers) == 0 {
		return nil
	}
	t := tabwriter.NewWriter(w, 0, 8, 2, ' ', 0)
	fmt.Fprint(t, "\nMETHOD\tENDED\tREPLY OR REASON\n")
	for _, a := range r.ShownAnswers()[:min(len(r.Answers), printedAnswers)] {
		fmt.Fprintf(t, "%s\t%s\t%s\n", cli.Escape(a.Method, ""), a.Ended, a.Text)
	}
	if replied, sent := r.Replied(); sent > printedAnswers {
		fmt.Fprintf(t, "and %d more; %d of all %d replied\n", sent-printedAnswers, replied, sent)
	}
	return t.Flush()
}
