package wire

import (
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// Headers and parameter values of the HTTP API.
const (
	HeaderSession   = "Lockstep-Session"
	HeaderSequence  = "Lockstep-Sequence"
	HeaderCaller    = "Lockstep-Caller"
	HeaderArg       = "Lockstep-Arg"
	HeaderForwarded = "Lockstep-Forwarded"
	// HeaderTimeout is how long the sender waits for the outcome: a time such as 90s.
	HeaderTimeout = "Lockstep-Timeout"
	// HeaderCalled is a response header that holds a CallMark.
	HeaderCalled = "Lockstep-Called"
	// HeaderIdentity is the cluster identity. A new session's response has it, and a request may demand it.
	HeaderIdentity = "Lockstep-Identity"
	// HeaderNode is a response header with the ID of the node that the client has reached. HeaderLeader has the ID of
	// its leader, if it knows one.
	HeaderNode   = "Lockstep-Node"
	HeaderLeader = "Lockstep-Leader"

	ConsistencyStale        = "stale"
	ConsistencyLinearizable = "linearizable"
)

// CallMark says whether a message ran canister code: not at all, for this request, or for an earlier copy of it. It is
// sent in the response header HeaderCalled.
type CallMark string

const (
	// NotCalled means that no canister's method ran, for example because the request was for the management canister,
	// or its canister or method does not exist, or the canister is stopped.
	NotCalled CallMark = ""
	// CalledNow means that a canister's method ran for the request. It may have rejected or trapped.
	CalledNow CallMark = "true"
	// CalledEarlier means that the request is a duplicate, and got the stored result of a method.
	CalledEarlier CallMark = "earlier"
)

// Mark returns the answer's CallMark. The argument is the name of the canister that the message was sent to.
func (a *Answer) Mark(canister string) CallMark {
	ran := a.Status != fsm.StatusRefused && (a.Fuel > 0 || a.Status == fsm.StatusPending)
	switch {
	case !ran || canister == fsm.ManagementCanister:
		return NotCalled
	case a.Duplicate:
		return CalledEarlier
	}
	return CalledNow
}

// ModeGuardedUpgrade is the value of ?mode= for an upgrade with an fsm.Guard. It is no parameter of its own, since the
// replicas of earlier releases ignore an unknown parameter, but refuse an unknown mode.
const ModeGuardedUpgrade = "guarded-upgrade"

// ParameterAccept names a preflight.Risk that an upgrade may run. It can be repeated.
const ParameterAccept = "accept"

// Response is the result of a call that reached the state machine, including rejects and traps.
type Response struct {
	Status fsm.Status `json:"status"`
	// Reply is the canister's answer; ReplyText the same where it is printable text.
	Reply      []byte `json:"reply"`
	ReplyText  string `json:"reply_text"`
	RejectCode uint32 `json:"reject_code"`
	// Text is the message of a reject or a trap, the reason of a refusal by the state machine, or the findings of a
	// guarded upgrade.
	Text string `json:"text"`
	Fuel uint64 `json:"fuel"`
	// Round is the round that first answered the message, or whose state the query read.
	Round uint64 `json:"round"`
	// Index is the log index of the round that answered, Root the state root after it and Time its time in
	// nanoseconds since 1970.
	Index uint64 `json:"index"`
	Root  string `json:"root"`
	Time  int64  `json:"time"`
	// Node is the node that answered.
	Node string `json:"node"`
	// Session is the number of a new session; 0 otherwise.
	Session uint64 `json:"session,omitempty"`
	// Warning describes a likely mistake in an installed module, or is empty.
	Warning string `json:"warning,omitempty"`
	// Warnings has the changes of an upgrade that make clients' calls fail, and the losses that were accepted.
	Warnings []string `json:"warnings,omitempty"`
	// IsRandom reports that a query has used random numbers, so that its answer need not repeat.
	IsRandom bool `json:"random,omitempty"`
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

// Answer is a message's result, with the round that produced it.
type Answer struct {
	fsm.Result
	// Index is the log index of the round that answered, Time and Root its time and the state's root after it.
	Index uint64
	Time  int64
	Root  pagetrie.Hash
	// Duplicate reports that the message had run in an earlier round, and Result is the stored result.
	Duplicate bool
	// IsRandom is that of fsm.QueryResult.
	IsRandom bool
}

// TraceAnswer is the body of /v1/traces/ID. Missing lists the members that will not trace the message.
type TraceAnswer struct {
	ID      string   `json:"id"`
	Missing []string `json:"missing"`
}

// MaxAnswerBytes bounds a response body: a reply in base64, plus the other fields.
const MaxAnswerBytes = 160 << 20

// Limits that clients and servers share.
const (
	HeadTimeout = 10 * time.Second // to read the header of a request or of a stream response
	IdleTimeout = 2 * time.Minute  // of an unused connection
	MaxReadBody = 64 << 10         // size limit for a ReadRequest, and for the error response to a backup request
)
