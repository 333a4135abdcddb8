package clustertest

import (
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/internal/text/plural"
)

// checkWatches is the name that package check has for the judge of watches.
const checkWatches = "watches"

// watchChecked takes the report on a poll.
func (s *service) watchChecked(r history.WatchReport) {
	if s.run.ctx.Err() != nil {
		return
	}
	if r.Violation != "" {
		s.run.fail(&failure{Check: checkWatches, Text: "a defect of the cluster: " + r.Violation})
		return
	}
	s.update(func() { s.result.Watches.Add(r) })
}

// watchLines returns the lines of a layer that has passed, or none without watches.
func watchLines(t history.WatchTotals) (lines []string) {
	if t.Judged+t.Skipped == 0 {
		return nil
	}
	text := plural.Of(t.Judged, "poll") + " of watches judged"
	if t.Skipped > 0 {
		text += fmt.Sprintf("; %d more were not, since %s", t.Skipped, history.WatchSkipReasons)
	}

	lines = append(lines, text)
	for _, w := range slices.Sorted(slices.Values(t.Warnings)) {
		lines = append(lines, "warning: "+w)
	}
	return lines
}
