package runner

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// A compound step consists of many simple ones: a repeated call, an upgrade, or a rest, which completes all calls and
// runs the timers before the at_rest_* properties are checked.

const (
	// MaxDrain limits the requests and responses that one call of Runner.drain delivers.
	MaxDrain = 5000
	// maxTimerRounds is how often Runner.rest runs the timers, at most, while it waits for a false at_rest_* property
	// to become true. After that the property counts as violated.
	maxTimerRounds = 1000
	// eagerTimerRounds is the number of those runs that happen as soon as a timer is due. After them, the time between
	// runs doubles each time, so that a frequent timer does not keep a distant deadline from being reached.
	eagerTimerRounds = 32
	// maxTimerGap limits that doubling.
	maxTimerGap = 30 * 24 * time.Hour
	// maxRestTime is about the simulated time that maxTimerRounds give a frequent timer.
	maxRestTime = maxTimerRounds * maxTimerGap
)

func (r *Runner) applyCompound(s *sequence.Step) error {
	switch s.Action {
	case sequence.Upgrade:
		return r.upgrade(s)
	case sequence.Rest:
		if r.Compare != nil {
			return r.compare()
		}
		return r.rest()
	}
	return r.repeat(s)
}

// applyPart applies s as one part of a compound step. A part that does not apply to the current state is skipped
// without an error.
func (r *Runner) applyPart(s sequence.Step, apply func(*sequence.Step) error) error {
	if r.Expand {
		r.Labels++
		s.Label, r.current, r.issued = r.Labels, r.Labels, r.issued[:0]
	}
	r.narrator.part()
	err := apply(&s)
	if r.Expand && tookEffect(err) {
		r.Trace = r.Trace.Then(s)
	}
	if err == ErrSkipped {
		return nil
	}
	return err
}

// NextDelivery returns the index in r.Flights of the oldest call whose request or response can be delivered normally,
// and the action that does so. It returns -1 if there is none.
func (r *Runner) NextDelivery() (int, sequence.Action) {
	for i := 0; i < len(r.Flights); i++ {
		f := &r.Flights[i]
		switch status := r.Explorer.Call(f.Key); {
		case r.Allows(f, &status, sequence.Return):
			return i, sequence.Return
		case r.Allows(f, &status, sequence.Run):
			return i, sequence.Run
		case !status.Waiting && !status.Requested:
			// The call no longer exists, because its caller was reinstalled. Forget it.
			r.Flights, i = slices.Concat(r.Flights[:i], r.Flights[i+1:]), i-1
		}
	}
	return -1, 0
}

