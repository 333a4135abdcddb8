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
	// UsualSteps is roughly the number of commands in a generated log that reaches nothing new.
	UsualSteps = 24

	// Work measures the cost of walks without a clock. Its unit is the cost of applying one entry.

	// machineWork is the work of creating a machine.
	machineWork = 16
	// processWork is the work of replacing the machine's process.
	processWork = 100
	// replaysPerWork is the number of replayed entries that cost one unit. They share requests, and report no coverage.
	replaysPerWork = 3
	// workPerStep is the work that walks may do for each step of a proposed log. It takes about as long as all checks
	// of that step.
	workPerStep = 16
	// initialWork is the work that walks may do before a job's first generated log, in any search.
	initialWork = 256
	// minRenewalWork is the least work after which a generator is replaced for its age.
	minRenewalWork = 6000

	// maxCredit limits the time of the walks between two logs, since the search may end before their finds are judged.
	maxCredit = time.Second
)

// epoch is the start time of a generated log in a search without recorded logs.
var epoch = time.Date(2024, 2, 29, 23, 59, 0, 0, time.UTC)

// Job is the interface through which an Explorer uses its job, one of the search's parallel workers.
type Job interface {
	// Begin returns a session that reports coverage, and whose machine will start at the time clock.
	Begin(clock time.Time) *session.Session
	// End closes a session from Begin, which was given ops. failure has ended the session, or is nil.
	End(s *session.Session, ops []session.Op, failure *session.Failure)
	// IsAbandoned reports whether no further session can run.
	IsAbandoned() bool
	// IsOver reports whether the search is decided or out of time.
	IsOver() bool
	// LacksKinds reports whether some kind of command has not yet succeeded in any judged log.
	LacksKinds() bool
	// Caveat adds a clause to the verdict.
	Caveat(text string)
}

// Config describes the walks of one job.
type Config struct {
	Job Job
	// Host runs the job's sessions.
	Host *session.Host

	// Frontier is shared by all jobs of a search, as are Inputs and Mixer.
	Frontier *Frontier
	// Inputs has the recorded and saved logs.
	Inputs *fsmlog.Inputs
	// Mixer supplies pieces of those logs, and remembers which entries to avoid.
	Mixer *fsmlog.Mixer

	// BriefWait is the short time limit of a call after a panic, which may have left a lock held.
	BriefWait process.Limit
	// CountsWork is set if the search must be repeatable. Its walks are then limited by their work, and not by the
	// clock.
	CountsWork bool
	// JudgesProperties lets walks call the machine's properties.
	JudgesProperties bool
	// HasAtRest is set if the machine has at-rest properties, which a walk calls at its end.
	HasAtRest bool
	// FailOnPanics is set if any panic of Apply is a violation.
	FailOnPanics bool
}

// Explorer makes the walks of one job. The job calls Explore to walk, Propose to get the next log for the checks, and
// AddCredit once it has judged that log.
type Explorer struct {
	Config
	// Preview, unless it is nil, gets the logs of some finished walks with new commands. captures has the positions of
	// the entries after which the states of two versions are worth comparing. Once Preview has returned false, it is
	// not called again.
	Preview func(log TimedLog, captures map[int]bool) bool

	panicRecovery
	program   *fsmprogram.Program
	generator fsmprogram.Generator
	// givenLogs is the length of Inputs.Given when the generator was created.
	givenLogs int
	// renewsAt is the value of work at which the generator is replaced.
	renewsAt int

	// work is the total work of the walks so far.
	work int
	// steps is the total of the Steps of the proposed logs.
	steps int
	// longWalkWork is the part of work that long walks have used. It is limited, since their entries are slower, and
	// each path could lead to a long walk.
	longWalkWork int
	// credit is the time that walks may still take, unless Config.CountsWork is set. It may be negative.
	credit time.Duration
	// propertyFailures counts the walks that a failed property has ended.
	propertyFailures int
}

