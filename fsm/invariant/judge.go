package invariant

import (
	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/internal/text/frozen"
)

// Verdict is the meaning of one answer to a property query.
type Verdict uint8

const (
	// Unknown means that the query produced no answer: it was not run, or the fuel ran out.
	Unknown Verdict = iota
	// Holds means that the query replied true.
	Holds
	// Fails means that the query replied anything else, trapped, rejected or returned without a reply.
	Fails
)

func (v Verdict) String() string { return [...]string{"unknown", "holds", "fails"}[v] }

// False is the reason that Judge returns for a plain false.
const False = "is false"

// Judge returns the verdict on the outcome of a property query. Unless the property holds, reason continues a sentence
// that begins with the property's name: "is false", "trapped: …". It may contain the canister's text, unescaped.
//
// True is Candid's (true) or the single byte 1; false is (false) or the single byte 0.
func Judge(o *canister.Outcome) (v Verdict, reason string) {
	switch o.Status {
	case canister.Replied:
		return judgeReply(o.Reply)
	case canister.Trapped:
		return Fails, "trapped: " + o.Text
	case canister.Rejected:
		return Fails, "failed: " + o.Text
	case canister.NoReply:
		return Fails, "returned without a reply"
	case canister.OutOfFuel:
		return Unknown, "ran out of fuel"
	}
	return Unknown, "was not run: " + o.Text
}

// shownBytes is how many bytes of a reply that is neither true nor false Judge quotes in its reason.
const shownBytes = 32

func judgeReply(reply []byte) (Verdict, string) {
	value, ok := decodeBool(reply)
	switch {
	case !ok && len(reply) > shownBytes:
		return Fails, frozen.Sprintf("replied %q… (%d bytes), %s", reply[:shownBytes], len(reply), wantBool)
	case !ok:
		return Fails, frozen.Sprintf("replied %q, %s", reply, wantBool)
	case !value:
		return Fails, False
	}
	return Holds, ""
}

const wantBool = "which is neither a Candid bool nor the byte 1 or 0"

func decodeBool(reply []byte) (value, ok bool) {
	switch string(reply) { // the usual encodings, without allocating
	case "DIDL\x00\x01\x7e\x01", "\x01":
		return true, true
	case "DIDL\x00\x01\x7e\x00", "\x00":
		return false, true
	}
	args, err := candid.Args(reply)
	if err != nil || len(args) != 1 {
		return false, false
	}
	value, err = args[0].Bool()
	return value, err == nil
}
