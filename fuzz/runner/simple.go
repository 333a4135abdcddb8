package runner

import (
	"bytes"
	"slices"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
)

// A simple step runs at most one message: a user's call, a timer or heartbeat, a stop or start, or the delivery of a
// call between canisters. compound.go builds the other steps from these.

// call runs a user's update call or query. It returns ErrSkipped if the canister is not running or lacks the method.
func (r *Runner) call(s *sequence.Step) error {
	c := r.Named(s.Canister)
	release := r.ReleaseOf(c)
	if release == nil || release.ByName[s.Method] == nil || c.Life != fsm.Running {
		return ErrSkipped
	}
	m := release.ByName[s.Method]
	arg, fits := m.messageOf(s)
	if !fits || s.Cycles > 0 && (m.Query || !sequence.IsCanister(s.Caller)) {
		return ErrSkipped
	}
	if err := r.skipRefused(release, m, arg); err != nil {
		return err
	}

	// A Go package offers its arguments to later calls only after a success (see noteSuccess).
	if !m.goPackage {
		r.Values = r.Values.WithMessage(s.Arg)
	}
	if s.Inert = true; m.Query {
		return r.query(s, c, m, arg)
	}

	// A call with cycles comes from a canister, so canister_inspect_message does not see it.
	msg := fsm.Message{Kind: fsm.KindUpdate, Caller: s.Caller, Canister: s.Canister, Method: m.Export, Arg: arg}
	if s.Cycles > 0 {
		r.Payments[m.Center].Offered++
	} else if accepted, err := r.inspect(c, m, &msg); err != nil || !accepted {
		r.recordResult(m.Center, &fsm.Result{Status: fsm.StatusRefused, Text: textNotAccepted})
		r.narrator.notAccepted(s)
		return err
	}

	from := Flight{center: m.Center, paid: s.Cycles > 0, goPackage: m.goPackage, update: m, message: arg}
	if r.narrator != nil {
		from.user = r.UserName(s.Caller)
	}

	r.entries.begin(m.dispatch)
	defer r.entries.begin(nil)
	result, err := r.execute(s, from, func(steering fsm.Steering) (fsm.StepResult, error) {
		return r.Explorer.Send(msg, steering)
	})
	if err == nil {
		s.Inert = len(result.Executions) == 0 || !result.Executions[0].Outcome.Status.Committed()
		r.followIndex(s, m)
		if r.recordUpdateResult(r.countedAs(s, m), arg, &result.Result) && m.goPackage {
			r.noteSuccess(s, m, result.Result.Reply)
		}
		r.narrator.called(s, &result)
	}
	return err
}

const textNotAccepted = "canister_inspect_message does not accept it"

// inspect reports whether the canister accepts a user's message.
func (r *Runner) inspect(c *fsm.ExploredCanister, m *Method, msg *fsm.Message) (accepted bool, err error) {
	if !c.Module.Has(canister.EntryInspect) || bytes.Equal(msg.Caller, sequence.Outsider) {
		return true, nil
	}
	err = r.run(m.Center, false, func(maxFuel uint64) (fuel uint64, err error) {
		accepted, fuel, err = r.Explorer.Inspect(msg, maxFuel)
		return fuel, err
	})
	return accepted, err
}

// query runs a user's query, which receives arg.
func (r *Runner) query(s *sequence.Step, c *fsm.ExploredCanister, m *Method, arg []byte) error {
	s.Full = 0
	result, err := r.runQuery(m, fsm.Query{Canister: s.Canister, Method: m.Export, Arg: arg, Caller: s.Caller})
	if err != nil {
		return err
	}
	if succeeded := r.recordResult(r.countedAs(s, m).Center, &result); !m.goPackage {
		r.noteReply(result.Reply)
	} else if succeeded {
		r.noteSuccess(s, m, result.Reply)
	}

	// A query has no state to clean up, so a trap is a valid way to pass on the reject of a stopped callee.
	trapped := result.Status == fsm.StatusTrapped && !r.mayCallStopped(m) && !r.acceptsTrap(m, arg, result.Text)
	r.observeEnd(c, site{text: m.String(), key: r.groupOf(c.Name) + "." + m.Export},
		executionEnd{trapped: trapped, fuel: result.Fuel, text: result.Text, method: m, message: arg})
	r.narrator.called(s, &fsm.StepResult{Result: result})
	return nil
}

// runQuery runs q within the budget of the method m.
func (r *Runner) runQuery(m *Method, q fsm.Query) (result fsm.Result, err error) {
	err = r.run(m.Center, false, func(maxFuel uint64) (_ uint64, err error) {
		result, err = r.Explorer.Query(q, maxFuel)
		return result.Fuel, err
	})
	return result, err
}

// TimerDue reports whether the global timer of a canister can run now.
func (r *Runner) TimerDue(c *fsm.ExploredCanister) bool {
	return c.Life == fsm.Running && c.Timer != 0 && c.Timer <= uint64(r.Explorer.Time())
}

// HasHeartbeat reports whether c is running and exports a heartbeat.
func HasHeartbeat(c *fsm.ExploredCanister) bool {
	return c.Life == fsm.Running && c.Module.Has(canister.EntryHeartbeat)
}

