package systemapi

// Env is the environment of an execution. In a replica's rounds, every field except Log comes from the round, the
// replicated state or the replicated configuration. Byte slices are read only while the execution runs.
type Env struct {
	Canister uint64 // id of this canister
	Round    uint64
	Message  uint64 // number of the execution within the round
	Time     int64  // the round's time, in nanoseconds since 1970
	Caller   []byte // the caller's principal; in a callback, that of the original call
	Self     []byte // this canister's principal; if empty, Principal(Canister)

	Controllers [][]byte // the principals of the canister's controllers
	Version     uint64   // the canister's version, which increases with every change
	Status      uint32   // 1 running, 2 stopping, 3 stopped; 0 means running
	Timer       uint64   // when the global timer is due, 0 if it is not set
	CallsLeft   uint64   // how many calls the execution may make; call_perform fails beyond that

	ClusterRules uint64     // the cluster's rule set, which may be newer than the canister's
	Balance      Cycles     // cycles at the start, including the refund that a callback receives
	Variables    []Variable // environment variables, sorted by name

	// QueryReplyBytes bounds the reply of a query method that is not replicated, and CallBytes a call's method name and
	// argument together. Each applies only where it allows more than Limits.ReplyBytes.
	QueryReplyBytes, CallBytes uint64
	// QueuedBytes is the size of the calls that earlier executions of this round or composite query have queued.
	QueuedBytes uint64
	// NoCertificate marks a query that gets no data certificate from rule set 5 on: an outcall's transform, or a callee
	// of a composite query.
	NoCertificate bool
	// TimeAhead is by how many nanoseconds Time is ahead of the time in a data certificate, after a clock jump.
	TimeAhead int64

	// MaxFuel and QueueFull are zero in a replica's rounds. If MaxFuel is not 0, it caps the fuel limit of each call
	// into the module. If QueueFull is not nil and returns true for a call, call_perform fails as if the queue were
	// full.
	MaxFuel   uint64
	QueueFull func(*Call) bool

	// Seed is the seed of the execution's random numbers. Together with Canister, Round and Message it determines all
	// of them.
	Seed [32]byte
	// Log receives what the canister prints, by lines, and each trap with its
	// stack. It is not replicated and may be nil. It must be quick and may be
	// called from several goroutines when queries run.
	Log func(text string)
}

// Callback identifies the canister function that handles a call's response: its index in the canister's first table,
// and its argument. 32-bit values are zero-extended.
type Callback struct{ Func, Env uint64 }

// Call is an outgoing call that an execution requested.
type Call struct {
	Callee            []byte // the callee's principal
	Method            string // UTF-8
	Arg               []byte
	OnReply, OnReject Callback
	OnCleanup         *Callback // nil for none
	// TimeoutSeconds is the time after which the caller gets an error instead of a response, or 0 for no timeout.
	TimeoutSeconds uint32
	Cycles         Cycles // attached to the call
}

// Execution describes one invocation of a canister's entry point.
type Execution struct {
	Env      Env
	Occasion Occasion
	Arg      []byte // argument, or what the callee replied
	Method   string // for InInspect, the method to be inspected

	RejectCode uint32 // in a callback, the reject code of the response
	RejectText string

	Available Cycles // cycles of the incoming call that are not yet accepted
	Refunded  Cycles // in a callback, the cycles refunded with the response

	Answered bool   // the call was answered by an earlier execution
	Deadline int64  // when the caller times out, in nanoseconds since 1970; 0 for never
	Spent    uint64 // fuel of earlier executions for the same call
	Step     uint32 // position among the executions of one install, upgrade or composite query
	Fuel     uint64 // the fuel limit
}

// Answer says how an execution responded to its caller.
type Answer uint8

// The values of Answer.
const (
	NoAnswer Answer = iota
	Reply
	Reject
)

// Effects are the side effects of an execution, other than memory writes.
type Effects struct {
	Answer        Answer
	Reply         []byte // the reply, if Answer is Reply; owned by the caller
	Reject        string // the reject message, if Answer is Reject
	Calls         []Call
	Timer         *uint64 // when the global timer is to be due, 0 for never; nil if not set
	Accepted      bool    // accept_message was called
	CertifiedData []byte  // the current certified data, changed or not

	CyclesAccepted, CyclesBurned Cycles
}
