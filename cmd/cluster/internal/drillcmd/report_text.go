package drillcmd

import (
	"fmt"
	"io"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/drill"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
)

// PrintDrill prints the account of one drill, and an empty line.
func (r *drillReport) PrintDrill(w io.Writer, d *drill.Result) {
	fmt.Fprintf(w, "%-9s  %-16s  %6.1fs\n", d.Verdict, d.Name, d.Elapsed.Seconds())
	previous := ""
	for _, row := range r.rows(d) {
		if r.Several && row.isWarning {
			continue
		}
		label := fmt.Sprintf("  %-9s  ", row.Label)
		if row.Label == previous {
			label = strings.Repeat(" ", len(label))
		}
		if previous = row.Label; row.Verbatim {
			fmt.Fprintln(w, label+strings.ReplaceAll(row.Text, "\n", "\n"+strings.Repeat(" ", len(label))))
		} else {
			printProse(w, label, row.Text)
		}
	}
	fmt.Fprintln(w)
}

// printProse prints a label and a text, all of whose lines start in one column.
func printProse(w io.Writer, label, text string) {
	for line := range strings.SplitSeq(text, "\n") {
		fmt.Fprintln(w, cli.Hang(w, label, cli.Escape(line, "")))
		label = strings.Repeat(" ", len(label))
	}
}

// printWarnings prints the warnings of all drills, each once.
func (r *drillReport) printWarnings(w io.Writer) {
	var all cli.RepeatedWarnings
	for i := range r.Results {
		for _, row := range r.rows(&r.Results[i]) {
			if row.isWarning {
				all.Add(r.Results[i].Name, strings.TrimPrefix(row.Text, warningPrefix))
			}
		}
	}

	if lines := all.Lines("drill"); lines != nil {
		printProse(w, "program  ", strings.Join(lines, "\n"))
		fmt.Fprintln(w)
	}
}

// PrintSummary prints the warnings and a table of the drills if there are several, the path of the page unless it
// is "", and the verdict.
func (r *drillReport) PrintSummary(w io.Writer, page string) error {
	if r.Several {
		r.printWarnings(w)
	}
	if len(r.Results) > 1 {
		t := cli.NewTable(w)
		fmt.Fprint(t, "DRILL\tVERDICT\tRECOVERY\tWHOLE DRILL\n")
		for _, d := range r.Results {
			fmt.Fprintf(t, "%s\t%s\t%s\t%s\n", d.Name, d.Verdict, recovery(&d), drill.Span(d.Elapsed))
		}
		if err := t.Flush(); err != nil {
			return err
		}
		fmt.Fprintln(w)
	}
	if page != "" {
		fmt.Fprintf(w, "report  %s\n", page)
	}
	return printVerdict(w, r.Verdict(), r.Terms.Render(r.Sentence()))
}

// printVerdict prints the last line of a command.
func printVerdict(w io.Writer, v verdict.Verdict, sentence string) error {
	return cli.Paint(w, fmt.Sprintf("%s: %s\n", strings.ToUpper(string(v)), strings.ReplaceAll(sentence, "\n", " ")))
}
