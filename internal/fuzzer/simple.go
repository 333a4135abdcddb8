package fuzzer

import (
	"bytes"
	"slices"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
)

// call runs a user's update call or query. It returns errSkipped if the canister is not running or lacks the method.
func (r *runner) call(s *step) error {
	c := r.named(s.canister)
	release := r.releaseOf(c)
	if release == nil || release.byName[s.method] == nil || c.Life != fsm.Running {
		return errSkipped
	}
	m := release.byName[s.method]
	if s.cycles > 0 && (m.query || !isCanister(s.caller)) {
		return errSkipped
	}
	r.values = r.values.withMessage(s.arg)
	if s.inert = true; m.query {
		return r.query(s, c, m)
	}
	msg := fsm.Message{Kind: fsm.KindUpdate, Caller: s.caller, Canister: s.canister, Method: s.method, Arg: s.arg}
	if s.cycles > 0 {
		r.payments[m.center].offered++
	} else if accepted, err := r.inspect(c, m, &msg); err != nil || !accepted {
		r.answered(m.center, &fsm.Result{Status: fsm.StatusRefused, Text: textNotAccepted})
		r.narrator.notAccepted(s)
		return err
	}
	from := flight{center: m.center, paid: s.cycles > 0}
	if r.narrator != nil {
		from.user = r.userName(s.caller)
	}
	result, err := r.execute(s, from, func(steering fsm.Steering) (fsm.StepResult, error) {
		return r.explorer.Send(msg, steering)
	})
	if err == nil {
		s.inert = len(result.Executions) == 0 || !result.Executions[0].Outcome.Status.Committed()
		r.answered(m.center, &result.Result)
		r.narrator.called(s, &result)
	}
	return err
}

const textNotAccepted = "canister_inspect_message does not accept it"

// inspect reports whether the canister accepts a user's message.
func (r *runner) inspect(c *fsm.ExploredCanister, m *method, msg *fsm.Message) (accepted bool, err error) {
	if !c.Module.Has(canister.EntryInspect) || bytes.Equal(msg.Caller, outsider) {
		return true, nil
	}
	err = r.run(m.center, false, func(maxFuel uint64) (fuel uint64, err error) {
		accepted, fuel, err = r.explorer.Inspect(msg, maxFuel)
		return fuel, err
	})
	return accepted, err
}

// query runs a user's query.
func (r *runner) query(s *step, c *fsm.ExploredCanister, m *method) error {
	s.full = 0
	result, err := r.ask(m, fsm.Query{Canister: s.canister, Method: s.method, Arg: s.arg, Caller: s.caller})
	if err != nil {
		return err
	}
	r.answered(m.center, &result)
	r.values = r.values.withMessage(result.Reply)
	// A query has no state to clean up, so a trap is a valid way to pass on the reject of a stopped callee.
	trapped := result.Status == fsm.StatusTrapped && !r.mayCallStopped(m)
	r.observeEnd(c, site{text: m.String(), key: r.groupOf(c.Name) + "." + m.name},
		ending{trapped, result.Fuel, result.Text})
	r.narrator.called(s, &fsm.StepResult{Result: result})
	return nil
}

func (r *runner) ask(m *method, q fsm.Query) (result fsm.Result, err error) {
	err = r.run(m.center, false, func(maxFuel uint64) (_ uint64, err error) {
		result, err = r.explorer.Query(q, maxFuel)
		return result.Fuel, err
	})
	return result, err
}

// timerDue reports whether the global timer of a canister can run now.
func (r *runner) timerDue(c *fsm.ExploredCanister) bool {
	return c.Life == fsm.Running && c.Timer != 0 && c.Timer <= uint64(r.explorer.Time())
}

func beats(c *fsm.ExploredCanister) bool {
	return c.Life == fsm.Running && c.Module.Has(canister.EntryHeartbeat)
}

// taskCenter returns the cost center (see budget) of a canister's timer and heartbeat. Canisters that the application
// creates itself are charged to the first configured canister.
func (r *runner) taskCenter(name string) int {
	if a := r.app(name); a != nil {
		return a.tasks
	}
	return r.apps[0].tasks
}

