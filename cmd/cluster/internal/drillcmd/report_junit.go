package drillcmd

import (
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/drill"
	"github.com/lockstep-raft/lockstep/chaos/goterms"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/junit"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// Case describes one drill for --junit.
func (r *drillReport) Case(d *drill.Result) junit.Case {
	return newCase(d, r.Terms, r.rows(d), r.again(d.Name))
}

// NotRunCase describes a drill that an interruption prevented.
func (r *drillReport) NotRunCase(name string) junit.Case {
	return junit.Case{Name: name, Status: verdict.Undecided, Message: "not run: the command was interrupted",
		Again: r.again(name)}
}

// Case describes a restore drill for --junit. again is the command that repeats it.
func (r restoreReport) Case(again string) junit.Case {
	c := newCase(&r.Result, r.Terms, append(r.rows(), row{Label: "evidence", Text: r.Folder}), again)
	c.Name = "restore"
	return c
}

func newCase(d *drill.Result, terms goterms.Terms, rows []row, again string) junit.Case {
	var details strings.Builder
	for _, row := range rows {
		if row.Text != "" && row.Text != again {
			details.WriteString(row.Label + ": " + row.Text + "\n")
		}
	}
	return junit.Case{Name: d.Name, Status: d.Verdict, Took: d.Elapsed,
		Message: terms.Render(wording.Of(d, d.Reason)), Details: details.String(), Again: again}
}
