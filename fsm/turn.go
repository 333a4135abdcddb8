package fsm

import (
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/internal/text/frozen"
)

// turn holds the work that one canister does in one round, and the results. Turns of different canisters run
// concurrently: a turn modifies only itself, its canister's Wasm instance, and the results of its own messages.
type turn struct {
	round *roundWork
	// record is a working copy of the canister's record. It replaces the original in the state when the round ends.
	record canisterRecord
	// begun reports whether the canister's input queue, timer and heartbeat have been handled. That happens once per
	// round, before the canister's first client message.
	begun bool
	// jobs are the positions of the round's messages that are to run, in log order.
	jobs []int
	// executions counts the execution numbers issued in this turn; see turn.number.
	executions uint64
	// fuel is the sum used by all executions.
	fuel uint64
	// callBytes is the size of the calls made in this turn, for canister.Env.QueuedBytes.
	callBytes uint64
	// burned is the amount of cycles destroyed in this turn that collect has not yet added to the cluster's total.
	burned Cycles
	// outbox holds outgoing calls and responses, and answered holds answers to clients, both in creation order.
	outbox   []envelope
	answered []clientAnswer
}

// envelope is a call or response addressed to a canister's queue. A canister may send one to itself.
type envelope struct {
	// callee is the recipient's principal if item is a call. If item is a response, to is the recipient's ID.
	callee []byte
	to     CanisterID
	item   *queued
}

// clientAnswer is the result of a client's message: either its final result, or StatusPending.
type clientAnswer struct {
	origin origin
	result Result
}

// turn returns the canister's turn in this round, a new one if it has none yet. The canister must exist.
func (w *roundWork) turn(id CanisterID) *turn {
	if t := w.turns[id]; t != nil {
		return t
	}

	t := &w.first
	if t.round != nil {
		t = new(turn)
	}
	t.round = w

	// Published states share the record and its lists, so the turn works on copies.
	t.record = *w.next.canister(id)
	t.record.callState = t.record.callState.clone()

	w.turns[id] = t
	w.sorted = nil
	return t
}

// busy reports whether the turn has work to run: messages of this round or, if the turn has not run yet, work such as a
// queued call or a timer that is due.
func (t *turn) busy() bool { return len(t.jobs) > 0 || !t.begun && t.round.wakes(&t.record) }

// wakes reports whether a canister has work in this round even without a new message.
func (w *roundWork) wakes(c *canisterRecord) bool {
	return len(c.Queue) > 0 || c.dueCall(w.next.Time) || c.timerDue(w.next.Time, &w.next.Limits) || w.heartbeat(c) ||
		c.hookDue(&w.next.Limits)
}

// turnSteps are the steps of a canister's turn. The last two are repeated if it runs again within the round.
var turnSteps = []func(*turn) error{(*turn).takeQueue, (*turn).runHook, (*turn).runTimer, (*turn).runHook,
	(*turn).runHeartbeat, (*turn).runMessages, (*turn).runHook}

// run runs the turn's pending work. It is called at the end of the round and before each lifecycle message.
func (t *turn) run() error {
	steps := turnSteps
	if t.begun {
		steps = steps[len(steps)-2:]
	}
	t.begun = true

	for _, step := range steps {
		if err := step(t); err != nil {
			return fmt.Errorf("round %d, canister %s: %w", t.round.next.Round, t.record.Name, err)
		}
	}
	t.settleStop()
	return nil
}

// takeQueue processes the items queued before the round began, up to the turn's limits.
func (t *turn) takeQueue() error {
	t.record.expire(t.round.next.Time)

	// The count is fixed in advance, and fuel is checked only between items. What remains waits for the next round.
	limits, fuel := &t.round.next.Limits, uint64(0)
	for range min(uint64(len(t.record.Queue)), limits.TurnMessages) {
		if fuel >= limits.TurnFuel {
			break
		}

		q := t.record.pop()
		if t.round.next.Rules >= expiredCallRules && q.expired(t.round.next.Time) {
			t.burned = t.burned.Add(q.Origin.Cycles) // like the refund of a late response
			continue
		}

		used, err := t.take(q)
		if err != nil {
			return err
		}
		fuel += t.weight(used)
	}
	return nil
}

