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

// Candid cannot describe every Go type. A type that Candid lacks, but that encoding/json can convert, is sent as a
// "JSON value": a record with the JSON as its text (see codec.JSONField). Only the smallest such part of a signature
// becomes a JSON value. The rest keeps its structure for the generators of arguments, and its JSON for commands.

// typeClassifier decides how a message carries a Go type: as a Candid value, as a JSON value, or not at all.
type typeClassifier struct {
	*gosource.Code
	// oneofs has the cases of all protobuf oneofs that oneofCases has found in the state and in messages.
	oneofs []*types.Named
}

// encodingMode says which encodings a message may use for a type.
type encodingMode uint8

const (
	// candidOnly allows only the types that package codec encodes in Candid.
	candidOnly encodingMode = iota
	// argumentJSON also allows the types that json.Unmarshal can decode.
	argumentJSON
	// resultJSON also allows the types that json.Marshal can encode.
	resultJSON
)

// whyUncallable returns why no message can call m, or "".
func (c *typeClassifier) whyUncallable(m method) string {
	if m.fn.Signature().TypeParams() != nil {
		return "it has type parameters"
	}

	// Two kinds of method may not fall back on JSON. The replies of an inferred getter are compared between twins, so
	// they must be plain values. And an Apply(*raft.Log) must not become an ordinary update: it relies on indexes that
	// only Raft keeps in order, and on its own snapshots. describer.leaveOut refuses it.
	in, out := argumentJSON, resultJSON
	if m.isInferredGetter || appliesLog(m.fn) {
		in, out = candidOnly, candidOnly
	}

	// A result of type any is sent as JSON, and so needs no check.
	why := c.whyParamsUnsupported(gotypes.Params(m.fn), in)
	if why != "" || (returnsAny(m.fn) && !appliesLog(m.fn)) {
		return why
	}

	results, _ := gotypes.Results(m.fn)
	for _, t := range results {
		mode := out
		if c.isHandle(t) {
			mode = candidOnly
		}
		if why := c.whyUnsupported(t, mode); why != "" {
			return why
		}
	}
	return ""
}

// isHandle reports whether a result of type t is useful only for its methods, as a transaction or an io.Reader is. Its
// JSON would have none of its data.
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
	hasData := func(n *types.TypeName) bool {
		return !c.isHandle(n.Type()) && c.whyUnsupported(n.Type(), resultJSON) == ""
	}
	return len(implementers) > 0 && !slices.ContainsFunc(implementers, hasData)
}

// whyParamsUnsupported returns why a message cannot carry one of params, or "".
func (c *typeClassifier) whyParamsUnsupported(params []*types.Var, mode encodingMode) string {
	for _, v := range params {
		if why := c.whyUnsupported(v.Type(), mode); why != "" {
			return why
		}
	}
	return ""
}

// whyUnsupported returns why a message cannot carry t, or "".
func (c *typeClassifier) whyUnsupported(t types.Type, mode encodingMode) string {
	return (&supportChecker{Code: c.Code, classifier: c, mode: mode}).check(t)
}

// supportChecker walks a type for whyUnsupported. Its methods return why a message cannot carry a type, or "".
type supportChecker struct {
	*gosource.Code
	classifier *typeClassifier
	mode       encodingMode
	// seen has the types that have been entered. They count as supported, so that a recursive type ends the walk.
	seen []types.Type
}

func (c *supportChecker) check(t types.Type) string {
	t = types.Unalias(t)
	hasHook := (c.mode == argumentJSON && gotypes.Unmarshaler(t) != nil) ||
		(c.mode == resultJSON && gotypes.HasMarshaler(t))
	if hasHook || isScalar(t) || slices.ContainsFunc(c.seen, func(u types.Type) bool { return types.Identical(t, u) }) {
		return ""
	}
	c.seen = append(c.seen, t)

	switch u := t.Underlying().(type) {
	case *types.Chan: // it has a method Elem too, but is never supported
	case *types.Map:
		// The keys of a JSON object are texts, so a key cannot be a JSON value itself.
		isTextKey := gotypes.Hook(u.Key(), "UnmarshalText") != nil || gotypes.Hook(u.Key(), "MarshalText") != nil
		if c.mode != candidOnly && !isTextKey && c.classifier.whyUnsupported(u.Key(), candidOnly) != "" {
			return c.cannotCarry(t, "")
		}
		return c.checkAll(u.Key(), u.Elem())
	case interface{ Elem() types.Type }:
		return c.check(u.Elem())
	case *types.Struct:
		return c.checkStruct(t, u)
	case *types.Interface:
		if cases := c.classifier.oneofCases(t); cases != nil {
			var wrappers []types.Type
			for _, wrapper := range cases {
				wrappers = append(wrappers, wrapper)
			}
			return c.checkAll(wrappers...)
		}

		// json.Marshal encodes the value in any interface, but json.Unmarshal can fill only an empty interface.
		if c.mode == resultJSON || (c.mode == argumentJSON && u.NumMethods() == 0) {
			return ""
		}
	}
	return c.cannotCarry(t, "")
}

func (c *supportChecker) checkAll(list ...types.Type) string {
	for _, t := range list {
		if why := c.check(t); why != "" {
			return why
		}
	}
	return ""
}

func (c *supportChecker) checkStruct(t types.Type, s *types.Struct) string {
	switch clash := clashingFields(s); {
	case gotypes.IsMessage(t) && hasOpaqueFields(s):
		return c.cannotCarry(t, ", which was generated with protobuf's opaque API")
	case clash != "" && c.mode == candidOnly:
		return c.cannotCarry(t, ", whose fields "+clash+" would get the same name")
	case !isOpaque(t) || c.mode == resultJSON:
	case c.IsEditable(s.Field(0)):
		return c.cannotCarry(t, ", which has no exported field, and no method that converts it to JSON or text")
	default:
		return c.cannotCarry(t, "")
	}

	var fields []types.Type
	for _, f := range gotypes.SentFields(s) {
		// A struct such as a mutex has nothing to decode, and its zero value is ready for use.
		if c.mode == candidOnly || !isOpaque(f.Type()) {
			fields = append(fields, f.Type())
		}
	}
	return c.checkAll(fields...)
}

func (c *supportChecker) cannotCarry(t types.Type, clause string) string {
	name := c.TypeName(t)
	if name == "any" || name == "interface{}" {
		name = "the type any"
	}
	return "a message cannot carry " + name + clause
}

// isScalar reports whether Candid has t as a number, a bool, a text or a time.
func isScalar(t types.Type) bool {
	basic, isBasic := t.Underlying().(*types.Basic)
	return (isBasic && basicTypes[basic.Kind()] != "") || (gotypes.IsText(t) && !gotypes.EmbedsText(t))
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
	case c.whyUnsupported(t, candidOnly) == "":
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
