package fsmcheck

import "github.com/lockstep-raft/lockstep/internal/fsmjudge/check"

// Every real log begins with a configuration, and a machine may rely on that. Most unit tests leave it out.

// learnBootstrap sets the configuration that such logs gain, unless the machine cannot use its made-up member. The
// mixes then report that.
func (rn *runner) learnBootstrap() {
	if !rn.facts.TakesConfigurations() {
		return
	}

	e := configuration(1)
	accepts := func(index uint64) (ok bool) {
		s := script{Entries: []entry{inPlaceOf(entry{Index: index, Term: 1, AppendedAt: rn.job.clock}, e)}}
		rn.whileWaiting(untilBlocked, func() {
			run := rn.play(s, check.Uninterrupted)
			ok = !rn.resume() && run.failure == nil && run.Denied == ""
		})
		return ok
	}
	if accepts(1) {
		rn.bootstrap = &e
		rn.acceptsIndexZero = accepts(0)
	}
}

func (rn *runner) bootstrapsAtZero() bool { return rn.acceptsIndexZero && !rn.job.avoidsIndexZero }

// needsIndexZero reports whether f disappears without a configuration at index 0, which no real entry has. The rest of
// the log then does without one. If the configuration as such is the cause, a mix finds that.
func (j *judge) needsIndexZero(f *finding) bool {
	if first := f.script.Entries[0]; !j.bootstrapsAtZero() || first.Index > 1 || first.IsConfiguration() {
		return false
	}

	j.job.avoidsIndexZero = true
	disappears := j.repeat(f, f.script) == nil
	j.resume()
	j.job.avoidsIndexZero = disappears
	return disappears
}

// shareBootstrap makes sure that both versions get the same log. They may treat the index 0 differently.
func (p *pair) shareBootstrap() {
	for _, v := range p.both() {
		v.acceptsIndexZero = false
		if v.facts.TakesConfigurations() && v.bootstrap == nil {
			p.old.bootstrap, p.new.bootstrap = nil, nil
		}
	}
}
