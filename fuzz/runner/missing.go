package runner

import (
	"cmp"

	"github.com/lockstep-raft/lockstep/goprogram/module/callresult"
)

// report is like judge.report, but drops a trap in a stub that the build has put in place of a function that wasip1
// lacks. Such a trap is no failure of the program, and makes the result undecided instead.
func (r *Runner) report(f *Counterexample) {
	if missing := callresult.Missing(f.reason.String()); missing != "" {
		r.Stats.missingFunction = cmp.Or(r.Stats.missingFunction, missing)
		return
	}
	r.judge.report(f)
}
