package candidjson

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

// checkScalar returns an error if v is a JSON string, number or boolean that cannot have the type t. Package candid
// would refuse it too, but in its own terms, which a user who writes JSON does not know.
func checkScalar(v any, t *candid.Type) error {
	if t.Kind == candid.Reserved {
		return nil
	}

	switch v := v.(type) {
	case bool:
		if t.Kind != candid.Bool {
			return mismatch(strconv.FormatBool(v), t)
		}
	case string:
		if !takesString(t) {
			return mismatch("a string", t)
		}
	case json.Number:
		if t.Kind.IsInteger() {
			return checkInteger(v.String(), t)
		}
		isDuration := t.IsGoTime() && len(t.Fields) == 1
		if !isFloat(t) && !isDuration && t.Kind != candid.Text { // the writer decides for a text
			return mismatch("a number", t)
		}
	}
	return nil
}

// checkInteger returns an error unless the JSON number is a value of the integer type t.
func checkInteger(number string, t *candid.Type) (err error) {
	bits, name := t.Kind.Bits(), "uint"
	switch {
	case strings.ContainsAny(number, ".eE"):
		return mismatch(number, t)
	case bits == 0 || number == "-0":
		return nil
	case t.Kind.Signed():
		name = "int"
		_, err = strconv.ParseInt(number, 10, bits)
	default:
		_, err = strconv.ParseUint(number, 10, bits)
	}
	if err != nil {
		return fmt.Errorf("%s does not fit into %s%d", number, name, bits)
	}
	return nil
}

func takesString(t *candid.Type) bool {
	return t.Kind == candid.Text || t.Kind == candid.Principal || isBlob(t) || isTimestamp(t) || t.IsGoTime()
}

func isFloat(t *candid.Type) bool { return t.Kind == candid.Float32 || t.Kind == candid.Float64 }

// mismatch returns the error for a JSON value, described by got, that cannot have the type t.
func mismatch(got string, t *candid.Type) error {
	want := "null"
	switch {
	case isBlob(t):
		want = "a string in base64"
	case takesString(t):
		want = "a string"
	case t.Kind == candid.Bool:
		want = "true or false"
	case t.Kind.IsInteger():
		want = "an integer"
	case isFloat(t):
		want = "a number"
	case isTuple(t):
		want = fmt.Sprintf("an array of length %d", len(t.Fields))
	case t.Kind == candid.Record || isMap(t):
		want = "an object"
	case t.Kind == candid.Vec:
		want = "an array"
	case t.Kind == candid.Variant:
		want = "an object with one member"
	}
	return fmt.Errorf("want %s, got %s", want, got)
}
