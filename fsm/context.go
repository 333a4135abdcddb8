package fsm

import (
	"fmt"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/internal/ic/rejects"
)

// This file runs executions within call contexts. After each execution, settle passes the canister's reply or reject,
// if any, to the caller. The context stays open while it has outstanding calls. Otherwise settle closes it, and sends
// the caller an error if the canister never answered.

// open creates a call context for a message from o, runs its first execution, and returns the fuel used. number
// identifies the execution within the round (canister.Env.Message).
func (t *turn) open(o origin, in canister.Input, number uint64) (uint64, error) {
	if r, over := t.overMemoryLimit(&in); over {
		t.respond(o, r)
		return 0, nil
	}

	// A task has no caller, so its context counts as answered from the start.
	c := &callContext{ID: t.record.NextContext, Origin: o, Answered: o.Kind == fromTask}
	t.record.NextContext++
	outcome, err := t.execute(c, in, number)
	if err != nil {
		return 0, err
	}
	if outcome.Status == canister.MethodNotFound && t.callsComposite(o, in.Method) {
		outcome.Text = rejects.CompositeAsUpdate
	}

	t.settle(c, outcome)
	// A client's message needs a result in its own round, even if the answer waits for calls.
	if o.Kind == fromClient && c.Outstanding > 0 && !c.Answered {
		t.respond(o, Result{Status: StatusPending, Fuel: c.Fuel, Ref: o.Ref})
	}
	return c.Fuel, nil
}

// takeResponse delivers a response by running the call's reply or reject callback, and returns the fuel used. If the
// call has timed out or the canister was reinstalled, there is no callback, and takeLate handles the response.
func (t *turn) takeResponse(q *queued) (uint64, error) {
	call := t.record.takeCall(q.Call)
	if call == nil {
		t.takeLate(q)
		return 0, nil
	}

	// The refund belongs to the canister whether or not the callback commits.
	t.record.Cycles = t.record.Cycles.Add(q.Origin.Cycles)
	c := t.record.context(call.Context)
	c.Outstanding--

	before := c.Fuel
	in := canister.Input{Entry: canister.EntryReply, Arg: q.Data, Callback: call.OnReply.value()}
	if q.Code != 0 {
		in = canister.Input{Entry: canister.EntryReject, RejectCode: q.Code, RejectText: q.Text, Callback: call.OnReject.value()}
	}
	in.Refunded = q.Origin.Cycles
	outcome, err := t.execute(c, in, t.number())
	if err != nil {
		return 0, err
	}

	// The callback's changes were rolled back. The cleanup lets the canister release what it held for the call.
	if !outcome.Status.Committed() && len(call.OnCleanup) > 0 {
		in.Entry = canister.EntryCleanup
		in.Callback = call.OnCleanup[0].value()
		in.Arg = nil
		if _, err := t.execute(c, in, t.number()); err != nil { // the outcome of a cleanup is not reported
			return 0, err
		}
	}

	t.settle(c, outcome)
	return c.Fuel - before, nil
}

// execute runs one entry point of the canister in context c. If the execution commits, execute applies its effects:
// cycles, the global timer and outgoing calls. A reply or reject is left for settle.
func (t *turn) execute(c *callContext, in canister.Input, number uint64) (canister.Outcome, error) {
	in.Answered = c.Answered
	in.Spent = c.Fuel
	in.Deadline = c.Origin.Deadline
	in.Available = c.Origin.Cycles

	env := t.env(c.Origin.Caller, number)
	if c.Origin.Kind == fromClient && c.Origin.Call == pageCall {
		env.Controllers = withoutAnonymous(env.Controllers)
	}
	env.CallsLeft = max(t.round.next.Limits.Calls, uint64(len(t.record.Calls))) - uint64(len(t.record.Calls))
	env.QueuedBytes = t.callBytes

	m, at := t.round.machine, siteOf(t.record.Name, &in)
	m.activity.begin(at)
	defer m.activity.end(at)

	t.record.protectSnapshots()
	outcome, err := t.round.step.execute(&t.record, env, in)
	if err != nil {
		return outcome, t.record.auditError(t.round.next.Round-1, fmt.Errorf("context %d: %w", c.ID, err))
	}

	// Fuel counts even if the execution was rolled back.
	m.reportHeavy(at, &outcome)
	m.cfg.Trace.Executed(env, in, outcome)
	t.round.logTrap(t.record.ID, &outcome)
	c.Fuel += outcome.Fuel
	t.fuel += outcome.Fuel
	if !outcome.Status.Committed() {
		return outcome, nil
	}

	t.record.Version++
	t.moveCycles(c, &outcome)
	t.round.noteMemory(&t.record)
	if outcome.Timer != nil {
		t.record.Timer = *outcome.Timer
	}
	for i := range outcome.Calls {
		t.issue(c, &outcome.Calls[i])
	}
	return outcome, nil
}

// issue records an outgoing call made in context c, and puts it in the turn's outbox.
func (t *turn) issue(c *callContext, call *canister.Call) {
	id := t.record.NextCall
	t.record.NextCall++
	from := origin{Kind: fromCanister, Caller: canister.Principal(uint64(t.record.ID)), Canister: t.record.ID, Call: id,
		Cycles: call.Cycles}
	if call.TimeoutSeconds > 0 {
		from.Deadline = t.round.next.Time + int64(call.TimeoutSeconds)*int64(time.Second)
	}

	c.Outstanding++
	t.callBytes += uint64(len(call.Method) + len(call.Arg))
	t.record.addCall(&outCall{ID: id, Context: c.ID, OnReply: callbackOf(call.OnReply), OnReject: callbackOf(call.OnReject),
		OnCleanup: cleanupOf(call.OnCleanup), Deadline: from.Deadline})
	t.outbox = append(t.outbox, envelope{callee: call.Callee, item: &queued{Origin: from, Method: call.Method, Data: call.Arg}})
}

// settle is called after an execution in context c. It answers the context's caller, at most once: when the canister
// has replied or rejected, or with an error when no outstanding call is left whose callback could reply. It closes the
// context if no call is outstanding, and otherwise stores it.
func (t *turn) settle(c *callContext, outcome canister.Outcome) {
	answers := outcome.Status == canister.Replied || outcome.Status == canister.Rejected
	lastChance := c.Outstanding == 0
	if !c.Answered && (answers || lastChance) {
		if outcome.Status == canister.NoReply {
			outcome.RejectCode, outcome.Text = codeError, "the canister did not reply"
		}
		result := resultOf(outcome, t.round.next.Round)
		result.Fuel = c.Fuel
		t.respond(c.Origin, result)

		c.Answered = true
		c.Origin.Cycles = Cycles{} // the answer carries the refund
	}

	if c.Outstanding == 0 {
		t.record.dropContext(c.ID)
		return
	}
	t.record.keepContext(c)
}
