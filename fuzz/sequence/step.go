package sequence

import (
	"bytes"
	"slices"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// Action is what a step does.
type Action uint8

const (
	Call      Action = iota + 1 // a user calls a method
	Run                         // a request runs in its callee
	Return                      // a response runs the caller's callback
	Drop                        // a request is discarded; its reject arrives later
	Reject                      // a request is discarded, and the reject callback runs
	TimeOut                     // the reject callback of a bounded-wait call runs
	Wait                        // time passes
	Timer                       // a global timer that is due runs
	Heartbeat                   // a heartbeat runs
	Stop                        // a canister begins to stop
	Start                       // a canister starts
	Upgrade                     // a canister's calls end, then it is stopped, upgraded and started
	Rest                        // all calls end, timers run, and the at_rest_* properties are checked
)

// Delivers reports whether the action delivers, drops, rejects or times out an outstanding inter-canister call.
func (a Action) Delivers() bool { return a >= Run && a <= TimeOut }

// Step is one line of a sequence. It names canisters and calls, not positions, so it keeps its meaning when other
// steps are removed or the module is rebuilt.
type Step struct {
	// Label identifies the step within its sequence.
	Label  int
	Action Action
	// Caller is the principal of a user.
	Caller []byte
	// Canister is the name of the canister that the step calls or otherwise acts on. Method is the called method, if
	// the step is a call or a delivery.
	Canister, Method string
	Arg              []byte
	// Translation, unless it is nil or outdated, is sent in place of Arg.
	Translation *Translation
	// References name the values in Arg that came from earlier replies. Copies of a step share them.
	References []value.Reference
	// Of and Nth identify the outstanding call that the step acts on. Of is the label of the step that made the call,
	// and Nth is the number of calls of the same method that that step made before it.
	Of, Nth int
	// Times, if not 0, is how often a user's call is made. All outstanding calls complete after each repetition.
	Times int
	// Number is, for a wait, its duration in nanoseconds. For the delivery of a call to the management canister, it is
	// the random seed of that call.
	Number int64
	// Cycles are attached to a user's call. The caller must then have a canister's principal.
	Cycles uint64
	// Answer selects, for the delivery of an HTTP outcall, one of its alternative answers. 0 is the first.
	Answer int
	// Trap injects a trap into the callback that this step runs.
	Trap bool
	// Full, if not 0, injects a full queue. It is the number, from 1, of the first call that the canister fails to make
	// in this step. All its later calls in the step fail too.
	Full int
	// Inert is set when a step is applied and no canister is affected: a query, an update that traps, or the drop of a
	// request that has timed out.
	Inert bool
}

// Trace is a sequence of steps, stored as a linked list from its last step. Traces share their prefixes. nil is the
// empty trace.
type Trace struct {
	Step
	// Before is the trace without its last step.
	Before *Trace
	// length is the number of steps.
	length int
	// calls is like length, but counts each repetition of a repeated call as a step.
	calls int
}

func (t *Trace) Len() int {
	if t == nil {
		return 0
	}
	return t.length
}

// Size returns the number of steps, with each repetition of a call counted.
func (t *Trace) Size() int {
	if t == nil {
		return 0
	}
	return t.calls
}

// Then returns the trace with s as a further step. It does not change t.
func (t *Trace) Then(s Step) *Trace {
	return &Trace{Step: s, Before: t, length: t.Len() + 1, calls: t.Size() + max(s.Times, 1)}
}

// Since returns the steps after the first n.
func (t *Trace) Since(n int) []Step {
	steps := make([]Step, 0, t.Len()-n)
	for ; t.Len() > n; t = t.Before {
		steps = append(steps, t.Step)
	}
	slices.Reverse(steps)
	return steps
}

func (t *Trace) Steps() []Step { return t.Since(0) }

// Renumbered returns a copy of steps with the labels 1, 2, 3 and so on, and with references to them updated.
func Renumbered(steps []Step) []Step { return RenumberedAfter(steps, 0) }

// RenumberedAfter is like Renumbered, but the labels follow last.
func RenumberedAfter(steps []Step, last int) []Step {
	steps = slices.Clone(steps)
	labels := make(map[int]int, len(steps))
	for i := range steps {
		s := &steps[i]
		labels[s.Label] = last + i + 1
		s.Label, s.Of = last+i+1, labels[s.Of]
		s.References = Relabeled(s.References, labels)
	}
	return steps
}

// Equal reports whether two steps have the same text.
func (a *Step) Equal(b *Step) bool {
	return a.Label == b.Label && a.Action == b.Action && a.Of == b.Of && a.Nth == b.Nth && a.Times == b.Times &&
		a.Number == b.Number && a.Trap == b.Trap && a.Full == b.Full && a.Answer == b.Answer && a.SameCall(b) &&
		slices.EqualFunc(a.References, b.References, value.Reference.Equal)
}

// SameCall reports whether two steps have the same caller, method, argument and cycles.
func (a *Step) SameCall(b *Step) bool {
	return a.Canister == b.Canister && a.Method == b.Method && bytes.Equal(a.Caller, b.Caller) &&
		bytes.Equal(a.Arg, b.Arg) && bytes.Equal(a.Translated(), b.Translated()) && a.Cycles == b.Cycles
}

func (s *Step) IsOutcall() bool {
	return s.Canister == fsm.ManagementCanister && s.Method == "http_request"
}
