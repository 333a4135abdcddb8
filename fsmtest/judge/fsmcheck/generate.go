package fsmcheck

import (
	"cmp"
	"math/rand/v2"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/schedule"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/walk"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
)

// Running all checks on an entry costs dozens of runs, so the search does not judge every generated entry. A walk
// (package walk) applies generated entries once, without checks, and proposes the logs that reach new code or fail.
// This file turns those proposals into jobs. The frontier holds what all walks have reached, including the waypoints:
// logs from which later walks continue.
//
// A search has several workers, each of type judge. A judge embeds a runner, which drives the user's test binary. The
// runner owns an explorer, which makes the walks and calls back into the runner through the adapter walker.
//
// A runner abandons a log that it cannot judge any further (abandon.go). Some reasons make the judge repeat the log.
// After others, such as a hang, the log is lost: it gets no verdict.

const (
	// maxLostGenerated is the number of generated logs that may be lost, as by a hang, plus one for each ten judged
	// logs. Beyond that, no generated log begins, since each hang may take many seconds.
	maxLostGenerated = 3
	// slowShare defines a slow machine: the checks of its quickest log take more than 1/slowShare of the search's time.
	slowShare = 40
)

// generatedLogs is the source of the logs that walks propose.
type generatedLogs struct {
	search *search
	// judged counts the generated logs whose checks have finished.
	judged int
	// lost counts the generated logs that could not be judged. Stats.Lost omits them.
	lost int
	// quickestChecks is the shortest time that any log has needed for all checks.
	quickestChecks time.Duration
}

func (g *generatedLogs) isReady() bool {
	s := g.search
	hasLogs := s.program.CanGenerate() || s.frontier.HasLogs()
	return s.options.hasWalks() && hasLogs && g.lost <= maxLostGenerated+s.tally.stats.Judged/10
}

// next returns a job without a log, and an estimate of its steps. propose adds the log, and corrects the steps.
func (g *generatedLogs) next() (j job, steps int, ok bool) {
	number := g.search.schedule.JobsBegun(schedule.Generated)
	return job{source: schedule.Generated, number: number, name: "a generated log"}, walk.UsualSteps, true
}

func (g *generatedLogs) run(j *judge, next job) error {
	j.startJob(next)
	x := j.ensureExplorer(j.hasProperties())
	if err := g.propose(j.runner, x, next.runRandom(j.options.Seed)); err != nil {
		return err
	}

	defer x.AddCredit(time.Now()) // the time of the checks earns time for further walks
	return j.judgeLog()
}

// propose runs walks, and then sets the log of the runner's current job to the best proposal. That log may be empty.
func (g *generatedLogs) propose(rn *runner, x *walk.Explorer, random *rand.Rand) error {
	s := g.search
	x.Explore(random)

	var isSlow, needsKinds bool
	s.update(func() {
		isSlow = g.isSlow()
		needsKinds = g.needsKinds()
	})
	p := x.Propose(isSlow, needsKinds, random)
	rn.job.proposal = p
	rn.job.clock = p.Clock
	rn.job.scripts = p.Scripts(random)
	s.update(func() { s.schedule.AddSteps(schedule.Generated, p.Steps()-walk.UsualSteps) })

	if rn.abandoned.is(fatal) {
		return rn.abandoned.err
	}
	return rn.ctx.Err()
}

// needsKinds reports whether too few kinds of command have succeeded in judged logs, while walks have found further
// kinds. The caller holds the lock.
func (g *generatedLogs) needsKinds() bool {
	return g.search.tally.hasTooFewKinds() && g.search.frontier.HasPendingKind()
}

// isSlow reports whether the search has time to run all checks on only a few logs. A search with Options.Steps must be
// repeatable, so it is never slow. The caller holds the lock.
func (g *generatedLogs) isSlow() bool {
	o := g.search.options
	return o.Steps == 0 && o.Duration > 0 && g.quickestChecks > o.Duration/slowShare
}

// noteFullChecks records the time that all checks of a log have taken.
func (g *generatedLogs) noteFullChecks(took time.Duration) {
	g.search.update(func() { g.quickestChecks = min(cmp.Or(g.quickestChecks, took), took) })
}

