package fsmcheck

import "github.com/lockstep-raft/lockstep/fsmtest/internal/faultpool"

// A cut is a fault that lets a write store its data only up to the end of a page, as a kill or a full disk can.

// cutsPerJob is the number of cuts that follow the other faults of a job. Cuts cost no steps, so they do not reduce the
// budget of the other faults.
const cutsPerJob = 4

// nextTrial returns the next fault of a job. left counts the faults that the job may still try, of which the last
// cutsPerJob are cuts. A replay gets only the cut that its log names, so that the result of an older log stays the
// same.
func (in injector) nextTrial(left int) (t faultpool.Trial, ok bool) {
	if left > cutsPerJob {
		t, ok = in.pool.Next()
	}
	if !ok && !in.options.isReplay {
		t, ok = in.pool.NextCut()
	}
	return t, ok
}

// noteMapping adds a caveat if the machine has a writable mapping of a file. Kills happen only at system calls, and
// writes to a mapping make none.
func (rn *runner) noteMapping(run *runResult) {
	if run != nil && run.hasFault() && rn.host.MapsFile() {
		rn.ledger.caveat("no kill fell between writes to a mapped file")
	}
}
