package twin

import "slices"

const (
	// The logs of a recording share recordingSaves snapshots, so that the last gets some too. Each has one at its end,
	// and at most logSaves, evenly spaced.
	recordingSaves, logSaves = 400, 64
	// recordedCalls is the number of calls that follow a Restore.
	recordedCalls = 4
)

// checkSomeSnapshots is like checkAllSnapshots, for a recorded log. There may be hundreds of those, with hundreds of
// entries, so its work grows only with the length. It ends at a violation.
func (c *Checker) checkSomeSnapshots(r *run) error {
	n := len(r.calls)
	saves := min(max(recordingSaves/c.RecordedLogs, 1), logSaves)
	for save := n; save >= 0; save -= 1 + n/saves {
		part := r.prefix(min(save+recordedCalls, n))

		// The state just before a deletion shows a Restore that only adds.
		lags := slices.Compact([]int{0, max(save-1, 0)})
		for i := 0; i < len(c.trialVariants()); i++ { // the first Restore may add to them
			t := c.trialVariants()[i]
			t.save = save
			if err := c.runTrial(part, t, lags); err != nil || c.violated() || c.ended() {
				return err
			}
			lags = lags[:1]
		}

		for _, overlap := range slices.Compact([]int{1, min(save-1, maxOverlap)}) {
			if err := c.tryOverlap(part, save, overlap); err != nil || c.violated() || c.ended() {
				return err
			}
		}
	}
	return nil
}
