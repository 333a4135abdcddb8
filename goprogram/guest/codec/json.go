package codec

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"math"
	"slices"
	"strconv"
	"strings"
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

// SentinelsSuffix ends the argument of a call in JSON that wants JSONReply.Sentinels. It is white space too, so the
// module of an earlier release ignores it. The names must be asked for, since the replicas of those releases cannot
// parse a reply with them.
const SentinelsSuffix = "\r\t\r "

// WantsSentinels reports whether arg is that of a call in JSON with SentinelsSuffix.
func WantsSentinels(arg []byte) bool {
	return IsJSON(arg) && bytes.HasSuffix(arg, []byte(SentinelsSuffix))
}

// exactSuffix marks the call of a generated client. A module of 0.11.0 converts values exactly only for such a call. A
// space for each result that the caller expects comes before it, and only SentinelsSuffix may follow. The modules of
// earlier releases ignore all that.
const exactSuffix = "\r\r\t\t"

// ExactSuffix returns the end of the argument of such a call. With 0 results, the caller accepts any number.
func ExactSuffix(results int) string { return strings.Repeat(" ", results) + exactSuffix }

// WantsExact reports whether arg is that of a call in JSON with an ExactSuffix, and returns its number of results.
func WantsExact(arg []byte) (results int, ok bool) {
	_, results, ok = cutExact(arg)
	return results, ok
}

// cutExact returns arg without SentinelsSuffix and its ExactSuffix, and the results of WantsExact.
func cutExact(arg []byte) (rest []byte, results int, ok bool) {
	rest, ok = bytes.CutSuffix(bytes.TrimSuffix(arg, []byte(SentinelsSuffix)), []byte(exactSuffix))
	if !ok || !IsJSON(arg) {
		return rest, 0, false
	}
	for rest[len(rest)-1-results] == ' ' {
		results++
	}
	return rest[:len(rest)-results], results, true
}

// These write the limit in an ErrorValuesSuffix: a carriage return, its digits in base 3, and valuesEnd.
const valuesDigits, valuesEnd = " \t\n", "\r\n\r"

// ErrorValuesSuffix returns the suffix of a call that wants JSONReply.Values, as far as the reply stays within limit
// bytes. It comes before an ExactSuffix. The limit is that of a session, which the module cannot learn in another way.
func ErrorValuesSuffix(limit uint64) string {
	digit := func(r rune) rune { return rune(valuesDigits[r-'0']) }
	return "\r" + strings.Map(digit, strconv.FormatUint(min(limit, math.MaxInt32), 3)) + valuesEnd
}

// WantsErrorValues returns the limit in the ErrorValuesSuffix of a call in JSON, or 0 if it has none.
func WantsErrorValues(arg []byte) (limit int) {
	rest, _, _ := cutExact(arg)
	rest, ok := bytes.CutSuffix(rest, []byte(valuesEnd))
	if !ok {
		return 0
	}
	for _, digit := range rest[len(bytes.TrimRight(rest, valuesDigits)):] {
		limit = min(3*limit+strings.IndexByte(valuesDigits, digit), math.MaxInt32)
	}
	return limit
}

// StoredSuffix ends an argument of New in JSON that a module has kept for its next version. Only such an argument may
// have members that no field takes.
const StoredSuffix = "\t\t\r\n"

// IsStored reports whether arg is in JSON, and has StoredSuffix.
func IsStored(arg []byte) bool { return IsJSON(arg) && bytes.HasSuffix(arg, []byte(StoredSuffix)) }

// IsDecoderError reports whether the rejection of an argument has an error of encoding/json. An unmarshaler may have
// returned it.
func IsDecoderError(rejection string) bool { return strings.Contains(rejection, ": json: ") }

// MarshalTrap begins the text of the trap for a result that json.Marshal refuses.
const MarshalTrap = "the result cannot be written as JSON, so the method's changes are undone: "

// UnsendableTrap begins the text of the trap for a result that a reply in Candid cannot carry.
const UnsendableTrap = "the result cannot be sent: "

const (
	// jsonTypes defines the type variant { Err : text; JSON : blob }.
	jsonTypes = "DIDL\x02\x6b\x02\xc5\xfe\xd2\x01\x71\xa8\x94\xa4\x89\x03\x01\x6d\x7b"
	// jsonHeader declares one value of that type.
	jsonHeader = jsonTypes + "\x01\x00"
	// sentinelsHeader declares a text after it, which has names with spaces between them.
	sentinelsHeader = jsonTypes + "\x02\x00\x71"
)

// JSONReply is the reply to a call in JSON.
type JSONReply struct {
	// Text is the result in JSON or, if Failed is set, the method's error in UTF-8.
	Text   []byte
	Failed bool
	// Sentinels names the program's exported errors that match the method's error, each as PACKAGE.NAME. A call
	// with an ExactSuffix gets IMPORTPATH#NAME, and PACKAGE.NAME too if no other error has that name.
	Sentinels []string
	// Values is a JSON object with the values that errors.As finds in the method's error. A member's name is
	// IMPORTPATH#NAME, after a star for a pointer. It travels as a last name, valuesMark and then base64, which the
	// replicas of 0.11.0 can parse.
	Values []byte
}

const valuesMark = "="

// Append appends the reply's message to b.
func (r JSONReply) Append(b []byte) []byte {
	header, index := jsonHeader, byte(1)
	if r.Failed {
		index = 0
	}
	names := r.Sentinels
	if r.Values != nil {
		names = append(slices.Clip(names), valuesMark+base64.RawStdEncoding.EncodeToString(r.Values))
	}
	if len(names) > 0 {
		header = sentinelsHeader
	}

	b = append(append(b, header...), index)
	b = append(binary.AppendUvarint(b, uint64(len(r.Text))), r.Text...)
	if len(names) > 0 {
		b = AppendText(b, strings.Join(names, " "))
	}
	return b
}

// ParseJSONReply is the inverse of Append. ok is false for any other message. The text aliases the message.
func ParseJSONReply(message []byte) (r JSONReply, ok bool) {
	rest, hasSentinels := bytes.CutPrefix(message, []byte(sentinelsHeader))
	if !hasSentinels {
		rest, ok = bytes.CutPrefix(message, []byte(jsonHeader))
	}
	if !ok && !hasSentinels || len(rest) == 0 || rest[0] > 1 {
		return JSONReply{}, false
	}

	r.Failed = rest[0] == 0
	r.Text, rest, ok = cutBlob(rest[1:])
	if ok && hasSentinels {
		var names []byte
		names, rest, ok = cutBlob(rest)
		sentinels, values, hasValues := bytes.Cut(names, []byte(valuesMark))
		r.Sentinels = strings.Fields(string(sentinels))
		if hasValues {
			r.Values, _ = base64.RawStdEncoding.AppendDecode(nil, values) // its readers find a cut text invalid
		}
	}
	if !ok || len(rest) > 0 {
		return JSONReply{}, false
	}
	return r, true
}

// cutBlob splits b after its first value, which is a text or a blob.
func cutBlob(b []byte) (blob, rest []byte, ok bool) {
	size, n := binary.Uvarint(b)
	if n <= 0 || size > uint64(len(b)-n) {
		return nil, nil, false
	}
	return b[n:][:size], b[n:][size:], true
}
