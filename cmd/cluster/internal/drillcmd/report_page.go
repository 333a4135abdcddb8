package drillcmd

import (
	_ "embed"
	"html/template"
	"io"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/drill"
	"github.com/lockstep-raft/lockstep/chaos/report"
	"github.com/lockstep-raft/lockstep/internal/text/textfile"
)

//go:embed report_page.html
var pageHTML string

// section is a drill on the page.
type section struct {
	*drill.Result
	Rows []row
	// Took is the time of the recovery, and Width its percentage of the longest one.
	Took  string
	Width float64
}

// WritePage writes the report as one HTML page that needs no other file.
func (r *drillReport) WritePage(w io.Writer) error {
	page, err := template.New("").Funcs(template.FuncMap{"span": drill.Span, "upper": strings.ToUpper}).Parse(pageHTML)
	if err != nil {
		return err
	}
	var sections []section
	for i := range r.Results {
		d := &r.Results[i]
		s := section{Result: d, Rows: r.rows(d), Took: recovery(d)}
		if d.Recovered != "" {
			s.Width = 100 * float64(d.Repair) / float64(max(r.slowest().Repair, 1))
		}
		sections = append(sections, s)
	}
	return page.Execute(&textfile.Writer{Raw: w},
		map[string]any{"R": r, "Drills": sections, "Style": template.CSS(report.Style())})
}
