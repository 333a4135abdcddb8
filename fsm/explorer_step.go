package fsm

import (
	"encoding/binary"
	"errors"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/internal/text/frozen"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// ErrMaxFuel reports that an execution exceeded Steering.MaxFuel, which was less than the canister's own fuel limit. A
// real replica would have let it continue, so the step has no valid outcome, and the state is rolled back to before the
// step.
var ErrMaxFuel = errors.New("the execution needs more fuel than the search allows")

// Steering changes how one step of an Explorer runs. The zero value runs it as a replica would.
type Steering struct {
	// MaxFuel, if not 0, bounds each execution: see ErrMaxFuel.
	MaxFuel uint64
	// TrapCallback makes a reply or reject callback trap. Its cleanup callback then runs.
	TrapCallback bool
	// QueueFull, if not nil, reports whether ic0.call_perform refuses a call.
	QueueFull func(*canister.Call) bool
	// Seed determines the step's randomness, together with the number of steps before it.
	Seed uint64
	// Cycles are attached to the update that Send runs, as if a canister outside the cluster had made the call. They
	// count as minted, and their refund as burned.
	Cycles Cycles
}

// Execution describes one invocation of a canister's entry point during a step.
type Execution struct {
	Canister CanisterID
	Entry    canister.Entry
	Method   string // the method's name, for EntryUpdate
	Outcome  canister.Outcome
	// FirstCall is the key of Outcome.Calls[0]. The keys of the other calls have consecutive numbers.
	FirstCall CallKey
}

// StepResult describes a step. Its slices are valid until the next one.
type StepResult struct {
	// Result is the result of the client's message. It is set only by Send.
	Result Result
	// Executions lists the executions that the step ran, except those of installations and upgrades.
	Executions []Execution
	// Completed lists the pending messages of earlier steps that this step has answered.
	Completed []Completion
}

// exploring holds the options and the progress of the step that an Explorer is running.
type exploring struct {
	Steering
	executions []Execution
	// outcall is Explorer.outcall. Calling that method directly would create an initialization cycle through the table
	// of management methods.
	outcall  func(*request, *HTTPRequest) (Result, error)
	exceeded bool // an execution ran out of fuel because of MaxFuel
}

// execute runs an entry point of canister c, applying the step's Steering and recording the execution. Outside an
// Explorer s is nil, and execute only calls Canister.Execute.
func (s *exploring) execute(c *canisterRecord, env canister.Env, in canister.Input) (out canister.Outcome, err error) {
	if s == nil {
		return c.live.Execute(env, in)
	}
	if s.TrapCallback && (in.Entry == canister.EntryReply || in.Entry == canister.EntryReject) {
		out = canister.Outcome{Status: canister.Trapped, RejectCode: codeError, Text: InjectedTrap}
	} else if out, err = c.live.Execute(env, in); err != nil {
		return out, err
	}
	s.exceeded = s.exceeded || out.Status == canister.OutOfFuel && s.MaxFuel != 0 && s.MaxFuel < c.Limits.Fuel
	s.executions = append(s.executions, Execution{Canister: c.ID, Entry: in.Entry, Method: in.Method, Outcome: out,
		FirstCall: CallKey{c.ID, uint64(c.NextCall)}})
	return out, nil
}

// InjectedTrap is the text of a trap that Steering.TrapCallback has caused.
const InjectedTrap = "the search has injected a trap"

// Send runs a client's message: an update, or an upgrade, stop or start of a canister that exists.
func (e *Explorer) Send(msg Message, s Steering) (StepResult, error) {
	id, found := e.m.names[msg.Canister]
	if !found {
		text := frozen.Sprintf("there is no canister %q", msg.Canister)
		return StepResult{Result: Result{Status: StatusRefused, Text: text}}, nil
	}
	return e.run(s, []Message{msg}, func(w *roundWork) error {
		t := w.turn(id)
		if msg.Kind == KindUpdate {
			t.jobs = []int{0}
			err := t.runJobs()
			if w.results[0].Status != StatusRefused {
				w.next.supply.mint(s.Cycles)
			}
			return err
		}
		c := &command{kind: msg.Kind, from: w.client(0), module: msg.Module, arg: msg.Arg,
			options: msg.upgradeOptions()}
		r, err := w.command(t, c)
		if err != nil || r.Status == 0 {
			return err
		}
		w.step.exceeded = r.Status == StatusOutOfFuel && r.Fuel < t.record.Limits.InstallFuel
		w.answer(c.from, r)
		return nil
	})
}

// RunTask runs the heartbeat of a canister, or its global timer if that is due.
func (e *Explorer) RunTask(id CanisterID, task canister.Entry, s Steering) (StepResult, error) {
	return e.run(s, nil, func(w *roundWork) error {
		if task == canister.EntryTimer {
			return w.turn(id).runTimer()
		}
		return w.turn(id).runTask(task)
	})
}

// run performs one step: it sets up a round with the given messages, calls do to run the step's executions in it, and
// stores the resulting state. If an execution exceeded s.MaxFuel, it restores the previous state and returns
// ErrMaxFuel.
func (e *Explorer) run(s Steering, messages []Message, do func(*roundWork) error) (_ StepResult, err error) {
	defer pagetrie.CatchUnreadable(&err)
	m, before := e.m, e.Save()
	e.step = exploring{Steering: s, outcall: e.outcall, executions: e.step.executions[:0]}
	w := &roundWork{machine: m, round: &Round{Messages: messages}, next: m.state,
		results: make([]Result, len(messages)),
		turns:   make(map[CanisterID]*turn), step: &e.step}
	w.next.Round++
	binary.BigEndian.PutUint64(w.seed[:], s.Seed)
	if err := do(w); err != nil {
		return StepResult{}, err
	}
	if err := e.finish(w); err != nil {
		return StepResult{}, err
	}
	if e.step.exceeded {
		if err := e.Restore(before); err != nil {
			return StepResult{}, err
		}
		return StepResult{}, ErrMaxFuel
	}
	r := StepResult{Executions: e.step.executions, Completed: w.completed}
	if len(messages) > 0 {
		r.Result = w.results[0]
	}
	return r, nil
}

// finish ends a step. It routes the calls and responses that the canisters have sent, and stores the canisters' updated
// records in the state.
func (e *Explorer) finish(w *roundWork) error {
	for _, id := range w.ids() {
		if err := w.turns[id].runHook(); err != nil {
			return err
		}
		w.turns[id].settleStop()
		w.collect(w.turns[id])
	}
	w.weigh()
	for _, t := range w.senders() {
		for _, sent := range t.outbox {
			if !sent.item.Response && len(sent.callee) == 0 {
				e.held = append(e.held[:len(e.held):len(e.held)], sent.item)
			} else if err := w.deliver(sent); err != nil {
				return err
			}
		}
	}
	w.expireStops()
	records := make([]*canisterRecord, 0, len(w.turns))
	for _, id := range w.ids() {
		t := w.turns[id]
		t.dropLateResponses()
		w.next.supply.burn(t.burned)
		record := t.record
		record.State, record.hash = record.live.State(), pagetrie.Hash{}
		records = append(records, &record)
	}
	w.next.putCanisters(records)
	e.m.state = w.next
	return e.closeUnused()
}
