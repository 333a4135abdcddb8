package fsmcheck

import "github.com/lockstep-raft/lockstep/internal/fsmjudge/faultpool"

// cutsPerJob follow the other faults of a job. They cost no steps, so they take none from those.
const cutsPerJob = 4

// nextTrial returns the next fault of a job that may still try so many. A replay gets only the cuts that a saved one
// asks for, so that the result of an older log stays the same.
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
func (in injector) noteMapping(run *result) {
	if run.hasFault() && in.host.MapsFile() {
		in.ledger.caveat("no kill fell between writes to a mapped file")
	}
}