// NewExplorer returns an explorer with a new generator.
func NewExplorer(c Config) *Explorer {
	x := &Explorer{Config: c, program: c.Frontier.program, generator: noGenerator{}, givenLogs: len(c.Inputs.Given),
		renewsAt: minRenewalWork}
	if x.program.CanGenerate() {
		x.generator = x.program.NewGenerator(c.Inputs.Examples())
	}
	return x
}

// renewIfDue replaces the generator when a recording has brought new examples, and at growing intervals. Early results
// can teach a generator to avoid the very order of commands that a defect needs. The waypoints preserve the old
// generator's progress.
func (x *Explorer) renewIfDue() {
	if x.work >= x.renewsAt || x.givenLogs != len(x.Inputs.Given) {
		x.generator = x.generator.Renewed(x.Inputs.Examples())
		x.givenLogs = len(x.Inputs.Given)
		x.renewsAt = x.work + max(minRenewalWork, x.work/4)
	}
}

// Explore makes walks until their budget is used up, or a likely violation waits for the checks.
func (x *Explorer) Explore(random *rand.Rand) {
	x.walkSeed(random) // without a generator, there may be no other log
	for x.shouldWalk() {
		began := time.Now()
		hasWalked := x.walkSeed(random) || x.walkGenerated(random)
		x.credit -= time.Since(began)
		if !hasWalked {
			break
		}
	}
}

// Propose returns the job's next log for the checks, which may be empty. isSlow says that the search has time to run
// all checks on only a few logs. needsKinds says that the search cannot pass until it has judged the kinds of command
// that walks have found.
func (x *Explorer) Propose(isSlow, needsKinds bool, random *rand.Rand) Proposal {
	p, ok := x.Frontier.propose(isSlow, needsKinds)
	if !ok {
		p = x.ordinaryLog(random)
	}
	x.Host.StopIfTainted()
	x.steps += p.Steps()
	return p
}

// shouldWalk reports whether the job may make another walk before it judges its next log.
func (x *Explorer) shouldWalk() bool {
	switch {
	case x.Job.IsAbandoned(), x.Frontier.HasUrgent(), x.Job.IsOver():
		return false
	case len(x.program.Blocks) == 0 && !x.JudgesProperties:
		// Without probes and properties, walks can only find kinds and teach the generator, so they get less work.
		return x.Job.LacksKinds() && 4*x.work < initialWork+workPerStep*x.steps
	case x.CountsWork:
		return x.work < initialWork+workPerStep*x.steps
	}
	return x.credit > 0 || (x.work < initialWork && x.credit > -maxCredit)
}

// AddCredit credits the walks with three times the duration of a log's checks, which started at began. While goals are
// pending, checks matter more than walks, so the walks get only a quarter of that.
func (x *Explorer) AddCredit(began time.Time) {
	earned := 3 * time.Since(began)
	if x.Frontier.HasPendingGoals() {
		earned /= 4
	}
	x.credit = min(max(x.credit, -maxCredit)+earned, maxCredit)
}

// walkSeed applies the next seed, which is a log of the corpus or a stale log, and reports whether there was one. A
// walk with new commands follows each stale log, so that the two take turns.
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

	// The work is reset afterwards, so that a large corpus does not use up the budget of new walks.
	entries, work := fsmlog.EntriesOf(log), x.work
	w := x.walk(walkPlan{Entries: entries[:min(len(entries), fsmlog.LongestWalk)], Clock: log.Clock,
		isFromCorpus: !log.IsStale, callsProperties: x.JudgesProperties}, random)
	x.work = work

	// A stale log is judged whatever code it reaches, since a unit test knows which states matter.
	if log.IsStale && len(w.applied) > 0 {
		f.update(func() { f.stale = append(f.stale, TimedLog{Entries: w.applied, Clock: w.Clock}) })
		x.walkGenerated(random)
	}
	return true
}

