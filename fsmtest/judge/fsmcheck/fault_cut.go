package fsmcheck

import "github.com/lockstep-raft/lockstep/fsmtest/internal/faultpool"

// cutsPerJob follow the other faults of a job. They cost no steps, so they take none from those.
const cutsPerJob = 4

// nextTrial returns the next fault of a job. left counts the faults that the job may still try, the last of which are
// cuts. A replay gets only the cut that its log names, so that the result of an older log stays the same.
func (in injector) nextTrial(left int) (t faultpool.Trial, ok bool) {
	if left > cutsPerJob {
		t, ok = in.pool.Next()
	}
	if !ok && !in.options.isReplay {
		t, ok = in.pool.NextCut()
	}
	return t, ok
}

// noteMapping adds a caveat if the machine can change a file without a system call. Kills fall only at those calls.
func (rn *runner) noteMapping(run *runResult) {
	if run != nil && run.hasFault() && rn.host.MapsFile() {
		rn.ledger.caveat("no kill fell between writes to a mapped file")
	}
}
