package fsmcheck

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/fsmlog"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/fsmprogram"
)

// An entry costs one call in a walk, and dozens in the checks. So a job walks far, and judges only the best logs.

const (
	// A search with Options.Steps must repeat, so it counts the work of walks. An entry is 1.
	machineWork, processWork, replaysPerWork = 16, 100, 3
	// workPerStep is that for each step of a generated log. It takes about as long as all checks of that step.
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

// explorer makes the walks of one job.
type explorer struct {
	*runner
	recovery
	generator fsmprogram.Generator
	// examples is the number of given logs that it knows, and renewsAt the work at which it is replaced.
	examples, renewsAt int

	// work is that of its walks, and steps counts the commands of the logs that they have led to.
	work, steps int
	// longWork is the part for long walks. Their entries are slower, and each path could have one.
	longWork int
	// credit is the time that walks may take in a search without Options.Steps.
	credit time.Duration
	// brokenProperties counts the walks that a property has ended.
	brokenProperties int
	// preview, unless it is nil, gets walks with new commands after their end.
	preview func(*walk, *rand.Rand)
}

// exploring returns the runner's explorer, which it creates at first.
func (rn *runner) exploring() *explorer {
	if l := rn.ledger; rn.explorer == nil {
		rn.explorer = &explorer{runner: rn, generator: noGenerator{}, examples: len(l.inputs.Given), renewsAt: firstRenewal}
		if l.program.CanGenerate() {
			rn.explorer.generator = rn.program.NewGenerator(l.inputs.Examples())
		}
	}
	return rn.explorer
}

// renewIfDue replaces the generator once Options.Recording has brought examples, and at growing intervals. Early
// results can teach it to avoid the very order of commands that a defect needs. The waypoints keep what it has reached.
func (x *explorer) renewIfDue() {
	if l := x.ledger; x.work >= x.renewsAt || x.examples != len(l.inputs.Given) {
		x.generator, x.examples = x.generator.Renewed(l.inputs.Examples()), len(l.inputs.Given)
		x.renewsAt = x.work + max(firstRenewal, x.work/4)
	}
}

// generate walks for as long as that is due, and then completes the current job with a log. That may be empty.
func (x *explorer) generate(callsProperties bool, random *rand.Rand) error {
	l := x.ledger
	x.walkSeed(callsProperties, random) // without a generator, there may be no other log
	for x.shouldWalk(callsProperties) {
		began := time.Now()
		hasWalked := x.walkSeed(callsProperties, random) || x.walkOn(callsProperties, random)
		x.credit -= time.Since(began)
		if !hasWalked {
			break
		}
	}

	var needsKinds bool
	l.update(func() { needsKinds = l.needsKinds() })
	p, ok := l.frontier.propose(l.isSlow(), needsKinds)
	if !ok {
		p = x.ordinaryLog(random)
	}
	x.host.StopIfTainted()
	x.job.proposal, x.job.clock, x.job.scripts = p, p.clock, p.scripts(random)

	steps := max(1, x.job.scripts[0].Commands())
	x.steps += steps
	l.update(func() { l.generated.steps = l.generated.steps - generatedSteps + uint64(steps) })
	if x.abandoned.is(fatal) {
		return x.abandoned.err
	}
	return x.ctx.Err()
}

func (x *explorer) shouldWalk(callsProperties bool) bool {
	l := x.ledger
	var lacksKinds bool
	l.update(func() { lacksKinds = len(l.kindsWithoutSuccess()) > 0 })

	switch {
	case x.isAbandoned(), l.frontier.hasUrgent(), l.isDecided(), l.isOver(x.job):
		return false
	case len(x.program.Blocks) == 0 && !callsProperties: // they can only find kinds, and teach the generator
		return lacksKinds && 4*x.work < firstWork+workPerStep*x.steps
	case l.options.Steps > 0:
		return x.work < firstWork+workPerStep*x.steps
	}
	return x.credit > 0 || x.work < firstWork && x.credit > -longestBurst
}

// earn gives walks their time after the checks of a log, which began at a time. Goals that wait need checks more.
func (x *explorer) earn(began time.Time) {
	earned := 3 * time.Since(began)
	if x.ledger.frontier.hasDebts() {
		earned /= 4
	}
	x.credit = min(max(x.credit, -longestBurst)+earned, longestBurst)
}

// walkSeed applies the next of the saved and stale logs, unless there is none. Stale ones take turns with new walks.
func (x *explorer) walkSeed(callsProperties bool, random *rand.Rand) (ok bool) {
	var log fsmlog.Log
	f := x.ledger.frontier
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
	w := x.walk(walkPlan{route: route{entries: entries[:min(len(entries), fsmlog.LongestWalk)], clock: log.Clock},
		isSaved: !log.IsStale, callsProperties: callsProperties}, random)
	x.work = work

	if log.IsStale && len(w.applied) > 0 { // a test knows states that matter, whatever code they reach
		f.update(func() { f.stale = append(f.stale, route{entries: w.applied, clock: w.clock}) })
		x.walkOn(callsProperties, random)
	}
	return true
}

// walkOn makes a walk with new commands, unless none can be generated. Three in four continue a waypoint.
func (x *explorer) walkOn(callsProperties bool, random *rand.Rand) bool {
	if !x.ledger.program.CanGenerate() || x.isAbandoned() {
		return false
	}

	f := x.ledger.frontier
	p := x.plan(random.IntN(4) > 0, f.toContinue, random)
	p.commands, p.climbs = walkLength, x.steps > 0 && 3*x.longWork < x.work
	f.update(func() { p.keepsRejected = f.hasDiverged && random.IntN(2) == 0 })

	// A property that writes may keep commands from succeeding, and one whose failure is known ends the walks.
	const often = 8
	p.callsProperties = callsProperties && random.IntN(8) > 0 && (x.brokenProperties < often || random.IntN(2) == 0)

	before := x.work
	w := x.walk(p, random)
	if x.preview != nil && (w.changed != nil || random.IntN(8) == 0) { // a type or a library may have changed
		x.preview(w, random)
	}
	if len(w.applied) > 2*fsmlog.LongestMix {
		x.longWork += x.work - before
	}
	return true
}

// plan returns the beginning of a walk: a waypoint if it continues one, or else mostly that of a given log.
func (x *explorer) plan(continues bool, choose func(int, *rand.Rand) *waypoint, random *rand.Rand) walkPlan {
	l := x.ledger
	longest, _ := l.mixer.WalkLimits()
	if continues {
		if from := choose(longest, random); from != nil {
			return walkPlan{route: from.route, from: from}
		}
	}
	if len(l.inputs.Given) == 0 {
		return walkPlan{route: route{clock: epoch}}
	}

	log := l.inputs.Given[random.IntN(len(l.inputs.Given))]
	p := walkPlan{route: route{clock: log.Clock}}
	if random.IntN(3) > 0 {
		p.entries = l.mixer.Beginning(log, min(fsmlog.LongestMix, longest)/2, random)
	}
	return p
}

// ordinaryLog returns a log for a turn in which nothing is new. Many defects depend on values, and not on new code.
func (x *explorer) ordinaryLog(random *rand.Rand) proposal {
	if !x.ledger.program.CanGenerate() || x.isAbandoned() {
		return proposal{}
	}

	p := x.plan(random.IntN(3) > 0, x.ledger.frontier.toJudge, random)
	p.commands = generatedSteps/2 + random.IntN(generatedSteps)
	if p.from != nil {
		p.commands /= 2
	}
	w := x.walk(p, random)

	cut := len(w.applied) - random.IntN(1+len(w.applied)/2)
	if p.from != nil && len(w.applied) >= len(p.entries) {
		cut = max(1, len(p.entries)-random.IntN(3)/2)
	}
	return proposal{route: route{entries: slices.Clip(w.applied), clock: p.clock}, from: cut, to: cut}
}

// extended returns a log with further commands. If the machine has failed, the last of the entries is the cause.
func (x *explorer) extended(log route, random *rand.Rand) []entry {
	commands := generatedSteps/2 + random.IntN(generatedSteps)
	w := x.walk(walkPlan{route: log, commands: commands, stopsAtPanic: true}, random)
	x.host.StopIfTainted()
	return slices.Concat(w.applied, w.failed)
}
