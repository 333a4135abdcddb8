package drill

import (
	_ "embed"
	"html/template"
	"io"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/report"
	"github.com/lockstep-raft/lockstep/internal/text/textfile"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

//go:embed restore_page.html
var restoreHTML string

// bar is a phase on the page's time line. Left and Width are percentages of the whole drill.
type bar struct {
	Phase
	Purpose     string
	Left, Width float64
}

var phasePurposes = map[string]string{
	"verify":    "read every page and check its hash",
	"restore":   "write each replica's folder",
	"start":     "start, compile, elect, answer",
	"replicate": "all replicas vote and apply a write",
	"query":     "send the messages",
	"compare":   "compare roots, replay the log",
}

// WritePage writes the result as one HTML page that needs no other file.
func (r *RestoreResult) WritePage(w io.Writer) error {
	page, err := template.New("").Funcs(template.FuncMap{"span": Span, "upper": strings.ToUpper,
		"date": func(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 UTC") },
		"mib":  func(bytes uint64) float64 { return float64(bytes) / (1 << 20) },
	}).Parse(restoreHTML)
	if err != nil {
		return err
	}
	var bars []bar
	total, at := time.Duration(1), time.Duration(0)
	for _, p := range r.Phases {
		total += p.Elapsed
	}
	for _, p := range r.Phases {
		bars = append(bars, bar{p, phasePurposes[p.Name], 100 * float64(at) / float64(total),
			100 * float64(p.Elapsed) / float64(total)})
		at += p.Elapsed
	}

	render := func(stored string) string { return r.terms.Render(wording.Of(r, stored)) }
	return page.Execute(&textfile.Writer{Raw: w}, map[string]any{"R": r, "Bars": bars, "Terms": r.terms,
		"Render": render, "Style": template.CSS(report.Style())})
}
