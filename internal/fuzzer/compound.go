package fuzzer

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/gopackage"
)

const (
	// maxDrain limits the requests and responses that one call of runner.drain delivers.
	maxDrain = 5000
	// maxTimerRounds is how often runner.rest runs the timers, at most, while it waits for a false at_rest_* property
	// to become true. After that the property counts as violated. After eagerTimerRounds runs, the time between runs
	// doubles each time, up to maxTimerGap, so that a frequent timer does not keep a distant deadline from being
	// reached.
	maxTimerRounds   = 1000
	eagerTimerRounds = 32
	maxTimerGap      = 30 * 24 * time.Hour
)

func (r *runner) applyCompound(s *step) error {
	switch s.action {
	case actUpgrade:
		return r.upgrade(s)
	case actRest:
		return r.rest()
	}
	return r.repeat(s)
}

// part applies s as one part of a compound step, which is a step that consists of several simple ones: a repeated call,
// an upgrade, or the draining of pending calls and timers. A part that does not apply to the current state is skipped
// without an error.
func (r *runner) part(s step, apply func(*step) error) error {
	if r.expand {
		r.labels++
		s.label, r.current, r.issued = r.labels, r.labels, r.issued[:0]
	}
	r.narrator.part()
	err := apply(&s)
	if _, failed := err.(*failure); r.expand && (err == nil || failed) {
		r.trace = r.trace.then(s)
	}
	if err == errSkipped {
		return nil
	}
	return err
}

// nextDelivery returns the index in r.flights of the oldest call whose request or response can be delivered normally,
// and the action that does so. It returns -1 if there is none.
func (r *runner) nextDelivery() (int, action) {
	for i := 0; i < len(r.flights); i++ {
		f := &r.flights[i]
		switch status := r.explorer.Call(f.key); {
		case r.allows(f, &status, actReturn):
			return i, actReturn
		case r.allows(f, &status, actRun):
			return i, actRun
		case !status.Waiting && !status.Requested:
			// The call no longer exists, because its caller was reinstalled. Forget it.
			r.flights, i = slices.Concat(r.flights[:i], r.flights[i+1:]), i-1
		}
	}
	return -1, 0
}