// take processes one queue item and returns the fuel used.
func (t *turn) take(q *queued) (uint64, error) {
	// A response is never turned away: its call was accepted, and the caller's context waits for it.
	if q.Response {
		return t.takeResponse(q)
	}
	if err := t.runHook(); err != nil {
		return 0, err
	}

	code, reason := t.turnsAway()
	least := t.record.settings().MinimumCallCycles
	underpaid := q.Origin.Cycles.Less(least) && q.Origin.Canister != t.record.ID
	if code == 0 && underpaid {
		code, reason = codeError, frozen.Sprintf("canister %q takes only calls with at least %s cycles", t.record.Name, least)
	}
	if code != 0 {
		t.respond(q.Origin, Result{Status: StatusRejected, RejectCode: code, Text: reason})
		return 0, nil
	}

	return t.open(q.Origin, canister.Input{Entry: canister.EntryUpdate, Method: q.Method, Arg: q.Data}, t.number())
}

// turnsAway returns a reject code and reason if the canister cannot accept a new message, because it has no module, is
// not running, or has too many outstanding calls. Otherwise the code is 0.
func (t *turn) turnsAway() (code uint32, reason string) {
	switch {
	case t.record.empty() && t.round.next.Rules >= rejectCodeRules:
		return codeError, frozen.Sprintf("canister %q has no module", t.record.Name)
	case t.record.empty():
		return codeDestination, frozen.Sprintf("canister %q has no module", t.record.Name)
	case t.record.Life != Running:
		return codeError, frozen.Sprintf("canister %q is %s", t.record.Name, t.record.Life)
	case uint64(len(t.record.Calls)) >= t.round.next.Limits.Calls:
		return codeTransient, frozen.Sprintf("canister %q waits for %d responses, as many as the cluster allows: try again later",
			t.record.Name, len(t.record.Calls))
	}
	return 0, ""
}

func (t *turn) runTimer() error {
	if !t.record.timerDue(t.round.next.Time, &t.round.next.Limits) {
		return nil
	}

	// The timer fires once. It is cleared first, so that the task can set it again.
	t.record.Timer = 0
	if !t.record.live.Module().Has(canister.EntryTimer) {
		return nil
	}
	return t.runTask(canister.EntryTimer)
}

func (t *turn) runHeartbeat() error {
	if !t.round.heartbeat(&t.record) {
		return nil
	}
	return t.runTask(canister.EntryHeartbeat)
}

// runTask runs the heartbeat, global timer or low-memory hook, unless the canister cannot accept new messages. The
// canister sees the management canister as the caller.
func (t *turn) runTask(entry canister.Entry) error {
	if code, _ := t.turnsAway(); code != 0 {
		return nil
	}
	_, err := t.open(origin{Kind: fromTask}, canister.Input{Entry: entry}, t.number())
	return err
}

// runMessages runs the messages in this round's log entry that are addressed to the canister, in log order.
func (t *turn) runMessages() error {
	if len(t.jobs) > 1 {
		return t.record.live.Together(t.runJobs)
	}
	return t.runJobs()
}

func (t *turn) runJobs() error {
	jobs := t.jobs
	t.jobs = nil

	for _, i := range jobs {
		if err := t.runHook(); err != nil {
			return err
		}

		msg := &t.round.round.Messages[i]
		if _, reason := t.turnsAway(); reason != "" {
			t.round.refuse(i, reason)
			continue
		}

		in := canister.Input{Entry: canister.EntryUpdate, Method: msg.Method, Arg: msg.Arg}
		if _, err := t.open(t.round.client(i), in, uint64(i)); err != nil {
			return fmt.Errorf("message %d (method %s): %w", i, msg.Method, err)
		}
	}
	return nil
}

// client returns the origin that identifies the client who sent message i of the round, and so receives its answer.
func (w *roundWork) client(i int) origin {
	msg := &w.round.Messages[i]
	o := origin{Kind: fromClient, Caller: callerOf(msg.Caller), Ref: Ref{Round: w.next.Round, Position: uint64(i)}, Session: msg.Session}
	if msg.fromPage() {
		o.Call = pageCall
	}
	if w.step != nil && msg.Kind == KindUpdate {
		o.Cycles = w.step.Cycles
	}
	return o
}

// number returns a new execution number (canister.Env.Message) for a queued call, callback, task or management call.
// Other executions use their message's position in the round, so these numbers start above 2^32.
func (t *turn) number() uint64 {
	t.executions++
	return 1<<32 + t.executions
}

