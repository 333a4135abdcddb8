package fuzzer

import (
	"bytes"
	"slices"

	"github.com/lockstep-raft/lockstep/fsm"
)

// action is what a step does.
type action uint8

const (
	actCall      action = iota + 1 // a user calls a method
	actRun                         // a request runs in its callee
	actReturn                      // a response runs the caller's callback
	actDrop                        // a request is discarded; its reject arrives later
	actReject                      // a request is discarded, and the reject callback runs
	actTimeOut                     // the reject callback of a bounded-wait call runs
	actWait                        // time passes
	actTimer                       // a global timer that is due runs
	actHeartbeat                   // a heartbeat runs
	actStop                        // a canister begins to stop
	actStart                       // a canister starts
	actUpgrade                     // a canister's calls end, then it is stopped, upgraded and started
	actRest                        // all calls end, timers run, and the at_rest_* properties are checked
)

// delivers reports whether the action delivers, drops, rejects or times out an outstanding inter-canister call.
func (a action) delivers() bool { return a >= actRun && a <= actTimeOut }

// step is one line of a sequence. It names canisters and calls, not positions, so it keeps its meaning when other
// steps are removed or the module is rebuilt.
type step struct {
	// label identifies the step within its sequence.
	label  int
	action action
	// caller is the principal of a user.
	caller []byte
	// canister is the name of the canister that the step calls or otherwise acts on. method is the called method, if
	// the step is a call or a delivery.
	canister, method string
	arg              []byte
	// of and nth identify the outstanding call that the step acts on. of is the label of the step that made the call,
	// and nth is the number of calls of the same method that that step made before it.
	of, nth int
	// times, if not 0, is how often a user's call is made. All outstanding calls complete after each repetition.
	times int
	// number is, for a wait, its duration in nanoseconds. For the delivery of a call to the management canister, it is
	// the random seed of that call.
	number int64
	// cycles are attached to a user's call. The caller must then have a canister's principal.
	cycles uint64
	// answer selects, for the delivery of an HTTP outcall, one of its alternative answers. 0 is the first.
	answer int
	// trap injects a trap into the callback that this step runs.
	trap bool
	// full, if not 0, injects a full queue: the full-th call that the canister tries to make in this step fails, as do
	// all later ones.
	full int
	// inert is set when a step is applied and no canister is affected: a query, an update that traps, or the drop of a
	// request that has timed out.
	inert bool
}

// trace is a sequence of steps, stored as a linked list from its last step. Traces share their prefixes. nil is the
// empty trace.
type trace struct {
	step
	before *trace
	length int
	// calls is like length, but counts each repetition of a repeated call as a step.
	calls int
}

func (t *trace) len() int {
	if t == nil {
		return 0
	}
	return t.length
}

// size returns the number of steps, with each repetition of a call counted.
func (t *trace) size() int {
	if t == nil {
		return 0
	}
	return t.calls
}

func (t *trace) then(s step) *trace {
	return &trace{step: s, before: t, length: t.len() + 1, calls: t.size() + max(s.times, 1)}
}

// since returns the steps after the first n.
func (t *trace) since(n int) []step {
	steps := make([]step, 0, t.len()-n)
	for ; t.len() > n; t = t.before {
		steps = append(steps, t.step)
	}
	slices.Reverse(steps)
	return steps
}

func (t *trace) steps() []step { return t.since(0) }

// renumbered returns a copy of steps with the labels 1, 2, 3 and so on, and with references to them updated.
func renumbered(steps []step) []step {
	steps = slices.Clone(steps)
	labels := make(map[int]int, len(steps))
	for i := range steps {
		s := &steps[i]
		labels[s.label] = i + 1
		s.label, s.of = i+1, labels[s.of]
	}
	return steps
}

// equal reports whether two steps have the same text.
func (a *step) equal(b *step) bool {
	return a.label == b.label && a.action == b.action && a.of == b.of && a.nth == b.nth && a.times == b.times &&
		a.number == b.number && a.trap == b.trap && a.full == b.full && a.answer == b.answer && a.sameCall(b)
}

// sameCall reports whether two steps have the same caller, method, argument and cycles.
func (a *step) sameCall(b *step) bool {
	return a.canister == b.canister && a.method == b.method && bytes.Equal(a.caller, b.caller) &&
		bytes.Equal(a.arg, b.arg) && a.cycles == b.cycles
}

func (s *step) isOutcall() bool {
	return s.canister == fsm.ManagementCanister && s.method == "http_request"
}
