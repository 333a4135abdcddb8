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

const (
	// burstStepWork is the work of a step in a burst, in addition to its fuel.
	burstStepWork = 5_000
	// burstWork is the work of undoing a burst.
	burstWork = 300_000
)

// Burster runs bursts: updates and waits of one Go program, in one transaction that is then undone. The invariants are
// checked after every step, but their own effects on memory stay. So a burst only approximates Runner.Apply, and judges
// nothing: it stops at a step that looks wrong, and its user applies the steps again.
//
// From Begin to End, the Runner's position and time follow the steps, so that arguments can be generated as usual. No
// other method of the Runner may be called.
type Burster struct {
	r *Runner
	// Work is the work of all bursts. The Runner's Work does not include it.
	Work uint64
	// Executed counts the steps of bursts that have passed. The Runner's Executed does not include them.
	Executed uint64
	// Calls counts the updates that have passed, by cost center.
	Calls []uint64
	// Succeeded counts those of Calls whose reply was no error or refusal.
	Succeeded []uint64

	// Stop says why the last step of the last burst looked wrong, with numbers and strings masked (see Stats.Masked).
	// It is "" if all steps passed.
	Stop string
	// steps holds the steps of the last burst.
	steps []burstStep

	// held counts how often each property has held, by cost center.
	held     []uint64
	refusals refusals
	// selectors holds the number by which a burst calls each update in its module, by cost center (see
	// metadata.BurstUpdate).
	selectors []uint64

	// live is the transaction of the running burst.
	live *fsm.Burst
	// release is the release that the burst calls.
	release *Release
	// from is the Runner's position at Begin.
	from Position
	// checkFuel is the sum of the allowances of all invariants.
	checkFuel uint64
	// maxFuel limits the fuel of any step.
	maxFuel uint64
	// checks counts the steps of the running burst after which the invariants have held.
	checks uint64
}

// burstStep is a step of a burst.
type burstStep struct {
	sequence.Step
	// earlier lists the calls that had succeeded before the step. Its references can name their replies.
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
// if calls between canisters are outstanding, or if the module cannot run bursts: it is no Go package, or an earlier
// release of Lockstep has built it.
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

	call := fsm.BurstCall{Word: b.selectors[m.Center], Arg: arg, Caller: s.Caller,
		MaxFuel: b.checkFuel + b.allowance(m)}
	result, err := b.step(s, call)
	if err != nil || b.Stop != "" {
		return err
	}

	// Count the result as Stats.recordResult does, without its tallies of errors.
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

// step makes a call that ends with a check of the invariants, and counts the step if it passes.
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

		// A replay of the steps may not reach the missing function again.
		r.Stats.missingFunction = cmp.Or(r.Stats.missingFunction, callresult.Missing(result.Text))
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

// Steps returns the steps of the burst that has just ended, for Runner.Apply. The steps name IDs by references to
// earlier replies, since Apply may see other IDs: in a burst, the invariants may have used up random numbers.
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

// AddCounts adds the steps of the bursts and their checks of properties to a result. It must follow Target.Summarize,
// so that the verdict does not count them: checks in small states must not outweigh those that got no answer in large
// states.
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
