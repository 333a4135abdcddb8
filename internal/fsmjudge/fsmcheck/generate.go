package fsmcheck

import (
	"math/rand/v2"
	"time"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/session"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/walk"
)

// exploring returns the runner's explorer, which it creates at first.
func (rn *runner) exploring(judgesProperties bool) *walk.Explorer {
	if l := rn.ledger; rn.explorer == nil {
		rn.explorer = walk.NewExplorer(walk.Config{Job: walker{rn}, Host: &rn.host,
			Frontier: l.frontier, Inputs: l.inputs, Mixer: l.mixer,
			BriefWait: untilBlocked.limit(), CountsWork: l.options.Steps > 0, FailOnPanics: l.options.FailOnPanics,
			JudgesProperties: judgesProperties, HasAtRest: len(rn.facts.AtRest) > 0})
	}
	return rn.explorer
}

// generate walks, and then completes the current job with a log. That may be empty.
func (rn *runner) generate(x *walk.Explorer, random *rand.Rand) error {
	l := rn.ledger
	x.Explore(random)

	var needsKinds bool
	l.update(func() { needsKinds = l.needsKinds() })
	p := x.Propose(l.isSlow(), needsKinds, random)
	rn.job.proposal, rn.job.clock, rn.job.scripts = p, p.Clock, p.Scripts(random)
	l.update(func() { l.generated.steps = l.generated.steps - walk.UsualSteps + uint64(p.Steps()) })

	if rn.abandoned.is(fatal) {
		return rn.abandoned.err
	}
	return rn.ctx.Err()
}

// walker is the walk.Job of a runner.
type walker struct{ *runner }

func (w walker) Begin(clock time.Time) *session.Session {
	w.job.clock = clock
	w.acceptsEntries = false
	w.host.Recycle()
	return w.begin(&result{settings: settings{covers: true}})
}

// End loses no log: afterwards, the runner is abandoned only if the search cannot go on.
func (w walker) End(s *session.Session, ops []session.Op, failure *session.Failure) {
	w.finish(&result{ops: ops, failure: failure}, s)
	w.resume()
}

func (w walker) IsAbandoned() bool  { return w.isAbandoned() }
func (w walker) IsOver() bool       { return w.ledger.isDecided() || w.ledger.isOver(w.job) }
func (w walker) Caveat(text string) { w.ledger.caveat(text) }

func (w walker) LacksKinds() (lacks bool) {
	w.ledger.update(func() { lacks = len(w.ledger.kindsWithoutSuccess()) > 0 })
	return lacks
}