// tolerateLoss turns a lost generated log into a mere caveat, since the user's server may never propose the generated
// entry at which the machine has hung or crashed. It reports whether it has done so: if the search has nothing else to
// judge, the loss must count. The caller holds the lock.
func (g *generatedLogs) tolerateLoss(j job, a *abandonment) bool {
	s := g.search

	// A walk has proposed this log for its failure. A waypoint shows that other entries work.
	isExpected := j.proposal.IsFailure && s.frontier.HasWaypoints()
	hasOtherLogs := s.tally.stats.Judged > 0 || len(s.inputs.Given) > 0 || s.given.awaitsRecording
	if !isExpected && !hasOtherLogs {
		return false
	}

	if !isExpected { // the generator avoids an expected cause already
		g.lost++
	}
	s.ledger.caveat("some generated logs could not be judged: " + a.reason)
	return true
}

func (g *generatedLogs) caveats() []string {
	if g.search.ledger.isDecided() {
		return nil
	}
	return g.search.frontier.Caveats()
}

// whyNotGenerated says why a search with a generator has judged no generated entry, or returns "". All workers have
// ended.
func (g *generatedLogs) whyNotGenerated() string {
	switch s := g.search; {
	case !s.options.hasWalks(), !s.program.CanGenerate(), s.tally.hasGeneratedEntry, s.ledger.isDecided():
		return ""
	case g.judged == 0 && g.lost == 0:
		return "the search ended before a generated log was judged"
	case g.judged == 0:
		return "each generated log hung or ended the process"
	}
	return "each command was either one of the recorded ones, or could not be applied"
}

// suspectLogs is the source of the few generated logs that are judged even after the budget is spent, because their
// walk has seen something suspicious, such as a new read of the clock. To promote such a suspect is to make it urgent,
// so that it is judged before the search ends. The frontier allows only a few promotions.
type suspectLogs struct{ *generatedLogs }

func (s suspectLogs) isReady() bool { return s.search.frontier.CanPromote() }

func (s suspectLogs) next() (j job, steps int, ok bool) {
	j, steps, _ = s.generatedLogs.next()
	return j, steps, s.search.frontier.Promote()
}

// ensureExplorer returns the runner's explorer, which makes its walks. The first call creates it.
func (rn *runner) ensureExplorer(judgesProperties bool) *walk.Explorer {
	if rn.explorer == nil {
		rn.explorer = walk.NewExplorer(walk.Config{Job: walker{rn}, Host: &rn.host,
			Frontier: rn.search.frontier, Inputs: rn.inputs, Mixer: rn.search.mixer,
			BriefWait: untilBlocked.limit(), CountsWork: rn.options.Steps > 0, FailOnPanics: rn.options.FailOnPanics,
			JudgesProperties: judgesProperties, HasAtRest: len(rn.machine.AtRest) > 0})
	}
	return rn.explorer
}

// walker lets an explorer run its sessions on a runner. It implements walk.Job.
type walker struct{ *runner }

// Begin starts the session of a walk. The walk's entries are untried, so a crash at one of them need not be a defect.
// No earlier run is compared with a walk, so Recycle can now replace a process that has had many machines.
func (w walker) Begin(clock time.Time) *session.Session {
	w.job.clock = clock
	w.entriesKnownGood = false
	w.host.Recycle()
	return w.beginSession(&runResult{covers: true})
}

// End ends the session of a walk. A walk has no log to lose, so the runner stays abandoned only if the search cannot go
// on.
func (w walker) End(s *session.Session, ops []session.Op, failure *session.Failure) {
	w.endSession(&runResult{ops: ops, failure: failure}, s)
	w.clearAbandoned()
}

func (w walker) IsAbandoned() bool  { return w.isAbandoned() }
func (w walker) IsOver() bool       { return w.ledger.isDecided() || w.search.isOutOfTime(w.job) }
func (w walker) Caveat(text string) { w.ledger.caveat(text) }

func (w walker) LacksKinds() (lacks bool) {
	w.search.update(func() { lacks = len(w.search.tally.kindsWithoutSuccess()) > 0 })
	return lacks
}
