package walk

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/process"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
)

const (
	// UsualSteps is about the number of commands of a generated log that reaches nothing new.
	UsualSteps = 24
	// These are the work of walks, for Config.CountsWork. An entry is 1.
	machineWork, processWork, replaysPerWork = 16, 100, 3
	// workPerStep is the work for each step of a generated log. It takes about as long as all checks of that step.
	workPerStep = 16
	// firstWork precedes a job's first generated log in any search.
	firstWork = 256
	// firstRenewal is the least work of one generator.
	firstRenewal = 6000
	// longestBurst limits the time of the walks between two logs, since what they find at the end is not judged.
	longestBurst = time.Second
)

// epoch is the clock of a generated log if none is given.
var epoch = time.Date(2024, 2, 29, 23, 59, 0, 0, time.UTC)

// Job is what an Explorer needs of the job that it belongs to.
type Job interface {
	// Begin returns a session with coverage, whose machine will start at a time.
	Begin(clock time.Time) *session.Session
	// End closes that session, which was given ops. failure has ended it, or is nil.
	End(s *session.Session, ops []session.Op, failure *session.Failure)
	// IsAbandoned reports whether no further session can run.
	IsAbandoned() bool
	// IsOver reports whether the search is decided or out of time.
	IsOver() bool
	// LacksKinds reports whether some kind of command has succeeded in no judged log.
	LacksKinds() bool
	// Caveat adds a clause to the verdict.
	Caveat(text string)
}

// Config describes the walks of one job.
type Config struct {
	Job Job
	// Host runs the job's sessions.
	Host *session.Host
	// All jobs of a search share these three.
	Frontier *Frontier
	Inputs   *fsmlog.Inputs
	Mixer    *fsmlog.Mixer

	// BriefWait is the limit of a call after a panic, which may have left a lock held.
	BriefWait process.Limit
	// CountsWork is set if the search must repeat, so that its walks may not depend on the clock.
	CountsWork bool
	// JudgesProperties lets walks call the machine's properties. HasAtRest is set if some are for the end of a log.
	JudgesProperties, HasAtRest bool
	// FailOnPanics is set if any panic of Apply is a violation.
	FailOnPanics bool
}

// Explorer makes the walks of one job.
type Explorer struct {
	Config
	// Preview, unless it is nil, gets some walks with new commands after their end, with the positions after which
	// states are worth comparing. It is not called again once it has returned false.
	Preview func(log Route, captures map[int]bool) bool

	recovery
	program   *fsmprogram.Program
	generator fsmprogram.Generator
	// examples is the number of given logs that the generator knows, and renewsAt the work at which it is replaced.
	examples, renewsAt int

	// work sums up the walks so far, and steps counts the commands of the logs that they have led to.
	work, steps int
	// longWork is the part of work that was for long walks. Their entries are slower, and each path could have one.
	longWork int
	// credit is the time that walks may take without Config.CountsWork.
	credit time.Duration
	// brokenProperties counts the walks that a property has ended.
	brokenProperties int
}

// NewExplorer returns an explorer with a new generator.
func NewExplorer(c Config) *Explorer {
	x := &Explorer{Config: c, program: c.Frontier.program, generator: noGenerator{}, examples: len(c.Inputs.Given),
		renewsAt: firstRenewal}
	if x.program.CanGenerate() {
		x.generator = x.program.NewGenerator(c.Inputs.Examples())
	}
	return x
}

// renewIfDue replaces the generator once a recording has brought examples, and at growing intervals. Early
// results can teach it to avoid the very order of commands that a defect needs. The waypoints keep what it has reached.
func (x *Explorer) renewIfDue() {
	if x.work >= x.renewsAt || x.examples != len(x.Inputs.Given) {
		x.generator, x.examples = x.generator.Renewed(x.Inputs.Examples()), len(x.Inputs.Given)
		x.renewsAt = x.work + max(firstRenewal, x.work/4)
	}
}

// Explore walks for as long as that is due.
func (x *Explorer) Explore(random *rand.Rand) {
	x.walkSeed(random) // without a generator, there may be no other log
	for x.shouldWalk() {
		began := time.Now()
		hasWalked := x.walkSeed(random) || x.walkOn(random)
		x.credit -= time.Since(began)
		if !hasWalked {
			break
		}
	}
}

// Propose returns the job's next log, which may be empty. isSlow says that only a few logs can meet all checks, and
// needsKinds that a pass needs the kinds of command that walks have found.
func (x *Explorer) Propose(isSlow, needsKinds bool, random *rand.Rand) Proposal {
	p, ok := x.Frontier.propose(isSlow, needsKinds)
	if !ok {
		p = x.ordinaryLog(random)
	}
	x.Host.StopIfTainted()
	x.steps += p.Steps()
	return p
}

func (x *Explorer) shouldWalk() bool {
	switch {
	case x.Job.IsAbandoned(), x.Frontier.HasUrgent(), x.Job.IsOver():
		return false
	case len(x.program.Blocks) == 0 && !x.JudgesProperties: // walks can only find kinds, and teach the generator
		return x.Job.LacksKinds() && 4*x.work < firstWork+workPerStep*x.steps
	case x.CountsWork:
		return x.work < firstWork+workPerStep*x.steps
	}
	return x.credit > 0 || x.work < firstWork && x.credit > -longestBurst
}

