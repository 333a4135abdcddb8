package fsmcheck

import (
	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
)

// Every real Raft log begins with a configuration entry, and a machine may rely on that. Most unit tests leave it out.
// So the judge puts a made-up configuration, the bootstrap entry, before such a log. It never moves the log's indexes,
// since commands may refer to them. If the first command has the index 1, the configuration gets the index 0 or is left
// out.

// learnBootstrap sets the bootstrap entry, unless the machine fails on its made-up member. Mixes, which have changes of
// members, then report that failure.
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

// bootstrapsAtZero reports whether the current log gets its bootstrap entry at the index 0 if the index 1 is taken.
func (rn *runner) bootstrapsAtZero() bool { return rn.acceptsIndexZero && !rn.job.avoidsIndexZero }

// isArtifactOfIndexes reports whether f appears only because its log begins with a command at the index 1. Such a log
// runs either with a configuration at the index 0 or without any, and real Raft does neither. So a true defect must
// appear in both ways. A defect that needs a configuration as such is left for a mix to find.
func (j *judge) isArtifactOfIndexes(f *finding) bool {
	hasRoom := f.script.Entries[0].Index > 1 || f.script.Entries[0].IsConfiguration()
	if hasRoom || !j.acceptsIndexZero || f.severity <= policy.Warning {
		return false
	}

	// Switch to the other of the two ways.
	defer func(was bool) {
		j.job.avoidsIndexZero = was
		j.clearAbandoned()
	}(j.job.avoidsIndexZero)
	j.job.avoidsIndexZero = !j.job.avoidsIndexZero

	// If the machine does not work at all in the other way, the absence of f there proves nothing.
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

// shareBootstrap makes sure that both versions of an upgrade get the same log. Neither gets an entry at the index 0,
// which they may treat differently, and neither gets a bootstrap entry if one of them fails on it.
func (p *versionPair) shareBootstrap() {
	for _, v := range p.both() {
		v.acceptsIndexZero = false
		if v.machine.TakesConfigurations() && v.bootstrap == nil {
			p.old.bootstrap, p.new.bootstrap = nil, nil
		}
	}
}
