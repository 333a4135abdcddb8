package fuzzer

import (
	"bytes"
	"errors"
	"slices"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
)

// errSkipped reports that a step does not apply to the current state. Nothing has changed.
var errSkipped = errors.New("the step does not apply")

// flight is an outstanding inter-canister call.
type flight struct {
	key fsm.CallKey
	// A later step refers to this call by the next four fields: the callee, the method, the label of the step that made
	// the call (of), and the number of that step's earlier calls of the method (nth).
	canister, method string
	of, nth          int
	self             bool // a canister calls itself
	oneWay           oneWay
	// center is the cost center (see budget) of the user's call, timer or heartbeat that led to this call.
	center int
	paid   bool // that user's call had cycles attached
	// arg is the call's argument, and user the user whose call led to it, if any. They are used only to describe the
	// sequence.
	arg  []byte
	user string
}

// position is the part of a saved state that the runner keeps outside the state machine. Its slices are immutable.
type position struct {
	trace   *trace
	flights []flight // oldest first
	values  *valueList
	labels  int // the highest step label assigned so far
}

// state is a saved state of a runner.
type state struct {
	position
	machine fsm.SavedState
}

// runner applies steps to one machine and judges the application after each. One goroutine uses it.
type runner struct {
	*Target
	position
	budget
	judge
	environment
	machine  *fsm.Machine
	explorer *fsm.Explorer
	first    state
	// canisters describes the current state.
	canisters []fsm.ExploredCanister
	// selfCalls allows faults in a canister's calls to itself.
	selfCalls bool
	// upgradeAsked is set while a replay applies the upgrade that its sequence is about.
	upgradeAsked bool
	// current is the label of the step that is being applied. issued lists the calls that it has made.
	current int
	issued  []flight
	// expand makes the trace record the individual parts of a compound step, such as a repeated call, so that the
	// shrinker can remove them one by one.
	expand bool
	// executed counts steps, including the parts of compound steps.
	executed uint64
	// ended, if not nil, is asked before each step whether to cut the sequence short.
	ended func() bool
	// skipsChecks, if not nil, is asked after each step whether to leave out the check of the invariants.
	skipsChecks func() bool

	// kept returns the saved states that are still needed. The pages of all others are freed when the number of pages
	// reaches collectAt.
	kept      func() []fsm.SavedState
	collectAt uint64
	pages     uint64

	watch    watch
	stats    *stats
	narrator *narrator // nil unless the steps are to be described
}

// maxSavedPages is the limit that users of a runner keep for the memory pages of their saved states: 256 MiB.
const maxSavedPages = 64 << 10

// leastCollect is the minimum number of pages (64 MiB) that must be allocated before unused pages are freed again.
const leastCollect = 16 << 10

// newRunner returns a runner at the initial state. It checks no properties yet.
func (t *Target) newRunner(cfg fsm.Config) (*runner, error) {
	m, err := t.newMachine(cfg)
	if err != nil {
		return nil, err
	}
	r := &runner{Target: t, machine: m, explorer: fsm.NewExplorer(m), selfCalls: t.cfg.SelfCalls, stats: newStats(t)}
	if t.cfg.Outcalls != nil {
		r.explorer.AnswerOutcalls(r.respond)
	}
	r.budget.centers = make([]center, t.centers)
	r.payments = make([]payments, t.centers)
	r.judge.wanted = func(*failure) bool { return false }
	r.refresh()
	r.pages = r.explorer.Pages()
	r.collectAt = r.pages + leastCollect
	// A restored state may have outstanding calls. Track them, so that they can be finished first.
	for _, key := range r.explorer.Calls() {
		r.flights = append(r.flights, flight{key: key, canister: "?", method: "?"})
	}
	if err := r.drain(func() bool { return false }); err != nil {
		return nil, errors.Join(err, m.Close())
	}
	r.first, r.executed = r.save(), 0
	return r, nil
}

func (r *runner) close() error { return r.machine.Close() }

func (r *runner) refresh() { r.canisters = r.explorer.Canisters(r.canisters[:0]) }

func (r *runner) save() state { return state{r.position, r.explorer.Save()} }

func (r *runner) restore(s *state) error {
	r.position = s.position
	r.work += restoreWork
	err := r.explorer.Restore(s.machine)
	r.refresh()
	return err
}

// named returns a canister of the current state, or nil.
func (r *runner) named(name string) *fsm.ExploredCanister {
	for i := range r.canisters {
		if r.canisters[i].Name == name {
			return &r.canisters[i]
		}
	}
	return nil
}

// nameOf returns the name of the canister with a principal, or else the principal's text.
func (r *runner) nameOf(principal []byte) string {
	if id, ok := canister.CanisterOf(principal); ok {
		for i := range r.canisters {
			if uint64(r.canisters[i].ID) == id {
				return r.canisters[i].Name
			}
		}
	}
	return canister.PrincipalText(principal)
}

func (r *runner) idName(id fsm.CanisterID) string { return r.nameOf(canister.Principal(uint64(id))) }

// releaseOf returns the version of its module that a canister currently runs, or nil if c is nil or the application
// has replaced a configured canister's module by another.
func (r *runner) releaseOf(c *fsm.ExploredCanister) *release {
	if c == nil {
		return nil
	}
	if a := r.app(c.Name); a != nil {
		return a.release(c.Module)
	}
	return r.createdRelease(c)
}

