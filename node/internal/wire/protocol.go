package wire

import (
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// The client protocol: paths, headers and JSON shapes. The server and the client of this package, and every curl line in the
// documentation, speak it.
const (
	HeaderSession   = "Lockstep-Session"
	HeaderSequence  = "Lockstep-Sequence"
	HeaderCaller    = "Lockstep-Caller"
	HeaderArg       = "Lockstep-Arg"
	HeaderForwarded = "Lockstep-Forwarded"
	// HeaderTimeout is how long the sender waits for the outcome: a time such as 90s.
	HeaderTimeout = "Lockstep-Timeout"

	ConsistencyStale        = "stale"
	ConsistencyLinearizable = "linearizable"
)

// Response is the body of a call that has a result, whatever the result is.
type Response struct {
	Status fsm.Status `json:"status"`
	// Reply is the canister's answer; ReplyText the same where it is printable text.
	Reply      []byte `json:"reply"`
	ReplyText  string `json:"reply_text"`
	RejectCode uint32 `json:"reject_code"`
	// Text is the message of a reject or a trap, or the reason of a refusal by the state machine.
	Text string `json:"text"`
	Fuel uint64 `json:"fuel"`
	// Round is the round in which the message was answered (of a repeated message: the first time), or whose state a query read.
	Round uint64 `json:"round"`
	// Index is the log index of the round that answered, Root the state root after it and Time its time in nanoseconds since
	// 1970.
	Index uint64 `json:"index"`
	Root  string `json:"root"`
	Time  int64  `json:"time"`
	// Node is the node that answered.
	Node string `json:"node"`
	// Session is the number of a new session; 0 otherwise.
	Session uint64 `json:"session,omitempty"`
	// Warning says what is odd about a module that was installed; "" if nothing is.
	Warning string `json:"warning,omitempty"`
}

// Failure is the body of a call without a result.
type Failure struct {
	Error   string  `json:"error"`
	Outcome Outcome `json:"outcome"`
	// Leader and LeaderHTTP are where to try again, if known.
	Leader     string `json:"leader,omitempty"`
	LeaderHTTP string `json:"leader_http,omitempty"`
}

// InterfaceAnswer is the body of /v1/canisters/NAME/interface.
type InterfaceAnswer struct {
	Candid string `json:"candid"`
}

// Answer is what a caller is told: its own result, and of which round.
type Answer struct {
	fsm.Result
	// Index is the log index of the round that answered, Time and Root its time and the state's root after it.
	Index uint64
	Time  int64
	Root  pagetrie.Hash
}

// TraceAnswer is the body of /v1/traces/ID. Missing are the members that will not log the message.
type TraceAnswer struct {
	ID      string   `json:"id"`
	Missing []string `json:"missing"`
}

// MaxAnswerBytes bounds an answer that one node or client takes from another: a reply in base64 and what is around it.
const MaxAnswerBytes = 160 << 20

// Limits that clients and servers share.
const (
	HeadTimeout = 10 * time.Second
	IdleTimeout = 2 * time.Minute
	MaxReadBody = 64 << 10
)
