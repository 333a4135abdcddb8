package report

import (
	"encoding/json"
	"io"
	"path/filepath"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/goterms"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// wordingsFile has the parts of the texts in VerdictFile, if the run has a Go package. The page needs them when it is
// written again from the stored verdict.
const wordingsFile = "go-wordings.json"

// syncWordings adds the stored parts to v, and stores those of v. An invalid file is ignored: the page then has the
// module's names.
func syncWordings(dir string, v *check.Verdict) error {
	if len(goterms.Saved(dir)) == 0 {
		return nil
	}

	var stored []wording.Text
	text, err := readSmall(filepath.Join(dir, wordingsFile), maxVerdictBytes)
	if err == nil && json.Unmarshal(text, &stored) == nil {
		wording.Import(v, stored)
	}

	all := wording.Export(v)
	if len(all) == 0 {
		return nil
	}
	return write(dir, wordingsFile, func(w io.Writer) error { return json.NewEncoder(w).Encode(all) })
}

// renderer spells the findings of a verdict for the page.
type renderer struct {
	terms   goterms.Terms
	verdict *check.Verdict
}

// Recorded renders the verdict's sentence, or that of a violation, or the reason of a finding.
func (r renderer) Recorded(stored string) string {
	return r.terms.Render(wording.Of(r.verdict, stored))
}

// InHeadline reports whether the verdict's sentence has that of v, which may be nil.
func (r renderer) InHeadline(v *check.Violation) bool {
	return v != nil && strings.Contains(r.verdict.Sentence, v.String())
}

// Event renders an event with its time.
func (r renderer) Event(e history.Event) string {
	return r.terms.Render(wording.Within(e.String(), EventText(&e)))
}

// Where renders a line of check.Violation.Where.
func (r renderer) Where(line string) string { return r.terms.Render(WhereText(line)) }

// Certain renders a point of no return.
func (r renderer) Certain(c *check.Certain) string { return r.terms.Render(CertainText(c)) }

// Title renders the method of some calls.
func (r renderer) Title(c check.CallCount) string { return r.terms.Render(wording.Titled(c.Title())) }

// Reason renders their most common reason.
func (r renderer) Reason(c check.CallCount) string {
	return r.terms.Render(wording.Outcome(c.Ended, c.Reason))
}
