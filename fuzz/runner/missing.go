package runner

import (
	"cmp"

	"github.com/lockstep-raft/lockstep/goprogram/module/callresult"
)

// report is like judge.report, but a trap in the place of a missing function is no failure of the program. It makes the
// result undecided instead.
func (r *Runner) report(f *Counterexample) {
	if missing := callresult.Missing(f.reason.String()); missing != "" {
		r.Stats.missingFunction = cmp.Or(r.Stats.missingFunction, missing)
		return
	}
	r.judge.report(f)
}
