package fsmcheck

import (
	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
)

// Every real log begins with a configuration, and a machine may rely on that. Most unit tests leave it out.

// learnBootstrap sets the configuration that such logs gain, unless the machine cannot use its made-up member. The
// mixes then report that.
func (rn *runner) learnBootstrap() {
	if !rn.machine.TakesConfigurations() {
		return
	}

	e := fsmlog.Configuration(1)
	accepts := func(index uint64) (ok bool) {
		s := script{Entries: []entry{fsmlog.InPlaceOf(entry{Index: index, Term: 1, AppendedAt: rn.job.clock}, e)}}
		rn.withHangPolicy(untilBlocked, func() {
			run := rn.play(s, check.Uninterrupted)
			ok = !rn.clearAbandoned() && run.failure == nil && run.Denied == ""
		})
		return ok
	}
	if accepts(1) {
		rn.bootstrap = &e
		rn.acceptsIndexZero = accepts(0)
	}
}

func (rn *runner) bootstrapsAtZero() bool { return rn.acceptsIndexZero && !rn.job.avoidsIndexZero }

// isArtifactOfIndexes reports whether f is due to a log that has no room for a configuration. No real entry has the
// index 0, and no real log begins with a command, so f must appear in both ways. If it needs a configuration as such,
// a mix finds it.
func (j *judge) isArtifactOfIndexes(f *finding) bool {
	hasRoom := f.script.Entries[0].Index > 1 || f.script.Entries[0].IsConfiguration()
	if hasRoom || !j.acceptsIndexZero || f.severity <= policy.Warning {
		return false
	}
	defer func(was bool) {
		j.job.avoidsIndexZero = was
		j.clearAbandoned()
	}(j.job.avoidsIndexZero)
	j.job.avoidsIndexZero = !j.job.avoidsIndexZero

	// A machine that does not work in the other way shows nothing by that.
	control := j.play(f.script, check.Uninterrupted)
	for at := range f.script.Entries {
		if control.failure != nil || f.base.succeeded(at) && !control.succeeded(at) {
			return false
		}
	}

	for range 1 + f.check.Retries {
		if j.repeat(f, f.script) != nil {
			return false
		}
	}
	return true
}

// shareBootstrap makes sure that both versions get the same log. They may treat the index 0 differently.
func (p *versionPair) shareBootstrap() {
	for _, v := range p.both() {
		v.acceptsIndexZero = false
		if v.machine.TakesConfigurations() && v.bootstrap == nil {
			p.old.bootstrap, p.new.bootstrap = nil, nil
		}
	}
}
