package display

import (
	"fmt"
	"io"
	"text/tabwriter"
)

// Figure is one benchmark result. A Figure without a goal is only informational.
type Figure struct {
	Work     string `json:"work"`
	Goal     string `json:"goal,omitempty"`
	Measured string `json:"measured"`
	Met      bool   `json:"met"`
	// Values holds the raw measurements, keyed by a name or unit such as "ms" or "ratio".
	Values map[string]float64 `json:"values,omitempty"`
	// Failed says why nothing could be measured.
	Failed string `json:"failed,omitempty"`
}

// WriteFigures writes figures as a text table, one per line.
func WriteFigures(w io.Writer, figures []Figure) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "work\tgoal\tmeasured\t")
	for _, f := range figures {
		mark := "missed"
		switch {
		case f.Failed != "":
			f.Measured, mark = f.Failed, ""
		case f.Goal == "":
			mark = ""
		case f.Met:
			mark = "met"
		}
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\n", f.Work, f.Goal, f.Measured, mark)
	}
	return t.Flush()
}