// drain delivers calls, oldest first, until none can proceed, done reports true or MaxDrain is reached.
func (r *Runner) drain(done func() bool) error {
	for n := 0; n < MaxDrain && !done(); n++ {
		i, how := r.NextDelivery()
		if i < 0 {
			break
		}
		err := r.applyPart(r.Flights[i].On(how), func(s *sequence.Step) error {
			if r.Ended != nil && r.Ended() {
				return ErrCutShort
			}
			if err := r.deliverTo(i, s); err != nil {
				return err
			}
			return r.finishStep(s)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *Runner) drainAll() error { return r.drain(func() bool { return len(r.Flights) == 0 }) }

// repeat makes a user's call s.Times times. If it stops early, it sets s.Times to the number of calls started.
func (r *Runner) repeat(s *sequence.Step) error {
	c := r.Named(s.Canister)
	if release := r.ReleaseOf(c); release == nil || release.ByName[s.Method] == nil || c.Life != fsm.Running {
		return ErrSkipped
	}

	once, watch := *s, r.watchMemory(s)
	once.Times, s.Inert = 0, false
	for i := range s.Times {
		refused := r.Refused
		err := r.applyPart(once, r.applySimple)
		if r.Refused > refused { // drop the whole step, since a replay would make the skipped calls
			return ErrSkipped
		}
		if err == nil {
			err = r.drainAll()
		}

		// Only the latest inter-canister calls are remembered, since a step may have very many repetitions.
		if r.issued = r.issued[max(0, len(r.issued)-MaxDrain):]; err != nil {
			s.Times = i + 1
			return err
		}
		watch.sample(i + 1)
	}
	return watch.verdict()
}

// upgrade upgrades a canister to the module under test, and reports a failure if the upgrade traps or runs out of
// fuel. It warns if the upgrade uses over half of its fuel. It lets the canister's outstanding calls end before
// stopping it, because a stopping canister would reject its calls to itself.
func (r *Runner) upgrade(s *sequence.Step) error {
	a := r.App(s.Canister)
	if c := r.Named(s.Canister); a == nil || c == nil || len(c.Controllers) == 0 {
		return ErrSkipped
	}

	if err := r.applyPart(sequence.Step{Action: sequence.Start, Canister: a.Name}, r.applySimple); err != nil {
		return err
	}
	idle := func() bool { c := r.Named(a.Name); return c == nil || c.Outstanding == 0 }
	if err := r.drain(idle); err != nil {
		return err
	}

	// The calls that were drained may have deleted the canister, or removed its controllers.
	if c := r.Named(a.Name); c == nil || len(c.Controllers) == 0 {
		return nil
	}

	// again is set if the upgrade from the old release is over, so that the new one is upgraded to itself.
	again := a.First != a.Last && r.ReleaseOf(r.Named(a.Name)) == a.Last
	result, err := r.upgradeAndCompare(a)
	if err != nil {
		return err
	}
	r.Stats.upgraded(a, &result)
	r.narrator.upgraded(a, &result)

	c := r.Named(a.Name)
	if result.Status == fsm.StatusTrapped || result.Status == fsm.StatusOutOfFuel {
		f := &Counterexample{Key: Key{sequence.ProblemUpgrade, a.Name, ""}, subject: a.upgradeSubject(),
			reason: trapReason("traps: ", result.Text), Fuel: result.Fuel}
		if result.Status == fsm.StatusOutOfFuel {
			f.reason = wording.Verbatim(outOfFuelReason + result.Text)
		}
		if r.isUnrequestedRefusal(a, again, &result) {
			f.Key = Key{sequence.ProblemState, a.Name, refusedUpgrade}
			f.reason = trapReason(refusedReason, result.Text)
		}
		if !again || !refusesMigration(result.Text) {
			r.report(f)
		}
	} else if result.Fuel > c.InstallFuel/2 {
		r.report(&Counterexample{Key: Key{sequence.ProblemFuel, a.Name, "upgrade"}, subject: a.upgradeSubject(),
			reason: wording.Format("uses %d of its %d units of fuel", result.Fuel, c.InstallFuel), Fuel: result.Fuel})
	}

	r.changed = append(r.changed, c.ID)
	return r.finishStep(s)
}

func (a *App) upgradeSubject() wording.Text { return wording.Verbatim("the upgrade of " + a.Name) }

// outOfFuelReason begins the reason of an upgrade that has run out of fuel.
const outOfFuelReason = "runs out of fuel: "

const (
	// refusedUpgrade is the detail in the key of a refused upgrade.
	refusedUpgrade = "upgrade refused"
	// refusedReason begins the reason of a refused upgrade.
	refusedReason = "is refused: "
)

// isUnrequestedRefusal reports whether a Go package has refused an upgrade that the search chose by itself. That is
// only a warning: the state is kept, and the user may never upgrade. again is set if the upgrade from an older version
// is over.
func (r *Runner) isUnrequestedRefusal(a *App, again bool, result *fsm.Result) bool {
	asked := a.Old != nil && !again || a.UpgradeArg != nil || r.upgradeAsked
	return !asked && a.IsGoPackage() && result.Status == fsm.StatusTrapped && gobuild.IsRefusal(result.Text)
}

// refusesMigration reports whether a trap text is Motoko's refusal of an upgrade with incompatible stable variables,
// under enhanced or classical persistence. A module with a migration function traps that way when it is upgraded to
// itself, which is not a bug.
func refusesMigration(trap string) bool {
	return strings.Contains(trap, "Memory-incompatible program upgrade") ||
		strings.Contains(trap, "stable variable") && strings.Contains(trap, "expected but not found")
}

// upgradeAndCompare upgrades a, and reports a changed answer of a query (answers.go) or a changed field (fields.go).
func (r *Runner) upgradeAndCompare(a *App) (result fsm.Result, err error) {
	if !r.shouldKeepState(a) {
		return r.stopAndUpgrade(a)
	}

	var answers []answer
	r.narrator.silently(func() { answers, err = r.answersBefore(a) })
	if err != nil {
		return result, err
	}
	memory := r.memoryBefore(a)

	result, err = r.stopAndUpgrade(a)
	if err != nil || result.Status != fsm.StatusReplied {
		return result, err
	}

	r.narrator.silently(func() { err = r.compareAnswers(a, answers) })
	if err != nil {
		return result, err
	}
	return result, r.compareFields(a, memory, result.Fuel)
}

// stopAndUpgrade stops a, upgrades it to the module under test, and starts it again.
func (r *Runner) stopAndUpgrade(a *App) (result fsm.Result, err error) {
	msg := fsm.Message{Kind: fsm.KindUpgrade, Module: a.Wasm, Arg: a.UpgradeArg}
	if msg.Arg == nil {
		msg.Arg = a.Arg
	}

	if _, err := r.sendLifecycle(r.Named(a.Name), fsm.Message{Kind: fsm.KindStop}, 0); err != nil {
		return result, err
	}
	err = r.run(a.upgradeCenter, true, func(maxFuel uint64) (_ uint64, err error) {
		c := r.Named(a.Name)
		size := c.MemoryBytes // an upgrade reads all of it
		result, err = r.sendLifecycle(c, msg, maxFuel)
		return result.Fuel + size, err
	})
	if err != nil && !errors.Is(err, ErrCutShort) {
		return result, err
	}

	// The canister is started again even if the upgrade was cut short.
	_, startErr := r.sendLifecycle(r.Named(a.Name), fsm.Message{Kind: fsm.KindStart}, 0)
	if startErr != nil {
		return result, startErr
	}
	return result, err
}

// rest drains the application's pending calls and timers, and checks the at_rest_* properties, which must hold when no
// call is outstanding. It starts all canisters, completes all calls and runs the timers that are due. While a property
// is false and there is a timer or heartbeat, it advances time, runs them and checks again.
func (r *Runner) rest() error {
	for i := 0; i < len(r.Canisters); i++ {
		start := sequence.Step{Action: sequence.Start, Canister: r.Canisters[i].Name}
		if err := r.applyPart(start, r.applySimple); err != nil {
			return err
		}
	}

	began := r.Explorer.Time()
	gap := time.Second
	for round := 0; ; round++ {
		if err := r.runTasks(); err != nil {
			return err
		}
		if len(r.Flights) > 0 {
			return r.reportEndless()
		}
		failed, err := r.checkAtRest()
		if err != nil {
			return err
		}
		if len(failed) == 0 {
			return r.verdict()
		}

		wait, more := r.UntilNextTask()
		if round >= eagerTimerRounds {
			wait, gap = max(wait, gap), min(2*gap, maxTimerGap)
		}

		// The clock ends if the next timer is due after LastTime.
		clockEnds := more && !r.CanWait(wait) || !more && slices.ContainsFunc(r.Canisters, hasDistantTimer)

		// A yearly timer reaches the end of the clock before its last round, but has had as long as a frequent one.
		waited := time.Duration(r.Explorer.Time() - began)
		hadItsTime := round == maxTimerRounds || round >= eagerTimerRounds && waited >= maxRestTime
		if clockEnds && !hadItsTime {
			return r.abandonRest(failed)
		}

		if !more || clockEnds || round == maxTimerRounds {
			for _, f := range failed {
				r.report(f)
			}
			return r.verdict()
		}
		if err := r.applyPart(sequence.Step{Action: sequence.Wait, Number: int64(wait)}, r.applySimple); err != nil {
			return err
		}
	}
}

// runTasks completes all calls, runs each due timer and each heartbeat once, and completes the calls that those make.
func (r *Runner) runTasks() error {
	err := r.drainAll()
	for i := 0; i < len(r.Canisters) && err == nil; i++ {
		name := r.Canisters[i].Name
		if err = r.applyPart(sequence.Step{Action: sequence.Timer, Canister: name}, r.applySimple); err == nil {
			err = r.applyPart(sequence.Step{Action: sequence.Heartbeat, Canister: name}, r.applySimple)
		}
	}
	if err != nil {
		return err
	}
	return r.drainAll()
}

// UntilNextTask returns the time until the next timer is due or the next heartbeat runs, which is taken to be one
// second. found is false if no running canister has either.
func (r *Runner) UntilNextTask() (wait time.Duration, found bool) {
	now := uint64(r.Explorer.Time())
	for i := range r.Canisters {
		c, next := &r.Canisters[i], time.Second
		if !HasHeartbeat(c) {
			if c.Life != fsm.Running || c.Timer == 0 || c.Timer > LastTime {
				continue
			}
			next = time.Duration(max(c.Timer, now) - now)
		}
		if !found || next < wait {
			wait, found = next, true
		}
	}
	return wait, found
}
