package dryrun

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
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

// conversion makes trees fit a type.
type conversion struct {
	integer integerFunc
	// otherNames has the names under which a tree may have a field, if a tag renames that.
	otherNames map[string][]string
}

// renamesOf returns conversion.otherNames for the types of a version, and for those of the one that it replaces.
func renamesOf(next *program.Program) (formerNames, currentNames map[string][]string) {
	formerNames, currentNames = map[string][]string{}, map[string][]string{}
	for _, r := range metadata.ParseRenames(next.Sections[metadata.DeclarationsSection]) {
		former, current := codec.SnakeCase(r.Former), codec.SnakeCase(r.Current)
		formerNames[current] = append(formerNames[current], former)
		currentNames[former] = append(currentNames[former], current)
	}
	return formerNames, currentNames
}

// conform is like conversion.conform within one version.
func conform(v any, t *candid.Type, integer integerFunc) any {
	return conversion{integer: integer}.conform(v, t)
}

// conform returns a copy of v without the fields that t lacks, and with its integers replaced. A part that does not
// fit t stays as it is.
func (c conversion) conform(v any, t *candid.Type) any {
	switch t = t.Resolved(); {
	case v == nil || clientjson.IsValue(t):
		return v
	case t.Kind == candid.Opt:
		return c.conform(v, t.Elem)
	case t.Kind.IsInteger():
		return c.integer(v, t)
	}

	switch v := v.(type) {
	case []any:
		return c.conformList(v, t)
	case record:
		return c.conformObject(v, t)
	case map[string]any:
		return c.conformObject(v, t)
	}
	return v
}

func (c conversion) conformList(list []any, t *candid.Type) []any {
	out := make([]any, len(list))
	for i, item := range list {
		switch {
		case t.Kind == candid.Vec:
			out[i] = c.conform(item, t.Elem)
		case i < len(t.Fields):
			out[i] = c.conform(item, t.Fields[i].Type)
		default:
			out[i] = item
		}
	}
	return out
}

func (c conversion) conformObject(object map[string]any, t *candid.Type) any {
	if t.Kind == candid.Record || t.Kind == candid.Variant {
		out := record{}
		for _, f := range t.Fields {
			if member, has := c.member(object, t, f.String()); has {
				out[f.String()] = c.conform(member, f.Type)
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
		if name, isNamed := c.conform(json.Number(key), pair[0].Type).(constant); isNamed {
			key = string(name)
		}
		out[key] = c.conform(elem, pair[1].Type)
	}
	return out
}

// member returns the member of an object for a field of t.
func (c conversion) member(object map[string]any, t *candid.Type, name string) (member any, has bool) {
	member, has = object[name]
	for _, other := range c.otherNames[name] {
		isTaken := slices.ContainsFunc(t.Fields, func(f candid.Field) bool { return f.Name == other })
		if !has && !isTaken {
			member, has = object[other]
		}
	}
	return member, has
}
