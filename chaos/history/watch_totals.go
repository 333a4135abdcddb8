package history

import "slices"

// WatchSkipReasons says why polls may not have been judged.
const WatchSkipReasons = "the watches were too many or too costly, or their waits too short"

// maxWatchWarnings bounds WatchTotals.Warnings.
const maxWatchWarnings = 5

// WatchTotals sums up reports that have no violation.
type WatchTotals struct {
	Judged, Skipped int
	// Warnings has the first few distinct warnings.
	Warnings []string
}

// Add counts a report.
func (t *WatchTotals) Add(r WatchReport) {
	if r.IsJudged {
		t.Judged++
	} else {
		t.Skipped++
	}
	t.addWarning(r.Warning)
}

// Merge adds the totals of another run.
func (t *WatchTotals) Merge(other WatchTotals) {
	t.Judged += other.Judged
	t.Skipped += other.Skipped
	for _, w := range other.Warnings {
		t.addWarning(w)
	}
}

func (t *WatchTotals) addWarning(w string) {
	if w != "" && len(t.Warnings) < maxWatchWarnings && !slices.Contains(t.Warnings, w) {
		t.Warnings = append(slices.Clip(t.Warnings), w) // copies of t may share the array
	}
}
