package candidjson

import (
	"cmp"
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
)

// isTimestamp reports whether t has the fields of protobuf's Timestamp. Its Duration has the same.
func isTimestamp(t *candid.Type) bool {
	has := func(name string, kind candid.Kind) bool {
		return slices.ContainsFunc(t.Fields, func(f candid.Field) bool {
			return f.Name == name && f.Type.Resolved().Kind == kind
		})
	}
	return t.Kind == candid.Record && len(t.Fields) == 2 && has("seconds", candid.Int64) && has("nanos", candid.Int32)
}

// isMap reports whether t is a list of pairs whose keys can be the names in a JSON object.
func isMap(t *candid.Type) bool {
	if t.Kind != candid.Vec {
		return false
	}
	pair := t.Elem.Resolved()
	if !clientjson.IsTuple(pair) || len(pair.Fields) != 2 {
		return false
	}
	key := pair.Fields[0].Type.Resolved()
	return key.Kind == candid.Text || key.Kind.IsInteger() || clientjson.IsValue(key)
}

func byName(fields []candid.Field) []candid.Field {
	compare := func(a, b candid.Field) int { return cmp.Compare(a.Name, b.Name) }
	return slices.SortedStableFunc(slices.Values(fields), compare)
}