// walkGenerated makes a walk with new commands, and reports whether it could. Three in four such walks continue from a
// waypoint.
func (x *Explorer) walkGenerated(random *rand.Rand) bool {
	if !x.program.CanGenerate() || x.Job.IsAbandoned() {
		return false
	}

	f := x.Frontier
	p := x.plan(random.IntN(4) > 0, f.chooseToContinue, random)
	p.commands = walkLength
	// Long walks get about a third of the work, and none before the first proposal.
	p.extendsOnRepeats = x.steps > 0 && 3*x.longWalkWork < x.work
	// If a log has behaved differently from its walk, the cause may be a rejected entry that has changed the state.
	f.update(func() { p.keepsRejected = f.hasDiverged && random.IntN(2) == 0 })

	// Some walks do without the properties. A property that writes may keep commands from succeeding, and a property
	// with a known failure ends walks early.
	const often = 8
	p.callsProperties = x.JudgesProperties && random.IntN(8) > 0 && (x.propertyFailures < often || random.IntN(2) == 0)

	before := x.work
	w := x.walk(p, random)

	// A few walks without changed blocks are previewed too, since a type or a library may have changed.
	if x.Preview != nil && (w.changedBlocks != nil || random.IntN(8) == 0) {
		w.preview(random)
	}
	if len(w.applied) > 2*fsmlog.LongestMix {
		x.longWalkWork += x.work - before
	}
	return true
}

// plan returns a plan with only the prefix of a walk. If continues is set, the prefix is the waypoint that choose
// returns, if any. Otherwise it is the start of a recorded or saved log in two of three walks, and else empty.
func (x *Explorer) plan(continues bool, choose func(int, *rand.Rand) *waypoint, random *rand.Rand) walkPlan {
	longest, _ := x.Mixer.WalkLimits()
	if continues {
		if from := choose(longest, random); from != nil {
			return walkPlan{TimedLog: from.TimedLog, from: from}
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

// ordinaryLog generates a log when the frontier has nothing new to propose. Such logs are still worth judging: many
// defects depend on values, and not on new code.
func (x *Explorer) ordinaryLog(random *rand.Rand) Proposal {
	if !x.program.CanGenerate() || x.Job.IsAbandoned() {
		return Proposal{}
	}

	p := x.plan(random.IntN(3) > 0, x.Frontier.chooseToJudge, random)
	p.commands = UsualSteps/2 + random.IntN(UsualSteps)
	if p.from != nil {
		p.commands /= 2
	}
	w := x.walk(p, random)

	// The snapshot falls into the log's second half, or else at the end of the waypoint or one entry before it.
	cut := len(w.applied) - random.IntN(1+len(w.applied)/2)
	if p.from != nil && len(w.applied) >= len(p.Entries) {
		cut = max(1, len(p.Entries)-random.IntN(3)/2)
	}
	return Proposal{Entries: slices.Clip(w.applied), Clock: p.Clock, from: cut, to: cut}
}

// Extended applies a log and further generated commands, and returns all those entries. If the machine has failed at an
// entry, that entry is the last.
func (x *Explorer) Extended(log TimedLog, random *rand.Rand) []entry {
	commands := UsualSteps/2 + random.IntN(UsualSteps)
	w := x.walk(walkPlan{TimedLog: log, commands: commands, stopsAtPanic: true}, random)
	x.Host.StopIfTainted()
	return slices.Concat(w.applied, w.failed)
}

// noGenerator generates nothing. It lets walks apply seeds when the format of the commands is unknown.
type noGenerator struct{}

func (noGenerator) Begin(uint64)                                 {}
func (noGenerator) Next(time.Time) ([]byte, bool)                { return nil, false }
func (noGenerator) Observe(fsmlog.Entry, fsmprogram.Observation) {}
func (noGenerator) Position() any                                { return nil }
func (noGenerator) Resume(any)                                   {}
func (g noGenerator) Renewed([]fsmlog.Log) fsmprogram.Generator  { return g }
