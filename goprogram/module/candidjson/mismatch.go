package candidjson

import (
	"fmt"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
)

func takesString(t *candid.Type) bool {
	return t.Kind == candid.Text || t.Kind == candid.Principal || clientjson.IsBlob(t) || isTimestamp(t) || t.IsGoTime()
}

func isFloat(t *candid.Type) bool { return t.Kind == candid.Float32 || t.Kind == candid.Float64 }

// mismatch returns the error for a JSON value, described by got, that cannot have the type t. Package candid
// would refuse it too, but in its own terms, which a user who writes JSON does not know.
func mismatch(got string, t *candid.Type) error {
	want := "null"
	switch {
	case clientjson.IsBlob(t):
		want = "a string in base64"
	case takesString(t):
		want = "a string"
	case t.Kind == candid.Bool:
		want = "true or false"
	case t.Kind.IsInteger():
		want = "an integer"
	case isFloat(t):
		want = "a number"
	case clientjson.IsTuple(t):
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
