package codec

import (
	"bytes"
	"encoding/binary"
)

// A call in JSON is an ordinary message to the method's export. Its argument is the JSON array of the arguments, which
// a module of an earlier release rejects as not Candid. Its reply is Candid, so that every reader of results recognizes
// an error, and has the same type for all methods, so that a stored reply needs no interface.

// IsJSON reports whether arg is that of a call in JSON.
func IsJSON(arg []byte) bool { return len(arg) > 0 && arg[0] == '[' }

// TypedReplySuffix ends the argument of a call in JSON that wants the reply of a call in Candid. A search sends it, since
// it follows IDs by their types. The results still pass through json.Marshal. The suffix is white space, so readers of
// JSON ignore it, and /v2/json removes it from a body.
const TypedReplySuffix = "\t\r \t"

// WantsTypedReply reports whether arg is that of a call in JSON with TypedReplySuffix.
func WantsTypedReply(arg []byte) bool {
	return IsJSON(arg) && bytes.HasSuffix(arg, []byte(TypedReplySuffix))
}

// MarshalTrap begins the text of the trap for a result that json.Marshal refuses.
const MarshalTrap = "the result cannot be written as JSON, so the method's changes are undone: "

// jsonHeader declares one value of the type variant { Err : text; JSON : blob }.
const jsonHeader = "DIDL\x02\x6b\x02\xc5\xfe\xd2\x01\x71\xa8\x94\xa4\x89\x03\x01\x6d\x7b\x01\x00"

// JSONReply is the reply to a call in JSON.
type JSONReply struct {
	// Text is the result in JSON or, if Failed is set, the method's error in UTF-8.
	Text   []byte
	Failed bool
}

// Append appends the reply's message to b.
func (r JSONReply) Append(b []byte) []byte {
	index := byte(1)
	if r.Failed {
		index = 0
	}
	b = append(append(b, jsonHeader...), index)
	return append(binary.AppendUvarint(b, uint64(len(r.Text))), r.Text...)
}

// ParseJSONReply is the inverse of Append. ok is false for any other message. The text aliases the message.
func ParseJSONReply(message []byte) (r JSONReply, ok bool) {
	const at = len(jsonHeader)
	if len(message) <= at || string(message[:at]) != jsonHeader || message[at] > 1 {
		return r, false
	}

	size, n := binary.Uvarint(message[at+1:])
	if n <= 0 || size != uint64(len(message)-at-1-n) {
		return r, false
	}
	return JSONReply{Text: message[at+1+n:], Failed: message[at] == 0}, true
}
