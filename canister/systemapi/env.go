package systemapi

// Env is the environment of an execution. Every field except Log comes from the round, the replicated state or the
// replicated configuration. Byte slices are read only while the execution runs.
type Env struct {
	Canister uint64 // id of this canister
	Round    uint64
	Message  uint64 // number of the execution within the round
	Time     int64  // of the round, in nanoseconds since 1970
	Caller   []byte // principal of the caller; in callbacks that of the call that is being answered
	Self     []byte // principal of this canister; empty for the one that belongs to its id

	Controllers [][]byte // principals
	Version     uint64   // of the canister: rises with every change
	Status      uint32   // 1 running, 2 stopping, 3 stopped; 0 is taken for 1
	Timer       uint64   // when the global timer is due, 0 if it is not set
	CallsLeft   uint64   // that the execution may make: call_perform answers that it cannot for more

	ClusterRules uint64     // the cluster's rule set, which may be newer than the canister's
	Balance      Cycles     // before the execution, with the refund of the response that it handles
	Variables    []Variable // ascending by name

	// MaxFuel and QueueFull steer a search, and are zero on a replica. MaxFuel lowers the fuel of each entry into the
	// module. QueueFull reports whether call_perform is to refuse a call.
	MaxFuel   uint64
	QueueFull func(*Call) bool

	// Seed adds to the source of randomness; with Canister, Round and Message
	// it determines every random number of the execution.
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
	Callee            []byte // principal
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
	Method   string // that InInspect is asked about

	RejectCode uint32 // of the answer that a callback is called with
	RejectText string

	Available Cycles // of the call that is being answered
	Refunded  Cycles // with the response that a callback is called with

	Answered bool   // the call was answered by an earlier execution
	Deadline int64  // of the caller, in nanoseconds since 1970, 0 for none
	Spent    uint64 // fuel of earlier executions for the same call
	Step     uint32 // numbers the executions of one installation or upgrade
	Fuel     uint64 // to run on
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
	Reply         []byte // if Reply; the caller's own
	Reject        string // if Reject
	Calls         []Call
	Timer         *uint64 // when the global timer is to be due, 0 for never; nil if not set
	Accepted      bool    // accept_message was called
	CertifiedData []byte  // as it is now

	CyclesAccepted, CyclesBurned Cycles
}
