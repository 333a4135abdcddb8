package gobuild

import (
	"encoding/json"
	"fmt"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
)

// A type that Candid lacks and encoding/json serves is a JSON value in the interface (see codec.JSONField). Only the
// smallest such part of a signature becomes one, so the rest keeps its structure for generators and its JSON for commands.

// typeClassifier decides how a message carries a Go type: as a Candid value, as a JSON value, or not at all.
type typeClassifier struct {
	*gosource.Code
	// oneofs has the cases of all protobuf oneofs that oneofCases has found in the state and in messages.
	oneofs []*types.Named
}

// carrier says which types a message can carry.
type carrier uint8

const (
	inCandid   carrier = iota // those of package codec's table
	asArgument                // also those that json.Unmarshal takes
	asResult                  // also those that json.Marshal takes
)

// obstacleOf returns why no message can call m, or "".
func (c *typeClassifier) obstacleOf(m method) string {
	if m.fn.Signature().TypeParams() != nil {
		return "it has type parameters"
	}

	// A getter that the user has not asked for is compared between twins, so it must have plain values. A raft.FSM
	// relies on indexes that only Raft keeps in order, and on its own snapshots: leaveOut refuses it.
	in, out := asArgument, asResult
	if m.isGuessed || appliesLog(m.fn) {
		in, out = inCandid, inCandid
	}
	if why := c.paramsObstacle(gotypes.Params(m.fn), in); why != "" || returnsAny(m.fn) && !appliesLog(m.fn) {
		return why
	}

	results, _ := gotypes.Results(m.fn)
	for _, t := range results {
		how := out
		if c.isHandle(t) {
			how = inCandid
		}
		if why := c.obstacle(t, how); why != "" {
			return why
		}
	}
	return ""
}

// isHandle reports whether a result is there for its methods, as a transaction or an io.Reader is. JSON would drop it.
func (c *typeClassifier) isHandle(t types.Type) bool {
	t = gotypes.WithoutPointer(t)
	if named, ok := t.(*types.Named); ok && types.IsInterface(t) {
		i := t.Underlying().(*types.Interface)
		return i.NumMethods() > 0 && (!c.Owns(named.Obj().Pkg()) || c.holdsOnlyHandles(i))
	}
	return isOpaque(t) && !gotypes.HasMarshaler(t) && gotypes.Unmarshaler(t) == nil
}

// holdsOnlyHandles reports whether some of the user's types implement i, and JSON has the data of none of them.
func (c *typeClassifier) holdsOnlyHandles(i *types.Interface) bool {
	implementers := c.Implementers(i)
	hasData := func(n *types.TypeName) bool { return !c.isHandle(n.Type()) && c.obstacle(n.Type(), asResult) == "" }
	return len(implementers) > 0 && !slices.ContainsFunc(implementers, hasData)
}

func (c *typeClassifier) paramsObstacle(params []*types.Var, how carrier) string {
	for _, v := range params {
		if why := c.obstacle(v.Type(), how); why != "" {
			return why
		}
	}
	return ""
}

// obstacle returns why a message cannot carry t, or "".
func (c *typeClassifier) obstacle(t types.Type, how carrier) string {
	return (&obstacleFinder{Code: c.Code, classifier: c, how: how}).find(t)
}

type obstacleFinder struct {
	*gosource.Code
	classifier *typeClassifier
	how        carrier
	seen       []types.Type
}

func (o *obstacleFinder) find(t types.Type) string {
	t = types.Unalias(t)
	hasHook := o.how == asArgument && gotypes.Unmarshaler(t) != nil || o.how == asResult && gotypes.HasMarshaler(t)
	if hasHook || isScalar(t) || slices.ContainsFunc(o.seen, func(u types.Type) bool { return types.Identical(t, u) }) {
		return ""
	}
	o.seen = append(o.seen, t)

	switch u := t.Underlying().(type) {
	case *types.Chan:
	case *types.Map:
		isTextKey := gotypes.Hook(u.Key(), "UnmarshalText") != nil || gotypes.Hook(u.Key(), "MarshalText") != nil
		if o.how != inCandid && !isTextKey && o.classifier.obstacle(u.Key(), inCandid) != "" {
			return o.cannotCarry(t, "")
		}
		return o.first(u.Key(), u.Elem())
	case interface{ Elem() types.Type }:
		return o.find(u.Elem())
	case *types.Struct:
		return o.inStruct(t, u)
	case *types.Interface:
		if cases := o.classifier.oneofCases(t); cases != nil {
			var wrappers []types.Type
			for _, wrapper := range cases {
				wrappers = append(wrappers, wrapper)
			}
			return o.first(wrappers...)
		}
		if o.how == asResult || o.how == asArgument && u.NumMethods() == 0 {
			return ""
		}
	}
	return o.cannotCarry(t, "")
}

