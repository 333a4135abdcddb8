package runner

import (
	"bytes"
	"errors"
	"slices"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/defect"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// ErrSkipped reports that a step does not apply to the current state. Nothing has changed.
var ErrSkipped = errors.New("the step does not apply")

// Flight is an outstanding inter-canister call. While a user's call, a timer or a heartbeat runs, a Flight without a
// Key stands for it.
type Flight struct {
	Key fsm.CallKey
	// Canister is the name of the callee. A later step refers to the call by Canister, method, of and nth.
	Canister string
	// method is the called method.
	method string
	// of is the label of the step that made the call.
	of int
	// nth is the number of that step's earlier calls of the same method.
	nth int
	// self is set if a canister calls itself.
	self   bool
	oneWay oneWay
	// center is the cost center (see budget) of the user's call, timer or heartbeat that led to this call.
	center int
	// paid is set if the user's call that led to this call had cycles attached.
	paid bool
	// goPackage is set for a user's call to a Go package, which makes no further calls.
	goPackage bool
	// update is the method of a user's call, or nil for any other call.
	update *Method
	// message is the argument of a user's call, or nil for any other call.
	message []byte
	// arg is the argument of an inter-canister call. It serves only to describe the sequence.
	arg []byte
	// user names the user whose call led to this call, if any. It serves only to describe the sequence.
	user string
}

// Position is the part of a saved state that the runner keeps outside the state machine. Its slices are immutable.
type Position struct {
	// Trace holds the steps applied so far.
	Trace *sequence.Trace
	// Flights lists the outstanding inter-canister calls, oldest first.
	Flights []Flight
	// Values holds earlier arguments and replies, from which generated arguments take values.
	Values *value.List
	// Calls lists the successful calls of Go packages, newest first. References name their replies.
	Calls *value.Call
	// Labels is the highest step label assigned so far.
	Labels int
	// indexes tracks the log indexes of raft.FSMs. It is nil, or has an element for each of Target.Apps.
	indexes []LogIndex
}

// State is a saved state of a runner.
type State struct {
	Position
	Machine fsm.SavedState
}

// Runner applies steps to one machine and judges the application after each. One goroutine uses it.
type Runner struct {
	*Target
	Position
	budget
	judge
	environment
	engine   *canister.Engine
	machine  *fsm.Machine
	Explorer *fsm.Explorer
	// First is the initial state, after all canisters were installed.
	First State
	// Canisters describes the current state.
	Canisters []fsm.ExploredCanister
	// selfCalls allows faults in a canister's calls to itself.
	selfCalls bool
	// upgradeAsked is set while a replay applies the upgrade that its sequence is about.
	upgradeAsked bool
	// onUnresolved, if not nil, is called for a step that keeps a saved value because its reference does not resolve.
	onUnresolved func()
	// current is the label of the step that is being applied.
	current int
	// issued lists the inter-canister calls that the current step has made.
	issued []Flight
	// Expand makes the trace record the individual parts of a compound step, such as a repeated call, so that the
	// shrinker can remove them one by one.
	Expand bool
	// Executed counts steps, including the parts of compound steps.
	Executed uint64
	// Ended, if not nil, is asked before each step whether to cut the sequence short.
	Ended func() bool
	// SkipsChecks, if not nil, is asked after each step whether to leave out the check of the invariants.
	SkipsChecks func() bool
	// SkipsRefused makes Apply skip the calls with a value that an unmarshaler refuses (unmarshalers.go).
	SkipsRefused bool
	// Refused counts the calls that were skipped for that reason.
	Refused uint64
	// Compare, if not nil, runs in place of a step Rest. Package twin shrinks its failures through it.
	Compare Comparison

	// LiveStates, if not nil, returns the saved states that are still needed. Collect frees the pages of all others.
	LiveStates func() []fsm.SavedState
	// collectAt is the number of pages at which Collect runs next.
	collectAt uint64
	// Pages is the number of allocated memory pages after the last step.
	Pages uint64

	// upgradeWitness compares the fields of a Go package across upgrades (fields.go).
	upgradeWitness defect.UpgradeWitness
	// fieldCompareWork is the work of those comparisons. Work does not include it.
	fieldCompareWork uint64

	// entries observes which branches the current entry of a raft.FSM runs (entries.go).
	entries *entryObserver
	// succeededEntries holds the hashes of the entries that have succeeded without having an inferred form.
	succeededEntries map[uint64]bool
	// panickingKinds lists the kinds of command that have never succeeded, and whose panics give warnings.
	panickingKinds []*Method

	Watch    Watch
	Stats    *Stats
	narrator *narrator // nil unless the steps are to be described

	// guessedMachines holds the raft.FSMs whose guessed constructor may have left a field nil, by name (unset.go).
	guessedMachines map[string]*guessedMachine
}

// MaxSavedPages is the limit that users of a runner keep for the memory pages of their saved states: 256 MiB.
const MaxSavedPages = 64 << 10

// MinCollectPages is the minimum number of pages (64 MiB) that must be allocated before unused pages are freed again.
const MinCollectPages = 16 << 10

// NewRunner returns a runner at the initial state. It checks no properties yet.
func (t *Target) NewRunner(cfg fsm.Config) (*Runner, error) {
	entries := &entryObserver{next: cfg.Observer, edges: map[*canister.Module]map[int]int{}}
	if cfg.Observer != nil {
		cfg.Observer = entries
	}
	m, err := t.NewMachine(cfg)
	if err != nil {
		return nil, err
	}

	r := &Runner{Target: t, engine: cfg.Engine, machine: m, Explorer: fsm.NewExplorer(m),
		selfCalls: t.Config.SelfCalls, Stats: NewStats(t), entries: entries, succeededEntries: map[uint64]bool{}}
	if t.Config.Outcalls != nil {
		r.Explorer.AnswerOutcalls(r.respond)
	}
	r.upgradeWitness.Private = t.Config.Private != ""
	r.budget.centers = make([]center, t.Centers)
	r.Payments = make([]Payments, t.Centers)
	r.judge.Wanted = func(*Counterexample) bool { return false }
	r.refresh()
	r.Pages = r.Explorer.Pages()
	r.collectAt = r.Pages + MinCollectPages

	// A restored state may have outstanding calls. Track them, so that they can be finished first.
	for _, key := range r.Explorer.Calls() {
		r.Flights = append(r.Flights, Flight{Key: key, Canister: "?", method: "?"})
	}
	if err := r.drain(func() bool { return false }); err != nil {
		return nil, errors.Join(err, m.Close())
	}

	r.First, r.Executed = r.Save(), 0
	r.saveGuessedMachines()
	return r, nil
}

func (r *Runner) Close() error { return r.machine.Close() }

func (r *Runner) refresh() { r.Canisters = r.Explorer.Canisters(r.Canisters[:0]) }

// Save returns the current state. Collect frees its pages unless LiveStates returns its Machine.
func (r *Runner) Save() State { return State{r.Position, r.Explorer.Save()} }

// Restore returns the runner to a saved state. The counts and the budget go on.
func (r *Runner) Restore(s *State) error {
	r.Position = s.Position
	r.bypasses = nil
	r.Work += RestoreWork
	err := r.Explorer.Restore(s.Machine)
	r.refresh()
	return err
}

// Named returns a canister of the current state, or nil.
func (r *Runner) Named(name string) *fsm.ExploredCanister {
	for i := range r.Canisters {
		if r.Canisters[i].Name == name {
			return &r.Canisters[i]
		}
	}
	return nil
}

// nameOf returns the name of the canister with a principal, or else the principal's text.
func (r *Runner) nameOf(principal []byte) string {
	if id, ok := canister.CanisterOf(principal); ok {
		for i := range r.Canisters {
			if uint64(r.Canisters[i].ID) == id {
				return r.Canisters[i].Name
			}
		}
	}
	return canister.PrincipalText(principal)
}

func (r *Runner) idName(id fsm.CanisterID) string { return r.nameOf(canister.Principal(uint64(id))) }

// ReleaseOf returns the version of its module that a canister currently runs, or nil if c is nil or the application
// has replaced a configured canister's module by another.
func (r *Runner) ReleaseOf(c *fsm.ExploredCanister) *Release {
	if c == nil {
		return nil
	}
	if a := r.App(c.Name); a != nil {
		return a.Release(c.Module)
	}
	return r.createdRelease(c)
}

// Apply applies a step, and returns a violation as a *Counterexample. It appends the step to the trace unless there is
// another error, such as ErrSkipped or ErrCutShort (but see errSlowState). A step without a label gets a new one.
func (r *Runner) Apply(s sequence.Step) error {
	if s.Label == 0 {
		s.Label = r.Labels + 1
	}
	r.Labels = max(r.Labels, s.Label)
	r.current = s.Label
	r.issued = r.issued[:0]
	r.decodeStep(&s)
	r.Resolve(&s)
	r.narrator.begin(&s)

	var err error
	compound := s.Times > 0 || s.Action == sequence.Upgrade || s.Action == sequence.Rest
	if compound {
		err = r.applyCompound(&s)
	} else {
		err = r.applySimple(&s)
	}

	// The parts of an expanded repetition are in the trace already. An upgrade or a rest does more than its parts, so
	// it is added after them.
	expanded := r.Expand && s.Times > 0
	if tookEffect(err) && !expanded {
		r.Trace = r.Trace.Then(s)
	}
	return r.conclude(err)
}

// applySimple applies a step that is not compound, and so runs at most one message and its cleanup callback. It then
// checks the invariants.
func (r *Runner) applySimple(s *sequence.Step) (err error) {
	if r.Ended != nil && r.Ended() {
		return ErrCutShort
	}
	switch s.Action {
	case sequence.Call:
		err = r.call(s)
	case sequence.Wait:
		err = r.wait(s)
	case sequence.Timer, sequence.Heartbeat:
		err = r.task(s)
	case sequence.Stop, sequence.Start:
		err = r.stopOrStart(s)
	default:
		err = r.deliver(s)
	}
	if err != nil {
		return err
	}
	return r.finishStep(s)
}

// finishStep does the bookkeeping after a simple step: it counts the step, charges for new pages, frees unused ones if
// that is due, and checks the invariants.
func (r *Runner) finishStep(s *sequence.Step) error {
	r.Executed++
	r.Stats.countFaults(s)

	pages := r.Explorer.Pages()
	r.Work += (pages - min(pages, r.Pages)) * PageWork
	r.Pages = pages
	if pages >= r.collectAt {
		r.Collect()
	}

	// Without the invariants, the step itself may still have failed, as by a trap that counts as a violation.
	if r.SkipsChecks != nil && r.SkipsChecks() {
		r.changed, r.changedAll = r.changed[:0], false
		return r.verdict()
	}
	return r.checkInvariants()
}

// Collect frees the memory pages that belong neither to the current state nor to a saved state that is still needed.
func (r *Runner) Collect() {
	keep := []fsm.SavedState{r.First.Machine}
	if r.LiveStates != nil {
		keep = append(keep, r.LiveStates()...)
	}
	r.Explorer.Collect(keep)
	r.Pages = r.Explorer.Pages()
	r.collectAt = r.Pages + MinCollectPages
}

// explorerStep performs one operation on an fsm.Explorer, with the given faults and fuel limit.
type explorerStep func(fsm.Steering) (fsm.StepResult, error)

// execute performs the step s by calling do, with the faults that s injects, and records the resulting executions. from
// is the call or task that causes them; their cost is charged to its cost center (see budget).
func (r *Runner) execute(s *sequence.Step, from Flight, do explorerStep) (result fsm.StepResult, err error) {
	tried, refused := 0, false
	steering := fsm.Steering{TrapCallback: s.Trap, Seed: uint64(s.Number), Cycles: fsm.Cycles{Lo: s.Cycles}}
	r.answerWanted = s.Answer
	r.answerUsed = 0

	// With a full queue, the s.Full-th call that the canister tries fails, as do all later ones.
	if s.Full > 0 {
		self := r.runsIn(s, &from)
		steering.QueueFull = func(c *canister.Call) bool {
			if bytes.Equal(c.Callee, self) && !r.selfCalls {
				return false
			}
			tried++
			refused = refused || tried >= s.Full
			return tried >= s.Full
		}
	}

	// The budget may call this function twice, the second time with the real fuel limit.
	err = r.run(from.center, false, func(maxFuel uint64) (fuel uint64, err error) {
		steering.MaxFuel, tried, refused = maxFuel, 0, false
		result, err = do(steering)
		for i := range result.Executions {
			fuel += result.Executions[i].Outcome.Fuel
		}
		return fuel, err
	})

	// The trace records what happened: no full queue if no call met it, and the answer that was used.
	if !refused {
		s.Full = 0
	}
	s.Answer = r.answerUsed

	r.refresh()
	for i := range result.Executions {
		r.recordExecution(&result.Executions[i], &from)
	}
	return result, err
}

// runsIn returns the principal of the canister in which a step executes.
func (r *Runner) runsIn(s *sequence.Step, f *Flight) []byte {
	id := f.Key.From
	if c := r.Named(s.Canister); c != nil && (s.Action == sequence.Run || !s.Action.Delivers()) {
		id = c.ID
	}
	return canister.Principal(uint64(id))
}

// recordExecution records one execution: its outcome, its reply as a source of values, and the calls that it made.
// from is the call or task that caused it.
func (r *Runner) recordExecution(x *fsm.Execution, from *Flight) {
	r.observe(x, from)
	if from.paid && !x.Outcome.CyclesAccepted.IsZero() {
		r.Payments[from.center].Accepted++
	}
	if x.Outcome.Status == canister.Replied && !from.goPackage {
		r.noteReply(x.Outcome.Reply)
	}

	for i, call := range x.Outcome.Calls {
		f := Flight{Key: x.FirstCall, Canister: r.nameOf(call.Callee), method: call.Method, of: r.current,
			center: from.center, paid: from.paid, arg: call.Arg, user: from.user}
		f.Key.Number += uint64(i)
		f.self, f.oneWay = bytes.Equal(call.Callee, canister.Principal(uint64(x.Canister))), oneWayOf(&call)
		for j := len(r.issued) - 1; j >= 0 && f.nth == 0; j-- {
			if earlier := &r.issued[j]; earlier.Canister == f.Canister && earlier.method == f.method {
				f.nth = earlier.nth + 1
			}
		}

		// Saved states share the slice, so the first append must copy it.
		if i == 0 {
			r.Flights = slices.Clip(r.Flights)
		}
		r.issued, r.Flights = append(r.issued, f), append(r.Flights, f)
	}
}

// Watch captures the result of a user's call for the runner's user, who sets Center before Apply and reads Result
// afterwards.
type Watch struct {
	// Center is the cost center of the method to watch.
	Center int
	// Result is the latest result of that method.
	Result fsm.Result
}

// recordResult records the result of a user's call, and reports whether it may have succeeded (see Counts.Passed).
func (r *Runner) recordResult(center int, result *fsm.Result) bool {
	before := r.Stats.Centers[center].Passed()
	r.Stats.recordResult(center, result)
	if center == r.Watch.Center {
		r.Watch.Result = *result
	}
	return r.Stats.Centers[center].Passed() > before
}