// Earn gives walks their time after the checks of a log, which began at a time. Goals that wait need checks more.
func (x *Explorer) Earn(began time.Time) {
	earned := 3 * time.Since(began)
	if x.Frontier.HasDebts() {
		earned /= 4
	}
	x.credit = min(max(x.credit, -longestBurst)+earned, longestBurst)
}

// walkSeed applies the next of the saved and stale logs, unless there is none. Stale ones take turns with new walks.
func (x *Explorer) walkSeed(random *rand.Rand) (ok bool) {
	var log fsmlog.Log
	f := x.Frontier
	f.update(func() {
		if ok = len(f.seeds) > 0; ok {
			log, f.seeds = f.seeds[0], f.seeds[1:]
		}
	})
	if !ok {
		return false
	}

	// The corpus takes no steps from new walks.
	entries, work := fsmlog.EntriesOf(log), x.work
	w := x.walk(walkPlan{Entries: entries[:min(len(entries), fsmlog.LongestWalk)], Clock: log.Clock,
		isSaved: !log.IsStale, callsProperties: x.JudgesProperties}, random)
	x.work = work

	if log.IsStale && len(w.applied) > 0 { // a test knows states that matter, whatever code they reach
		f.update(func() { f.stale = append(f.stale, Route{Entries: w.applied, Clock: w.Clock}) })
		x.walkOn(random)
	}
	return true
}

// walkOn makes a walk with new commands, unless none can be generated. Three in four continue a waypoint.
func (x *Explorer) walkOn(random *rand.Rand) bool {
	if !x.program.CanGenerate() || x.Job.IsAbandoned() {
		return false
	}

	f := x.Frontier
	p := x.plan(random.IntN(4) > 0, f.toContinue, random)
	p.commands, p.climbs = walkLength, x.steps > 0 && 3*x.longWork < x.work
	f.update(func() { p.keepsRejected = f.hasDiverged && random.IntN(2) == 0 })

	// A property that writes may keep commands from succeeding, and one whose failure is known ends the walks.
	const often = 8
	p.callsProperties = x.JudgesProperties && random.IntN(8) > 0 && (x.brokenProperties < often || random.IntN(2) == 0)

	before := x.work
	w := x.walk(p, random)
	if x.Preview != nil && (w.changed != nil || random.IntN(8) == 0) { // a type or a library may have changed
		w.preview(random)
	}
	if len(w.applied) > 2*fsmlog.LongestMix {
		x.longWork += x.work - before
	}
	return true
}

// plan returns the beginning of a walk: a waypoint if it continues one, or else mostly the start of a given log.
func (x *Explorer) plan(continues bool, choose func(int, *rand.Rand) *waypoint, random *rand.Rand) walkPlan {
	longest, _ := x.Mixer.WalkLimits()
	if continues {
		if from := choose(longest, random); from != nil {
			return walkPlan{Route: from.Route, from: from}
		}
	}
	if len(x.Inputs.Given) == 0 {
		return walkPlan{Clock: epoch}
	}

	log := x.Inputs.Given[random.IntN(len(x.Inputs.Given))]
	p := walkPlan{Clock: log.Clock}
	if random.IntN(3) > 0 {
		p.Entries = x.Mixer.Beginning(log, min(fsmlog.LongestMix, longest)/2, random)
	}
	return p
}

// ordinaryLog returns a log for a turn in which nothing is new. Many defects depend on values, and not on new code.
func (x *Explorer) ordinaryLog(random *rand.Rand) Proposal {
	if !x.program.CanGenerate() || x.Job.IsAbandoned() {
		return Proposal{}
	}

	p := x.plan(random.IntN(3) > 0, x.Frontier.toJudge, random)
	p.commands = UsualSteps/2 + random.IntN(UsualSteps)
	if p.from != nil {
		p.commands /= 2
	}
	w := x.walk(p, random)

	cut := len(w.applied) - random.IntN(1+len(w.applied)/2)
	if p.from != nil && len(w.applied) >= len(p.Entries) {
		cut = max(1, len(p.Entries)-random.IntN(3)/2)
	}
	return Proposal{Entries: slices.Clip(w.applied), Clock: p.Clock, from: cut, to: cut}
}

// Extended returns a log with further commands. If the machine has failed, the last of the entries is the cause.
func (x *Explorer) Extended(log Route, random *rand.Rand) []entry {
	commands := UsualSteps/2 + random.IntN(UsualSteps)
	w := x.walk(walkPlan{Route: log, commands: commands, stopsAtPanic: true}, random)
	x.Host.StopIfTainted()
	return slices.Concat(w.applied, w.failed)
}

// noGenerator lets walks apply saved and stale logs whose format is unknown.
type noGenerator struct{}

func (noGenerator) Begin(uint64)                                 {}
func (noGenerator) Next(time.Time) ([]byte, bool)                { return nil, false }
func (noGenerator) Observe(fsmlog.Entry, fsmprogram.Observation) {}
func (noGenerator) Position() any                                { return nil }
func (noGenerator) Resume(any)                                   {}
func (g noGenerator) Renewed([]fsmlog.Log) fsmprogram.Generator  { return g }