// TaskCenter returns the cost center (see budget) of a canister's timer and heartbeat. Canisters that the application
// creates itself are charged to the first configured canister.
func (r *Runner) TaskCenter(name string) int {
	if a := r.App(name); a != nil {
		return a.taskCenter
	}
	return r.Apps[0].taskCenter
}

// task runs a timer or a heartbeat.
func (r *Runner) task(s *sequence.Step) error {
	c, entry := r.Named(s.Canister), canister.EntryTimer
	if s.Action == sequence.Heartbeat {
		entry = canister.EntryHeartbeat
	}
	if c == nil || s.Action == sequence.Timer && !r.TimerDue(c) || s.Action == sequence.Heartbeat && !HasHeartbeat(c) {
		return ErrSkipped
	}
	id, from := c.ID, Flight{center: r.TaskCenter(c.Name)}
	result, err := r.execute(s, from, func(steering fsm.Steering) (fsm.StepResult, error) {
		return r.Explorer.RunTask(id, entry, steering)
	})
	if err == nil {
		r.narrator.ranTask(s, &result)
	}
	return err
}

func (r *Runner) stopOrStart(s *sequence.Step) error {
	c, kind := r.Named(s.Canister), fsm.KindStart
	if s.Action == sequence.Stop {
		kind = fsm.KindStop
	}
	if c == nil || len(c.Controllers) == 0 || (c.Life == fsm.Running) != (kind == fsm.KindStop) {
		return ErrSkipped
	}
	if _, err := r.sendLifecycle(c, fsm.Message{Kind: kind}, 0); err != nil {
		return err
	}
	r.changed = append(r.changed, c.ID)
	r.narrator.stoppedOrStarted(s)
	return nil
}

// sendLifecycle sends a lifecycle message for a canister, as its controller.
func (r *Runner) sendLifecycle(c *fsm.ExploredCanister, msg fsm.Message, maxFuel uint64) (fsm.Result, error) {
	msg.Canister, msg.Caller = c.Name, c.Controllers[0]
	result, err := r.Explorer.Send(msg, fsm.Steering{MaxFuel: maxFuel})
	r.Work += StepWork / 8
	r.refresh()
	return result.Result, err
}

var deliveries = [...]fsm.Delivery{
	sequence.Run:     fsm.DeliverRequest,
	sequence.Return:  fsm.DeliverResponse,
	sequence.Drop:    fsm.DropRequest,
	sequence.Reject:  fsm.RejectRequest,
	sequence.TimeOut: fsm.TimeOut,
}

// On returns the step that applies the action a, such as a delivery or a timeout, to the outstanding call f.
func (f *Flight) On(a sequence.Action) sequence.Step {
	return sequence.Step{Action: a, Canister: f.Canister, Method: f.method, Of: f.of, Nth: f.nth}
}

// Allows reports whether an action can be applied to a call now. Unless faults are enabled for a canister's calls to
// itself, such a call can only be delivered, and waits while the canister is not running.
func (r *Runner) Allows(f *Flight, status *fsm.CallStatus, a sequence.Action) bool {
	if f.self && !r.selfCalls && a != sequence.Return && (a != sequence.Run || !r.Running(f.Canister)) {
		return false
	}
	return status.Allows(f.Key, deliveries[a])
}

func (r *Runner) Running(name string) bool {
	c := r.Named(name)
	return c != nil && c.Life == fsm.Running
}

// deliver applies a step that delivers, drops, rejects or times out an outstanding call. It returns ErrSkipped if there
// is no such call.
func (r *Runner) deliver(s *sequence.Step) error {
	for i := range r.Flights {
		if f := &r.Flights[i]; f.of == s.Of && f.nth == s.Nth && f.method == s.Method && f.Canister == s.Canister {
			return r.deliverTo(i, s)
		}
	}
	return ErrSkipped
}

// deliverTo applies the step s to the outstanding call r.Flights[i].
func (r *Runner) deliverTo(i int, s *sequence.Step) error {
	f := r.Flights[i]
	status := r.Explorer.Call(f.Key)
	if !r.Allows(&f, &status, s.Action) {
		return ErrSkipped
	}

	// The trace records an injected trap only where a callback can have one.
	s.Inert = s.Action == sequence.Drop && !status.Waiting
	s.Trap = s.Trap && s.Action != sequence.Run && s.Action != sequence.Drop && (r.selfCalls || !f.self)
	result, err := r.execute(s, f, func(steering fsm.Steering) (fsm.StepResult, error) {
		return r.Explorer.Deliver(f.Key, deliveries[s.Action], steering)
	})
	if err != nil {
		return err
	}

	// A call is over once its caller has a response and its request is no longer queued.
	after := r.Explorer.Call(f.Key)
	if !after.Waiting && !after.Requested {
		r.Flights = slices.Concat(r.Flights[:i], r.Flights[i+1:])
	}

	// The management canister can change any canister.
	if s.Action == sequence.Run && f.Canister == fsm.ManagementCanister {
		r.changedAll = true
	}

	for j := range result.Completed {
		// Count only results for which code ran. A completed stop request uses no fuel.
		if done := &result.Completed[j].Result; done.Fuel > 0 {
			r.recordResult(f.center, done)
			r.Values = r.Values.WithMessage(done.Reply)
		}
	}
	r.narrator.delivered(s, delivery{Flight: f, before: status, after: after, result: result})
	return nil
}