// apply applies a step, and returns a violation as a *failure. It appends the step to the trace unless there is
// another error, such as errSkipped or errCutShort. A step without a label gets a new one.
func (r *runner) apply(s step) error {
	if s.label == 0 {
		s.label = r.labels + 1
	}
	r.labels, r.current, r.issued = max(r.labels, s.label), s.label, r.issued[:0]
	r.narrator.begin(&s)
	var err error
	compound := s.times > 0 || s.action == actUpgrade || s.action == actRest
	if compound {
		err = r.applyCompound(&s)
	} else {
		err = r.applySimple(&s)
	}
	if _, failed := err.(*failure); (err == nil || failed) && !(compound && r.expand && s.times > 0) {
		r.trace = r.trace.then(s)
	}
	return r.conclude(err)
}

// applySimple applies a step that is not compound, and so runs at most one message and its cleanup callback. It then
// checks the invariants.
func (r *runner) applySimple(s *step) (err error) {
	if r.ended != nil && r.ended() {
		return errCutShort
	}
	switch s.action {
	case actCall:
		err = r.call(s)
	case actWait:
		r.explorer.Wait(min(s.number, lastTime-r.explorer.Time()))
		r.changedAll = true
		r.narrator.waited(s)
	case actTimer, actHeartbeat:
		err = r.task(s)
	case actStop, actStart:
		err = r.stopOrStart(s)
	default:
		err = r.deliver(s)
	}
	if err != nil {
		return err
	}
	return r.stepped(s)
}

// lastTime is the latest simulated time that a search reaches, in nanoseconds since 1970: the year 2200. That leaves
// the application room to add durations to the time without overflowing an int64.
const lastTime = 7_258_118_400_000_000_000

// stepped does the bookkeeping after a simple step: it counts the step, charges for new pages, frees unused ones if
// that is due, and checks the invariants.
func (r *runner) stepped(s *step) error {
	r.executed++
	r.stats.count(s)
	pages := r.explorer.Pages()
	r.work += (pages - min(pages, r.pages)) * pageWork
	if r.pages = pages; pages >= r.collectAt {
		r.collect()
	}
	if r.skipsChecks != nil && r.skipsChecks() {
		r.changed, r.changedAll = r.changed[:0], false
		return r.verdict()
	}
	return r.checkInvariants()
}

// collect frees the memory pages that belong neither to the current state nor to a saved state that is still needed.
func (r *runner) collect() {
	keep := []fsm.SavedState{r.first.machine}
	if r.kept != nil {
		keep = append(keep, r.kept()...)
	}
	r.explorer.Collect(keep)
	r.pages = r.explorer.Pages()
	r.collectAt = r.pages + leastCollect
}

// explorerStep performs one operation on an fsm.Explorer, with the given faults and fuel limit.
type explorerStep func(fsm.Steering) (fsm.StepResult, error)

// execute performs the step s by calling do, with the faults that s injects, and records the resulting executions. from
// is the call or task that causes them; their cost is charged to its cost center (see budget).
func (r *runner) execute(s *step, from flight, do explorerStep) (result fsm.StepResult, err error) {
	tried, refused := 0, false
	steering := fsm.Steering{TrapCallback: s.trap, Seed: uint64(s.number), Cycles: fsm.Cycles{Lo: s.cycles}}
	r.answerWanted, r.answerUsed = s.answer, 0
	if s.full > 0 {
		self := r.runsIn(s, &from)
		steering.QueueFull = func(c *canister.Call) bool {
			if bytes.Equal(c.Callee, self) && !r.selfCalls {
				return false
			}
			tried++
			refused = refused || tried >= s.full
			return tried >= s.full
		}
	}
	err = r.run(from.center, false, func(maxFuel uint64) (fuel uint64, err error) {
		steering.MaxFuel, tried, refused = maxFuel, 0, false
		result, err = do(steering)
		for i := range result.Executions {
			fuel += result.Executions[i].Outcome.Fuel
		}
		return fuel, err
	})
	if !refused {
		s.full = 0
	}
	s.answer = r.answerUsed
	r.refresh()
	for i := range result.Executions {
		r.executedOne(&result.Executions[i], &from)
	}
	return result, err
}

// runsIn returns the principal of the canister in which a step executes.
func (r *runner) runsIn(s *step, f *flight) []byte {
	id := f.key.From
	if c := r.named(s.canister); c != nil && (s.action == actRun || !s.action.delivers()) {
		id = c.ID
	}
	return canister.Principal(uint64(id))
}

// executedOne records one execution: its outcome, its reply as a source of values, and the calls that it made. from is
// the call or task that caused it.
func (r *runner) executedOne(x *fsm.Execution, from *flight) {
	r.observe(x, from)
	if from.paid && !x.Outcome.CyclesAccepted.IsZero() {
		r.payments[from.center].accepted++
	}
	if x.Outcome.Status == canister.Replied {
		r.values = r.values.withMessage(x.Outcome.Reply)
	}
	for i, call := range x.Outcome.Calls {
		f := flight{key: x.FirstCall, canister: r.nameOf(call.Callee), method: call.Method, of: r.current,
			center: from.center, paid: from.paid, arg: call.Arg, user: from.user}
		f.key.Number += uint64(i)
		f.self, f.oneWay = bytes.Equal(call.Callee, canister.Principal(uint64(x.Canister))), oneWayOf(&call)
		for j := len(r.issued) - 1; j >= 0 && f.nth == 0; j-- {
			if earlier := &r.issued[j]; earlier.canister == f.canister && earlier.method == f.method {
				f.nth = earlier.nth + 1
			}
		}
		if i == 0 {
			r.flights = slices.Clip(r.flights)
		}
		r.issued, r.flights = append(r.issued, f), append(r.flights, f)
	}
}

// watch holds the result of a user's call that a walk waits for.
type watch struct {
	center int
	result fsm.Result
}

// answered records the result of a user's call.
func (r *runner) answered(center int, result *fsm.Result) {
	r.stats.answered(center, result)
	if center == r.watch.center {
		r.watch.result = *result
	}
}
