package callresult

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

// Class is what a result says about the success of its call.
type Class uint8

const (
	// Failed means that the method has trapped, run out of fuel or rejected the call, or did not get it.
	Failed Class = iota
	// ErrorReply means that the method has replied with an error. It is as certain a failure as Failed.
	ErrorReply
	// Pending means that the method has run, and waits for other canisters.
	Pending
	// Succeeded means that the method has returned without an error. Its reply may still mean a refusal, such as false.
	Succeeded
)

// Of classifies a result. status is the name of its fsm.Status. A reply is an error if its first value is a Candid
// variant with an error case, as which a Go method's error is sent too.
//
// The reply may be cut after the variant's case. parts are its candid.Parts, or nil if the caller does not have them.
func Of(status string, reply []byte, parts []candid.Part) Class {
	switch {
	case status == "pending":
		return Pending
	case status != "replied" && status != "no-reply":
		return Failed
	case isError(reply, parts):
		return ErrorReply
	}
	return Succeeded
}

var errorCases = []uint32{candid.Hash("Err"), candid.Hash("err"), candid.Hash("Error"), candid.Hash("error")}

// IsErrorCase reports whether the case of a variant with the given ID stands for an error.
func IsErrorCase(id uint32) bool { return slices.Contains(errorCases, id) }

// prefixBytes bounds the part of a long reply that is decoded, unless its type table is longer.
const prefixBytes = 4096

func isError(reply []byte, parts []candid.Part) bool {
	if !bytes.HasPrefix(reply, []byte("DIDL")) {
		return false
	}

	// Parts returns the values up to its error, and only the beginning of the first one is needed.
	if len(parts) == 0 {
		parts, _ = candid.Parts(nil, reply[:min(len(reply), prefixBytes)])
	}
	if len(parts) == 0 && len(reply) > prefixBytes {
		parts, _ = candid.Parts(nil, reply)
	}
	if len(parts) == 0 || parts[0].Type.Kind != candid.Variant {
		return false
	}

	cases := parts[0].Type.Fields
	i, n := binary.Uvarint(reply[parts[0].Start:])
	return n > 0 && i < uint64(len(cases)) && IsErrorCase(cases[i].ID)
}