// task runs a timer or a heartbeat.
func (r *runner) task(s *step) error {
	c, entry := r.named(s.canister), canister.EntryTimer
	if s.action == actHeartbeat {
		entry = canister.EntryHeartbeat
	}
	if c == nil || s.action == actTimer && !r.timerDue(c) || s.action == actHeartbeat && !beats(c) {
		return errSkipped
	}
	id, from := c.ID, flight{center: r.taskCenter(c.Name)}
	result, err := r.execute(s, from, func(steering fsm.Steering) (fsm.StepResult, error) {
		return r.explorer.RunTask(id, entry, steering)
	})
	if err == nil {
		r.narrator.ranTask(s, &result)
	}
	return err
}

func (r *runner) stopOrStart(s *step) error {
	c, kind := r.named(s.canister), fsm.KindStart
	if s.action == actStop {
		kind = fsm.KindStop
	}
	if c == nil || len(c.Controllers) == 0 || (c.Life == fsm.Running) != (kind == fsm.KindStop) {
		return errSkipped
	}
	if _, err := r.command(c, fsm.Message{Kind: kind}, 0); err != nil {
		return err
	}
	r.changed = append(r.changed, c.ID)
	r.narrator.stoppedOrStarted(s)
	return nil
}

// command sends a lifecycle message for a canister, as its controller.
func (r *runner) command(c *fsm.ExploredCanister, msg fsm.Message, maxFuel uint64) (fsm.Result, error) {
	msg.Canister, msg.Caller = c.Name, c.Controllers[0]
	result, err := r.explorer.Send(msg, fsm.Steering{MaxFuel: maxFuel})
	r.work += stepWork / 8
	r.refresh()
	return result.Result, err
}

var deliveries = [...]fsm.Delivery{actRun: fsm.DeliverRequest, actReturn: fsm.DeliverResponse, actDrop: fsm.DropRequest,
	actReject: fsm.RejectRequest, actTimeOut: fsm.TimeOut}

// on returns the step that applies the action a, such as a delivery or a timeout, to the outstanding call f.
func (f *flight) on(a action) step {
	return step{action: a, canister: f.canister, method: f.method, of: f.of, nth: f.nth}
}

// allows reports whether an action can be applied to a call now. Unless faults are enabled for a canister's calls to
// itself, such a call can only be delivered, and waits while the canister is not running.
func (r *runner) allows(f *flight, status *fsm.CallStatus, a action) bool {
	if f.self && !r.selfCalls && a != actReturn && (a != actRun || !r.running(f.canister)) {
		return false
	}
	return status.Allows(f.key, deliveries[a])
}

func (r *runner) running(name string) bool {
	c := r.named(name)
	return c != nil && c.Life == fsm.Running
}

// deliver applies a step that delivers, drops, rejects or times out an outstanding call. It returns errSkipped if there
// is no such call.
func (r *runner) deliver(s *step) error {
	for i := range r.flights {
		if f := &r.flights[i]; f.of == s.of && f.nth == s.nth && f.method == s.method && f.canister == s.canister {
			return r.deliverTo(i, s)
		}
	}
	return errSkipped
}

func (r *runner) deliverTo(i int, s *step) error {
	f := r.flights[i]
	status := r.explorer.Call(f.key)
	if !r.allows(&f, &status, s.action) {
		return errSkipped
	}
	s.inert = s.action == actDrop && !status.Waiting
	s.trap = s.trap && s.action != actRun && s.action != actDrop && (r.selfCalls || !f.self)
	result, err := r.execute(s, f, func(steering fsm.Steering) (fsm.StepResult, error) {
		return r.explorer.Deliver(f.key, deliveries[s.action], steering)
	})
	if err != nil {
		return err
	}
	after := r.explorer.Call(f.key)
	if !after.Waiting && !after.Requested {
		r.flights = slices.Concat(r.flights[:i], r.flights[i+1:])
	}
	if s.action == actRun && f.canister == fsm.ManagementCanister {
		r.changedAll = true
	}
	for j := range result.Completed {
		// Count only results for which code ran. A completed stop request uses no fuel.
		if done := &result.Completed[j].Result; done.Fuel > 0 {
			r.answered(f.center, done)
			r.values = r.values.withMessage(done.Reply)
		}
	}
	r.narrator.delivered(s, delivery{flight: f, before: status, after: after, result: result})
	return nil
}
