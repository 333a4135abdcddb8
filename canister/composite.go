//go:build cgo

package canister

import (
	"fmt"

	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/canister/systemapi"
)

// CompositeQuery runs a composite query, or a plain query, on the state s of this canister. It passes each outgoing
// call to ask, in order, and runs the callback with the response. Callbacks see the query's earlier writes. The first
// reply or reject ends the query: remaining calls are not made, and all changes are discarded. Limits.Fuel bounds the
// total for the query, its callbacks and its callees.
//
// Before rule set 5, a trap ends the query too. From then on, a callback that traps is undone, its cleanup callback
// runs, and the query continues with the remaining calls. The trap is the outcome if there are none.
//
// The preconditions are those of Query. ask may query this canister too. If ask is nil, the query can make no calls.
func (c *Canister) CompositeQuery(env Env, s State, msg Message, ask func(Call) (Outcome, error)) (Outcome, error) {
	kind, export := c.module.Program.Method(msg.Method)
	if kind != program.CompositeQuery {
		return c.Query(env, s, msg)
	}
	if env.CallsLeft = 0; ask != nil {
		env.CallsLeft = maxCompositeCalls
	}
	q := compositeQuery{canister: c, state: s, env: env, ask: ask, limit: c.config.Limits.Fuel}
	method := queryStep{target{export: export}, systemapi.Execution{Occasion: systemapi.InCompositeQuery, Arg: msg.Arg}}
	return c.onState(env.Canister, s, func(in *instance) (Outcome, error) {
		q.in = in
		out, err := q.run(method)
		out.IsRandom = q.isRandom
		return out, err
	})
}

const (
	// maxCompositeCalls limits the calls that one execution of a composite query queues.
	maxCompositeCalls = 1024
	// maxKeptBytes limits the memory of a composite query's kept steps, each of which counts keptStepBytes and its
	// response. Beyond it, a trap ends the query.
	maxKeptBytes  = 128 << 20
	keptStepBytes = 1 << 10
)

// compositeQuery is a composite query in progress.
type compositeQuery struct {
	canister *Canister
	in       *instance
	state    State
	env      Env
	ask      func(Call) (Outcome, error)
	calls    []Call // outgoing calls that are yet to be made
	steps    uint32 // the number of executions so far
	isRandom bool   // see Outcome.IsRandom

	// spent is the fuel that counts against limit. own is its part that the query's own executions used.
	limit, spent, own uint64

	// All executions share one transaction. To undo only the last one, undo rolls the transaction back and repeats the
	// successful ones, which are in kept.
	kept      []queryStep
	keptFuel  uint64
	keptBytes int
}

// queryStep is one execution of a composite query: its method or a callback.
type queryStep struct {
	target target
	x      systemapi.Execution
}

func callbackStep(c Callback, x systemapi.Execution) queryStep {
	return queryStep{target{program.CallbackExport, []uint64{c.Func, c.Env}}, x}
}

func (q *compositeQuery) aligned() bool { return q.canister.config.Rules >= alignedRules }

func (q *compositeQuery) run(method queryStep) (Outcome, error) {
	out, err := q.execute(method)
	for resume := out.Status == NoReply; err == nil && resume && len(q.calls) > 0; {
		call := q.calls[0]
		q.calls[0], q.calls = Call{}, q.calls[1:]
		q.env.QueuedBytes -= uint64(len(call.Method) + len(call.Arg))
		var callback queryStep
		switch callback, err = q.await(call); {
		case err != nil:
			return Outcome{}, err
		case q.spent >= q.limit:
			return outOfFuel(q.limit), nil
		case !q.canister.module.Program.HasTable:
			return failed(Trapped, textNoTable, q.spent), nil
		}
		out, err = q.execute(callback)
		if resume = out.Status == NoReply; err == nil && out.Status == Trapped && q.aligned() {
			resume, err = q.cleanUp(call.OnCleanup)
		}
	}
	if out.Status == NoReply {
		out = failed(NoReply, textNoReply, 0)
	}
	out.Calls, out.Fuel = nil, q.spent
	return out, err
}

// execute runs one step with the remaining fuel, and queues its calls.
func (q *compositeQuery) execute(s queryStep) (Outcome, error) {
	s.x.Env, s.x.Step, s.x.Spent, s.x.Fuel = q.env, q.steps, q.spent, q.limit-q.spent
	if q.aligned() {
		s.x.Spent = q.own // the performance counter leaves out the callees
	}
	out, err := q.in.run(s.target, s.x)
	q.steps++
	q.isRandom = q.isRandom || q.in.host.UsedRandom()
	q.spent, q.own = q.spent+out.Fuel, q.own+out.Fuel
	for _, call := range out.Calls {
		q.calls = append(q.calls, call)
		q.env.QueuedBytes += uint64(len(call.Method) + len(call.Arg))
	}
	if out.Status == NoReply && q.aligned() {
		q.keep(s, out.Fuel)
	}
	return out, err
}

// await makes an outgoing call through q.ask, and returns the reply or reject callback to run.
func (q *compositeQuery) await(call Call) (queryStep, error) {
	var answer Outcome
	var err error
	q.canister.queries.suspend(func() { answer, err = q.ask(call) })

	q.spent += min(answer.Fuel, q.limit)
	q.isRandom = q.isRandom || answer.IsRandom
	if answer.Status == Replied {
		return callbackStep(call.OnReply, systemapi.Execution{Occasion: systemapi.InCompositeReply, Arg: answer.Reply}), err
	}
	x := systemapi.Execution{Occasion: systemapi.InCompositeReject, RejectCode: answer.RejectCode, RejectText: answer.Text}
	return callbackStep(call.OnReject, x), err
}

// cleanUp undoes a callback that trapped, and runs the cleanup callback unless that is nil. It reports whether the
// query can continue.
func (q *compositeQuery) cleanUp(cleanup *Callback) (bool, error) {
	if cleanup != nil {
		if undone, err := q.undo(); !undone {
			return false, err
		}
		out, err := q.execute(callbackStep(*cleanup, systemapi.Execution{Occasion: systemapi.InCompositeCleanup}))
		if err != nil || out.Status != Trapped {
			return out.Status == NoReply, err
		}
	}
	if len(q.calls) == 0 {
		return false, nil
	}
	return q.undo()
}

// keep records a successful step, which used the given fuel, for undo.
func (q *compositeQuery) keep(s queryStep, fuel uint64) {
	if q.keptBytes += keptStepBytes + len(s.x.Arg) + len(s.x.RejectText); q.keptBytes > maxKeptBytes {
		q.kept = nil
		return
	}
	s.x.Env.Log = nil // its output was already logged
	q.kept, q.keptFuel = append(q.kept, s), q.keptFuel+fuel
}

// undo returns the instance to its state after the last successful step, and charges fuel for the steps that it
// repeats. It reports false if the steps were not kept, or if too little fuel remains.
func (q *compositeQuery) undo() (bool, error) {
	if q.kept == nil || q.spent+q.keptFuel >= q.limit {
		return false, nil
	}
	q.spent += q.keptFuel
	if err := q.in.rollback(q.state); err != nil {
		return false, err
	}
	if err := q.in.begin(q.state); err != nil {
		return false, err
	}
	for _, s := range q.kept {
		out, err := q.in.run(s.target, s.x)
		if err != nil {
			return false, err
		}
		if out.Status != NoReply {
			return false, fmt.Errorf("step %d of a composite query succeeded; run again, it ended as %s", s.x.Step, out)
		}
	}
	return true, nil
}
