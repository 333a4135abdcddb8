package twin

import "slices"

// A recording has the logs that a raft.FSM has applied in the user's own tests or commands. They are too many and too
// long for a snapshot at every position, so this file tries a sample.

const (
	// recordingSaves is the number of snapshots that all logs of a recording share, so that the last log gets some too.
	recordingSaves = 400
	// logSaves limits the snapshots of one log. One is at its end, and the others are evenly spaced.
	logSaves = 64
	// recordedCalls is the number of calls that follow a Restore.
	recordedCalls = 4
)

// checkSomeSnapshots is like checkAllSnapshots, for a recorded log. A recording may have hundreds of logs with hundreds
// of entries, so the work grows only linearly with the length of r. It ends at a violation.
func (c *Checker) checkSomeSnapshots(r *run) error {
	n := len(r.calls)
	saves := min(max(recordingSaves/c.RecordedLogs, 1), logSaves)
	for save := n; save >= 0; save -= 1 + n/saves {
		part := r.prefix(min(save+recordedCalls, n))

		// Restore also goes into the state one call earlier: if that call is a deletion, this shows a Restore that only
		// adds. Only the first variant tries that.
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
