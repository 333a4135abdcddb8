package dryrun

import (
	"encoding/json"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/internal/goprogram/clientjson"
)

// Arguments and answers are trees as encoding/json decodes them, with json.Number, in the form of package candidjson.
// Unlike Candid messages, they can pass between versions whose types differ.

// record is a struct, as opposed to a map.
type record map[string]any

func parseJSON(text string) (v any, err error) {
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	err = d.Decode(&v)
	return v, err
}

// tupleOf returns the type of a list of arguments or results.
func tupleOf(types []*candid.Type) *candid.Type {
	t := &candid.Type{Kind: candid.Record}
	for i, elem := range types {
		t.Fields = append(t.Fields, candid.Field{ID: uint32(i), Type: elem})
	}
	return t
}

// integerFunc returns the replacement for a value of an integer type.
type integerFunc func(v any, t *candid.Type) any

func keepInteger(v any, _ *candid.Type) any { return v }

// conform returns a copy of v without the fields that t lacks, and with its integers replaced. A part that does not
// fit t stays as it is.
func conform(v any, t *candid.Type, integer integerFunc) any {
	switch t = t.Resolved(); {
	case v == nil || clientjson.IsValue(t):
		return v
	case t.Kind == candid.Opt:
		return conform(v, t.Elem, integer)
	case t.Kind.IsInteger():
		return integer(v, t)
	}

	switch v := v.(type) {
	case []any:
		return conformList(v, t, integer)
	case record:
		return conformObject(v, t, integer)
	case map[string]any:
		return conformObject(v, t, integer)
	}
	return v
}

func conformList(list []any, t *candid.Type, integer integerFunc) []any {
	out := make([]any, len(list))
	for i, item := range list {
		switch {
		case t.Kind == candid.Vec:
			out[i] = conform(item, t.Elem, integer)
		case i < len(t.Fields):
			out[i] = conform(item, t.Fields[i].Type, integer)
		default:
			out[i] = item
		}
	}
	return out
}

func conformObject(object map[string]any, t *candid.Type, integer integerFunc) any {
	if t.Kind == candid.Record || t.Kind == candid.Variant {
		out := record{}
		for _, f := range t.Fields {
			if member, has := object[f.String()]; has {
				out[f.String()] = conform(member, f.Type, integer)
			}
		}
		return out
	}
	if t.Kind != candid.Vec || len(t.Elem.Resolved().Fields) != 2 {
		return object
	}

	pair := t.Elem.Resolved().Fields
	out := map[string]any{}
	for key, elem := range object {
		if name, isNamed := conform(json.Number(key), pair[0].Type, integer).(constant); isNamed {
			key = string(name)
		}
		out[key] = conform(elem, pair[1].Type, integer)
	}
	return out
}
