package canister

import (
	"fmt"

	"github.com/lockstep-raft/lockstep/canister/systemapi"
	"github.com/lockstep-raft/lockstep/internal/text/frozen"
)

// Env is the environment that an execution can observe.
type Env = systemapi.Env

// Message is one call of a method.
type Message struct {
	Method string
	Arg    []byte // read only while the message runs
}

// Status describes how a message ended.
type Status uint8

// The statuses of a message. The first three keep the canister's changes, unless the message is a query. The others
// discard them.
const (
	_              Status = iota
	Replied               // the canister replied
	Rejected              // the canister called msg_reject, which counts as an answer
	NoReply               // the canister returned without replying, or had no caller
	Trapped               // execution stopped; Text says why
	OutOfFuel             // execution reached the limit on fuel
	MethodNotFound        // no method of this name and kind
)

var statusNames = [...]string{
	Replied: "replied", Rejected: "rejected", NoReply: "no reply", Trapped: "trapped",
	OutOfFuel: "out of fuel", MethodNotFound: "method not found",
}

func (s Status) String() string {
	if s == 0 || int(s) >= len(statusNames) {
		return fmt.Sprintf("status %d", uint8(s))
	}
	return statusNames[s]
}

// Committed reports whether an update with this status keeps its changes.
func (s Status) Committed() bool { return s == Replied || s == Rejected || s == NoReply }

// Reject codes, as the Internet Computer numbers them.
const (
	rejectByCanister = 4
	rejectError      = 5
)

// Outcome is the result of a message. Every field is the same on all replicas.
type Outcome struct {
	Status     Status
	Reply      []byte // set if Replied; owned by the caller
	RejectCode uint32 // 0 if Replied or if there is no caller, 4 if Rejected, else 5
	Text       string // the reason, unless Replied; valid UTF-8 of bounded length
	Fuel       uint64 // the fuel used
	// Ahead is by how many nanoseconds earlier sleeps had set the canister's clock ahead of Env.Time at the start.
	Ahead int64
	// ClockReads is systemapi.Host.ClockReads at the end of Query or QueryLive. It is 0 for other executions.
	ClockReads int
	// IsRandom reports that a query, or a callee of a composite query, has used random numbers.
	IsRandom bool

	Calls    []Call  // outgoing calls, in order; none unless the changes are kept
	Timer    *uint64 // the global timer's new due time in nanoseconds since 1970, 0 for never; nil if not set
	Accepted bool    // for EntryInspect: the message is accepted

	// CyclesAccepted is the amount of the caller's cycles that the canister accepted, and CyclesBurned the amount that
	// it burned. Both are 0 unless Status.Committed reports true. They also take effect for a query method called as an
	// update, although its other changes are discarded.
	CyclesAccepted, CyclesBurned systemapi.Cycles
}

func (o Outcome) String() string {
	if o.Status == Replied {
		return fmt.Sprintf("%s: %d bytes, fuel %d", o.Status, len(o.Reply), o.Fuel)
	}
	return fmt.Sprintf("%s: %s (code %d, fuel %d)", o.Status, o.Text, o.RejectCode, o.Fuel)
}

const (
	textStackExhausted = "call stack exhausted"
	textNoReply        = "the canister did not reply"
	textNoTable        = "the canister has no table of functions"
)

func failed(s Status, text string, fuel uint64) Outcome {
	return Outcome{Status: s, RejectCode: rejectError, Text: text, Fuel: fuel}
}

func methodNotFound(kind, name string) Outcome {
	return failed(MethodNotFound, systemapi.CleanText(frozen.Sprintf("the canister has no %s method %q", kind, name), systemapi.MaxTrapText), 0)
}