func (o *obstacleFinder) first(list ...types.Type) string {
	for _, t := range list {
		if why := o.find(t); why != "" {
			return why
		}
	}
	return ""
}

func (o *obstacleFinder) inStruct(t types.Type, s *types.Struct) string {
	switch clash := clashingFields(s); {
	case gotypes.IsMessage(t) && hasOpaqueFields(s):
		return o.cannotCarry(t, ", which was generated with protobuf's opaque API")
	case clash != "" && o.how == inCandid:
		return o.cannotCarry(t, ", whose fields "+clash+" would get the same name")
	case !isOpaque(t) || o.how == asResult:
	case o.IsEditable(s.Field(0)):
		return o.cannotCarry(t, ", which has no exported field, and no method that converts it to JSON or text")
	default:
		return o.cannotCarry(t, "")
	}

	var fields []types.Type
	for _, f := range gotypes.SentFields(s) {
		// A struct such as a mutex has nothing to decode, and its zero value is ready for use.
		if o.how == inCandid || !isOpaque(f.Type()) {
			fields = append(fields, f.Type())
		}
	}
	return o.first(fields...)
}

func (o *obstacleFinder) cannotCarry(t types.Type, clause string) string {
	name := o.TypeName(t)
	if name == "any" || name == "interface{}" {
		name = "the type any"
	}
	return "a message cannot carry " + name + clause
}

// isScalar reports whether Candid has t as a number, a bool, a text or a time.
func isScalar(t types.Type) bool {
	basic, isBasic := t.Underlying().(*types.Basic)
	return isBasic && basicTypes[basic.Kind()] != "" || gotypes.IsText(t) && !gotypes.EmbedsText(t)
}

// isOpaque reports whether t is a struct that has all its data in unexported fields.
func isOpaque(t types.Type) bool {
	s, ok := t.Underlying().(*types.Struct)
	if !ok || gotypes.IsMessage(t) || len(gotypes.SentFields(s)) > 0 {
		return false
	}
	return slices.ContainsFunc(slices.Collect(s.Fields()), func(f *types.Var) bool {
		return !f.Exported() && (!f.Embedded() || !gotypes.IsStruct(f.Type()))
	})
}

// clashingFields names two fields that would have the same name in Candid, or returns "".
func clashingFields(s *types.Struct) string {
	names := map[uint32]string{}
	for _, f := range gotypes.SentFields(s) {
		id := candid.Hash(codec.SnakeCase(f.Name()))
		if other, taken := names[id]; taken {
			return other + " and " + f.Name()
		}
		names[id] = f.Name()
	}
	return ""
}

// isJSONValue reports whether t is a JSON value in the interface. That depends only on t, since the module has one
// codec for a type.
func (c *typeClassifier) isJSONValue(t types.Type) bool {
	// Only encoding/json knows whether null leaves a pointer nil.
	if pointer, ok := types.Unalias(t).(*types.Pointer); ok {
		return c.isJSONValue(pointer.Elem())
	}

	fields, isStruct := t.Underlying().(*types.Struct)
	switch {
	case c.obstacle(t, inCandid) == "":
		return false
	case types.IsInterface(t), isStruct && clashingFields(fields) != "":
		return true
	}
	return gotypes.Unmarshaler(t) != nil || gotypes.HasMarshaler(t)
}

// jsonValue returns the Candid type of a JSON value. Its text has examples, for generated calls.
func (d *describer) jsonValue(t types.Type) string {
	d.hasJSONValues = true
	text := d.define(t, func(t types.Type) string {
		shape := d.shapes.Shape(t)
		examples, _ := json.Marshal(d.shapes.Table.Examples(shape)) // strings always marshal
		return "text; //lockstep:examples " + string(examples)
	})
	return fmt.Sprintf("record { %q : %s }", codec.JSONField, text)
}
