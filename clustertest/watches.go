package clustertest

import (
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/internal/harness/watchreport"
)

const (
	// checkWatches is the name that package check has for the judge of watches.
	checkWatches = "watches"
	// maxWatchWarnings bounds the warnings about watches that are remembered.
	maxWatchWarnings = 5
)

// watchTotals sums up what the judge of watches has seen, in a run or in a layer.
type watchTotals struct {
	Judged, Skipped int
	Warnings        []string
}

// watchChecked takes the report on a poll.
func (s *service) watchChecked(r watchreport.Report) {
	if s.run.ctx.Err() != nil {
		return
	}
	if r.Violation != "" {
		s.run.fail(&failure{Check: checkWatches, Text: "a defect of the cluster: " + r.Violation})
		return
	}

	poll := watchTotals{Skipped: 1}
	if r.IsJudged {
		poll = watchTotals{Judged: 1}
	}
	if r.Warning != "" {
		poll.Warnings = []string{r.Warning}
	}
	s.update(func() { s.result.Watches.add(poll) })
}

func (t *watchTotals) add(other watchTotals) {
	t.Judged += other.Judged
	t.Skipped += other.Skipped
	for _, w := range other.Warnings {
		if len(t.Warnings) < maxWatchWarnings && !slices.Contains(t.Warnings, w) {
			t.Warnings = append(slices.Clip(t.Warnings), w)
		}
	}
}

// lines returns the lines of a layer that has passed, or none without watches.
func (t *watchTotals) lines() (lines []string) {
	if t.Judged+t.Skipped == 0 {
		return nil
	}
	text := count(t.Judged, "poll") + " of watches judged"
	if t.Skipped > 0 {
		text += fmt.Sprintf("; %d more were not, since the watches were too many or too costly", t.Skipped)
	}

	lines = append(lines, text)
	for _, w := range slices.Sorted(slices.Values(t.Warnings)) {
		lines = append(lines, "warning: "+w)
	}
	return lines
}