func (t *turn) env(caller []byte, number uint64) canister.Env {
	return t.round.env(&t.record, caller, number)
}

// env returns the environment for an execution in this round.
func (w *roundWork) env(c *canisterRecord, caller []byte, number uint64) canister.Env {
	env := c.env(&w.next, caller)
	env.Message, env.Seed, env.Log = number, w.seed, w.logOf(c.ID)
	if w.step != nil {
		env.MaxFuel, env.QueueFull = w.step.MaxFuel, w.step.QueueFull
	}
	return env
}

// env returns the environment for an execution of canister c in state s, without the fields that only rounds set.
func (c *canisterRecord) env(s *State, caller []byte) canister.Env {
	sizes := s.sizes.under(c.Limits.ReplyBytes)
	return canister.Env{
		Canister:    uint64(c.ID),
		Round:       uint64(s.Round),
		Time:        s.Time,
		Caller:      caller,
		Self:        canister.Principal(uint64(c.ID)),
		Controllers: c.Controllers,
		Version:     c.Version,
		Status:      uint32(c.Life),
		Timer:       c.Timer,

		ClusterRules: uint64(s.Rules),
		Balance:      c.Cycles,
		Variables:    c.settings().Variables,
		TimeAhead:    s.clock.Behind,

		QueryReplyBytes: sizes.QueryReply,
		CallBytes:       sizes.Call,
	}
}

// settleStop completes a pending stop once no calls are outstanding.
func (t *turn) settleStop() {
	if t.record.Life != Stopping || len(t.record.Contexts) > 0 {
		return
	}

	t.record.Life = Stopped
	t.record.Version++
	stops := t.record.Stops
	t.record.Stops = nil
	for _, o := range stops {
		t.respond(o, done)
	}
}

// respond queues the result r for the client or canister o that waits for it. collect and route deliver it later.
func (t *turn) respond(o origin, r Result) {
	r.Round = t.round.next.Round
	switch o.Kind {
	case fromClient:
		t.answered = append(t.answered, clientAnswer{o, r})
	case fromCanister:
		r = t.round.next.forCaller(r, canister.Principal(uint64(t.record.ID)))
		t.outbox = append(t.outbox, envelope{to: o.Canister, item: responseOf(o.Call, r).refunding(o)})
	}
}

// responseOf converts a result to the response that the caller's callback receives.
func responseOf(call callID, r Result) *queued {
	switch r.Status {
	case StatusReplied:
		return &queued{Response: true, Call: call, Data: r.Reply}
	case StatusRejected:
		return rejection(call, r.RejectCode, r.Text)
	}
	return rejection(call, codeError, r.Text)
}

// collect moves a turn's answers to clients, and its burned cycles, into the round's results and state. It is called
// after the turns have run, from one goroutine and in order of canister ID.
func (w *roundWork) collect(t *turn) {
	for _, a := range t.answered {
		w.complete(a)
	}
	w.next.supply.burn(t.burned)
	t.answered, t.burned = nil, Cycles{}
}

// complete records an answer to a client's message. For a message of this round, it sets the message's result. For a
// pending message of an earlier round, it adds a Completion and updates the session.
func (w *roundWork) complete(a clientAnswer) {
	if w.step != nil && a.result.Status != StatusPending {
		w.next.supply.burn(a.origin.Cycles) // see Steering.Cycles
	}

	if a.origin.Ref.Round == w.next.Round {
		w.results[a.origin.Ref.Position] = a.result
		return
	}

	w.completed = append(w.completed, Completion{Ref: a.origin.Ref, Result: a.result})
	s := w.next.sessions.get(a.origin.Session)
	if s == nil || s.Result.Ref != a.origin.Ref { // the session was evicted, or has run a newer message since
		return
	}

	// Published states share the session's record, so change a copy.
	answered := *s
	w.keep(&answered, a.result)
	w.next.sessions.put(w.next.Round, &answered)
}

// ids lists the canisters that have a turn, ascending. The caller must not modify the list.
func (w *roundWork) ids() []CanisterID {
	if w.sorted != nil {
		return w.sorted
	}

	ids := make([]CanisterID, 0, len(w.turns))
	for id := range w.turns {
		ids = append(ids, id)
	}
	slices.Sort(ids)
	w.sorted = ids
	return ids
}
