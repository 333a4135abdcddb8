package watchreport

import "slices"

// SkipReasons says why polls may not have been judged.
const SkipReasons = "the watches were too many or too costly, or their waits too short"

// maxWarnings bounds Totals.Warnings.
const maxWarnings = 5

// Totals sums up reports that have no violation.
type Totals struct {
	Judged, Skipped int
	// Warnings has the first few distinct warnings.
	Warnings []string
}

// Add counts a report.
func (t *Totals) Add(r Report) {
	if r.IsJudged {
		t.Judged++
	} else {
		t.Skipped++
	}
	t.addWarning(r.Warning)
}

// Merge adds the totals of another run.
func (t *Totals) Merge(other Totals) {
	t.Judged += other.Judged
	t.Skipped += other.Skipped
	for _, w := range other.Warnings {
		t.addWarning(w)
	}
}

func (t *Totals) addWarning(w string) {
	if w != "" && len(t.Warnings) < maxWarnings && !slices.Contains(t.Warnings, w) {
		t.Warnings = append(slices.Clip(t.Warnings), w) // copies of t may share the array
	}
}
