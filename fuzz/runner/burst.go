package runner

import (
	"cmp"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/callresult"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// burstStepWork is the work of a step in a burst in addition to its fuel, and burstWork that of undoing a burst.
const (
	burstStepWork = 5_000
	burstWork     = 300_000
)

// Burster runs bursts: updates and waits of one Go program, in one transaction that is then undone. The invariants are
// checked after every step, but their own effects on memory stay. So a burst only approximates Runner.Apply, and judges
// nothing: it stops at a step that looks wrong, and its user applies the steps again.
//
// From Begin to End, the Runner's position and time follow the steps, so that arguments can be generated as usual. No
// other method of the Runner may be called.
type Burster struct {
	r *Runner
	// Work is the cost of all bursts, and Executed counts their steps that passed. The Runner's totals include neither.
	Work, Executed uint64
	// Calls and Succeeded count the updates by cost center.
	Calls, Succeeded []uint64

	// Stop says why the last burst's last step looked wrong, without particulars. It is "" if all steps passed.
	Stop string
	// steps are those of that burst.
	steps []burstStep

	// held counts the checks of each property, by cost center.
	held     []uint64
	refusals refusals
	// selectors holds the step that calls each update in its module, by cost center (see metadata.BurstUpdate).
	selectors []uint64

	// These describe the running burst.
	live      *fsm.Burst
	release   *Release
	from      Position
	checkFuel uint64 // the allowance of all invariants together
	maxFuel   uint64
	checks    uint64 // how often the invariants have held
}

// burstStep is a step with the calls that had succeeded before it.
type burstStep struct {
	sequence.Step
	earlier *value.Call
}

// NewBurster returns a Burster that runs on r's machine.
func (r *Runner) NewBurster() *Burster {
	centers := r.Target.Centers
	b := &Burster{r: r, refusals: newRefusals(r.Apps), selectors: make([]uint64, centers),
		Calls: make([]uint64, centers), Succeeded: make([]uint64, centers), held: make([]uint64, centers)}
	for _, a := range r.Apps {
		for _, m := range a.Last.Methods {
			b.selectors[m.Center] = metadata.BurstUpdate(m.Export)
		}
	}
	return b
}

// Begin begins a burst of a's updates at the current state. It returns false if a does not run the version under test,
// or if that has no bursts: it is no Go package, or an earlier release has built it.
func (b *Burster) Begin(a *App) (ok bool, err error) {
	r := b.r
	c := r.Named(a.Name)
	if c == nil || a.Release(c.Module) != a.Last || len(r.Flights) > 0 {
		return false, nil
	}
	if b.live, err = r.Explorer.BeginBurst(c.ID, metadata.BurstExport); b.live == nil {
		return false, err
	}

	b.release = a.Last
	b.from = r.Position
	b.steps = b.steps[:0]
	b.Stop = ""
	b.checks = 0

	// A step that needs more than half of the canister's fuel deserves a warning, so it must stop the burst.
	b.maxFuel = max(c.Fuel/2, 1)
	b.checkFuel = b.allowance(a.Last.invariants...)
	return true, nil
}

// allowance returns the fuel that the Runner would first try for one call of each method.
func (b *Burster) allowance(methods ...*Method) (fuel uint64) {
	for _, m := range methods {
		fuel += max(b.r.centers[m.Center].allowance, minAllowance)
	}
	return fuel
}

// Call applies s, a call of the update m. It skips an argument that does not fit a kind of command.
func (b *Burster) Call(m *Method, s sequence.Step) error {
	r := b.r
	s.Arg = m.Repaired(s.Arg)
	arg, fits := m.message(s.Arg)
	if !fits {
		return nil
	}

	call := fsm.BurstCall{Word: b.selectors[m.Center], Arg: arg, Caller: s.Caller, MaxFuel: b.checkFuel + b.allowance(m)}
	result, err := b.step(s, call)
	if err != nil || b.Stop != "" {
		return err
	}

	// This is how Stats.answered counts, without its tallies of errors.
	b.Calls[m.Center]++
	parts := r.Stats.Messages.Decode(result.Reply).Parts
	if callresult.Of(result.Status.String(), result.Reply, parts) != callresult.Succeeded {
		return nil
	}
	if !b.refusals.match(m.Center, result.Reply, parts) {
		b.Succeeded[m.Center]++
	}
	r.noteSuccess(&s, m, result.Reply)
	return nil
}

// Wait applies s, a wait. It skips one that would pass LastTime.
func (b *Burster) Wait(s sequence.Step) error {
	if !b.r.CanWait(time.Duration(s.Number)) {
		return nil
	}
	b.r.Explorer.Wait(s.Number)
	_, err := b.step(s, fsm.BurstCall{Word: metadata.BurstInvariants, MaxFuel: max(b.checkFuel, minAllowance)})
	return err
}

// step makes a call that ends with a check of the invariants.
func (b *Burster) step(s sequence.Step, call fsm.BurstCall) (fsm.Result, error) {
	result, err := b.call(s, call)
	if err == nil && b.Stop == "" {
		b.Executed++
		b.checks++
	}
	return result, err
}

// call makes the call that stands for the step s, and sets Stop if it traps or runs out of fuel.
func (b *Burster) call(s sequence.Step, call fsm.BurstCall) (fsm.Result, error) {
	r := b.r
	r.Labels++
	s.Label, r.current = r.Labels, r.Labels
	b.steps = append(b.steps, burstStep{s, r.Calls})

	call.MaxFuel = min(call.MaxFuel, b.maxFuel)
	result, err := b.live.Call(call)
	b.Work += burstStepWork + result.Fuel

	if result.Status == fsm.StatusTrapped || result.Status == fsm.StatusOutOfFuel {
		b.Stop = s.Canister + "." + s.Method + ": " + r.Stats.Masked(result.Text)
		r.Stats.missingFunction = cmp.Or(r.Stats.missingFunction, callresult.Missing(result.Text)) // a replay may not reach it
	}
	return result, err
}

// End checks the properties at rest, unless the burst has stopped. It then returns to the state at Begin, and
// reports the coverage of the whole burst to o.
func (b *Burster) End(o canister.Observer) (err error) {
	if atRest := b.release.atRest; b.Stop == "" && len(atRest) > 0 {
		call := fsm.BurstCall{Word: metadata.BurstAtRest, MaxFuel: b.allowance(atRest...)}
		if _, err = b.call(sequence.Step{Action: sequence.Rest}, call); err == nil && b.Stop == "" {
			b.countChecks(atRest, 1)
		}
	}
	b.countChecks(b.release.invariants, b.checks)

	b.Work += burstWork
	b.r.Position = b.from
	if ended := b.live.End(o); err == nil {
		err = ended
	}
	return err
}

// Steps returns the steps of the burst that has just ended, for Runner.Apply. They refer to earlier replies, since the
// invariants may have used up random numbers, and so have changed the IDs that the program issued.
func (b *Burster) Steps() []sequence.Step {
	r := b.r
	steps := make([]sequence.Step, len(b.steps))
	for i, s := range b.steps {
		steps[i], r.Calls = s.Step, s.earlier
		r.Resolve(&steps[i])
	}
	r.Calls = b.from.Calls
	return steps
}

// countChecks records that each property has held n more times.
func (b *Burster) countChecks(properties []*Method, n uint64) {
	for _, p := range properties {
		b.held[p.Center] += n
	}
}

// AddCounts adds the steps of the bursts and their checks of properties to a result. It must follow Target.Summarize:
// checks in small states must not outweigh those that got no answer in large ones.
func (b *Burster) AddCounts(r *Result) {
	r.BurstSteps += b.Executed
	for _, c := range r.Canisters {
		a := b.r.App(c.Name)
		for i := 0; a != nil && i < len(c.Properties); i++ {
			p := &c.Properties[i]
			n := b.held[a.Last.ByName[p.Name].Center]
			p.Calls += n
			p.Succeeded += n
		}
	}
}

// IsInvalid reports whether m sends bytes that are no command, or a command of an unknown kind.
func (m *Method) IsInvalid() bool { return m.Invalid || m.form != nil && m.form.Other }