// drain delivers calls, oldest first, until none can proceed, done reports true or maxDrain is reached.
func (r *runner) drain(done func() bool) error {
	for n := 0; n < maxDrain && !done(); n++ {
		i, how := r.nextDelivery()
		if i < 0 {
			break
		}
		err := r.part(r.flights[i].on(how), func(s *step) error {
			if r.ended != nil && r.ended() {
				return errCutShort
			}
			if err := r.deliverTo(i, s); err != nil {
				return err
			}
			return r.stepped(s)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *runner) drainAll() error { return r.drain(func() bool { return len(r.flights) == 0 }) }

// repeat makes a user's call s.times times. If it stops early, it sets s.times to the number of calls started.
func (r *runner) repeat(s *step) error {
	c := r.named(s.canister)
	if release := r.releaseOf(c); release == nil || release.byName[s.method] == nil || c.Life != fsm.Running {
		return errSkipped
	}
	once, watch := *s, r.watchMemory(s)
	once.times, s.inert = 0, false
	for i := range s.times {
		err := r.part(once, r.applySimple)
		if err == nil {
			err = r.drainAll()
		}
		if r.issued = r.issued[max(0, len(r.issued)-maxDrain):]; err != nil {
			s.times = i + 1
			return err
		}
		watch.sample(i + 1)
	}
	return watch.verdict()
}

// upgrade upgrades a canister to the module under test, and reports a failure if the upgrade traps or runs out of
// fuel. It warns if the upgrade uses over half of its fuel. It lets the canister's outstanding calls end before
// stopping it, because a stopping canister would reject its calls to itself.
func (r *runner) upgrade(s *step) error {
	a := r.app(s.canister)
	if c := r.named(s.canister); a == nil || c == nil || len(c.Controllers) == 0 {
		return errSkipped
	}
	if err := r.part(step{action: actStart, canister: a.Name}, r.applySimple); err != nil {
		return err
	}
	idle := func() bool { c := r.named(a.Name); return c == nil || c.Outstanding == 0 }
	if err := r.drain(idle); err != nil {
		return err
	}
	if c := r.named(a.Name); c == nil || len(c.Controllers) == 0 {
		return nil
	}
	again := a.first != a.last && r.releaseOf(r.named(a.Name)) == a.last
	result, err := r.upgradeAndCompare(a)
	if err != nil {
		return err
	}
	r.stats.upgraded(a, &result)
	r.narrator.upgraded(a, &result)
	c := r.named(a.Name)
	if result.Status == fsm.StatusTrapped || result.Status == fsm.StatusOutOfFuel {
		f := &failure{key: key{ProblemUpgrade, a.Name, ""}, subject: "the upgrade of " + a.Name,
			reason: "traps: " + result.Text, fuel: result.Fuel}
		if result.Status == fsm.StatusOutOfFuel {
			f.reason = "runs out of fuel: " + result.Text
		}
		if r.refusesUnasked(a, again, &result) {
			f.key = key{ProblemState, a.Name, refusedUpgrade}
			f.reason = refusedReason + result.Text
		}
		if !again || !refusesMigration(result.Text) {
			r.report(f)
		}
	} else if result.Fuel > c.InstallFuel/2 {
		r.report(&failure{key: key{ProblemFuel, a.Name, "upgrade"}, subject: "the upgrade of " + a.Name,
			reason: fmt.Sprintf("uses %d of its %d units of fuel", result.Fuel, c.InstallFuel), fuel: result.Fuel})
	}
	r.changed = append(r.changed, c.ID)
	return r.stepped(s)
}

// A refused upgrade has this method in its key, and this beginning of its reason.
const (
	refusedUpgrade = "upgrade refused"
	refusedReason  = "is refused: "
)

// refusesUnasked reports whether a Go package has refused an upgrade that the search chose by itself. That is only a
// warning: the state is kept, and the user may never upgrade. again is set if the upgrade from an older version is
// over.
func (r *runner) refusesUnasked(a *app, again bool, result *fsm.Result) bool {
	asked := a.Old != nil && !again || a.UpgradeArg != nil || r.upgradeAsked
	return !asked && a.IsGoPackage() && result.Status == fsm.StatusTrapped && gopackage.IsRefusal(result.Text)
}

// refusesMigration reports whether a trap text is Motoko's refusal of an upgrade with incompatible stable variables,
// under enhanced or classical persistence. A module with a migration function traps that way when it is upgraded to
// itself, which is not a bug.
func refusesMigration(trap string) bool {
	return strings.Contains(trap, "Memory-incompatible program upgrade") ||
		strings.Contains(trap, "stable variable") && strings.Contains(trap, "expected but not found")
}

// upgradeAndCompare upgrades a, and warns if that changes the answer of a query (see answers.go).
func (r *runner) upgradeAndCompare(a *app) (result fsm.Result, err error) {
	var before []answer
	r.narrator.silently(func() { before, err = r.answersBefore(a) })
	if err == nil {
		result, err = r.stopAndUpgrade(a)
	}
	if err == nil && result.Status == fsm.StatusReplied {
		r.narrator.silently(func() { err = r.compareAnswers(a, before) })
	}
	return result, err
}

func (r *runner) stopAndUpgrade(a *app) (result fsm.Result, err error) {
	msg := fsm.Message{Kind: fsm.KindUpgrade, Module: a.Wasm, Arg: a.UpgradeArg}
	if msg.Arg == nil {
		msg.Arg = a.Arg
	}
	if _, err := r.command(r.named(a.Name), fsm.Message{Kind: fsm.KindStop}, 0); err != nil {
		return result, err
	}
	err = r.run(a.upgrades, true, func(maxFuel uint64) (_ uint64, err error) {
		c := r.named(a.Name)
		size := c.MemoryBytes // an upgrade reads all of it
		result, err = r.command(c, msg, maxFuel)
		return result.Fuel + size, err
	})
	if err != nil && !errors.Is(err, errCutShort) {
		return result, err
	}
	_, startErr := r.command(r.named(a.Name), fsm.Message{Kind: fsm.KindStart}, 0)
	if startErr != nil {
		return result, startErr
	}
	return result, err
}

// rest drains the application's pending calls and timers, and checks the at_rest_* properties, which must hold when no
// call is outstanding. It starts all canisters, completes all calls and runs the timers that are due. While a property
// is false and there is a timer or heartbeat, it advances time, runs them and checks again.
func (r *runner) rest() error {
	for i := 0; i < len(r.canisters); i++ {
		if err := r.part(step{action: actStart, canister: r.canisters[i].Name}, r.applySimple); err != nil {
			return err
		}
	}
	gap := time.Second
	for round := 0; ; round++ {
		if err := r.runTasks(); err != nil {
			return err
		}
		if len(r.flights) > 0 {
			return r.reportEndless()
		}
		failed, err := r.checkAtRest()
		if err != nil || len(failed) == 0 {
			return err
		}
		wait, more := r.untilNextTask()
		if round >= eagerTimerRounds {
			wait, gap = max(wait, gap), min(2*gap, maxTimerGap)
		}
		if !more || round == maxTimerRounds {
			for _, f := range failed {
				r.report(f)
			}
			return r.verdict()
		}
		if err := r.part(step{action: actWait, number: int64(wait)}, r.applySimple); err != nil {
			return err
		}
	}
}

// runTasks completes all calls, runs each due timer and each heartbeat once, and completes the calls that those make.
func (r *runner) runTasks() error {
	err := r.drainAll()
	for i := 0; i < len(r.canisters) && err == nil; i++ {
		name := r.canisters[i].Name
		if err = r.part(step{action: actTimer, canister: name}, r.applySimple); err == nil {
			err = r.part(step{action: actHeartbeat, canister: name}, r.applySimple)
		}
	}
	if err != nil {
		return err
	}
	return r.drainAll()
}

// untilNextTask returns the time until the next timer is due or the next heartbeat runs, which is taken to be one
// second. found is false if no running canister has either.
func (r *runner) untilNextTask() (wait time.Duration, found bool) {
	now := uint64(r.explorer.Time())
	for i := range r.canisters {
		c, next := &r.canisters[i], time.Second
		if !beats(c) {
			if c.Life != fsm.Running || c.Timer == 0 || c.Timer > lastTime {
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
