package derive

import (
	"go/constant"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
)

// Source is what the build knows about the user's packages.
type Source struct {
	*gosource.Code
	// Texts returns the texts that a parser's source suggests, and some guesses if those are few.
	Texts func(parser types.Object) (suggested, guesses []string)
}

// Deriver derives the shapes of Go types, and collects them in a table.
type Deriver struct {
	Source
	// Table has the shapes so far. A clientjson.Ref is an index into its Shapes.
	Table clientjson.Table
	// ForMarshal selects the JSON that json.Marshal writes. Otherwise the shapes describe the JSON that json.Unmarshal
	// accepts.
	ForMarshal bool
	// shapeTypes has the Go type of each shape in Table, or nil for a shape that stands for no type.
	shapeTypes []types.Type
}

// maxConstants limits the number of declared constants in one shape.
const maxConstants = 64

// Shape returns the reference to the shape of t, which it adds to the table at the first call.
func (d *Deriver) Shape(t types.Type) clientjson.Ref {
	t = types.Unalias(t)
	i := slices.IndexFunc(d.shapeTypes, func(u types.Type) bool { return u != nil && types.Identical(t, u) })
	if i >= 0 {
		return clientjson.Ref(i)
	}

	// The entry is reserved before the shape is derived, since t may contain itself.
	r := d.add(t, clientjson.Shape{})
	s := d.newShape(t)
	d.Table.Shapes[r] = s
	return r
}

func (d *Deriver) add(t types.Type, s clientjson.Shape) clientjson.Ref {
	d.shapeTypes = append(d.shapeTypes, t)
	d.Table.Shapes = append(d.Table.Shapes, s)
	return clientjson.Ref(len(d.shapeTypes) - 1)
}

// newShape derives the shape of t. A type that encoding/json cannot convert gets the kind Null.
func (d *Deriver) newShape(t types.Type) clientjson.Shape {
	// Well-known types, and methods that convert a value, take precedence over the structure of t.
	switch {
	case gotypes.IsNamed(t, "time", "Time"):
		return clientjson.Shape{Kind: clientjson.Time}
	case gotypes.IsRawJSON(t):
		return clientjson.Shape{Kind: clientjson.Raw, Name: "json.RawMessage"}
	case gotypes.IsNamed(t, "encoding/json", "Number"):
		return clientjson.Shape{Kind: clientjson.Number, Name: "json.Number"}
	case d.ForMarshal && gotypes.HasMarshaler(t):
		return d.marshalerShape(t)
	case d.ForMarshal && gotypes.Hook(t, "AppendText") != nil:
		return clientjson.Shape{Kind: clientjson.Text, Name: d.TypeName(t)}
	case !d.ForMarshal && gotypes.Unmarshaler(t) != nil:
		return d.unmarshalerShape(t)
	}

	switch u := t.Underlying().(type) {
	case *types.Basic:
		return d.basicShape(t, u)
	case *types.Pointer:
		return clientjson.Shape{Kind: clientjson.Pointer, Elem: d.Shape(u.Elem())}
	case *types.Slice:
		if types.Identical(u.Elem().Underlying(), types.Typ[types.Byte]) && !d.hasOwnJSON(u.Elem()) {
			return clientjson.Shape{Kind: clientjson.Bytes}
		}
		return clientjson.Shape{Kind: clientjson.Slice, Elem: d.Shape(u.Elem())}
	case *types.Array:
		return clientjson.Shape{Kind: clientjson.Array, Elem: d.Shape(u.Elem()), Len: int(u.Len())}
	case *types.Map:
		if (d.ForMarshal && gotypes.HasMarshaler(u.Key())) || gotypes.Hook(u.Key(), "UnmarshalText") != nil {
			return clientjson.Shape{Kind: clientjson.Map, Key: d.Shape(u.Key()), Elem: d.Shape(u.Elem())}
		}
		if gotypes.IsBasicWith(u.Key(), types.IsString|types.IsInteger) { // UnmarshalJSON alone has no effect on a key
			return clientjson.Shape{Kind: clientjson.Map, Key: d.Shape(u.Key().Underlying()), Elem: d.Shape(u.Elem())}
		}
	case *types.Struct:
		return d.structShape(t)
	case *types.Interface:
		if u.NumMethods() == 0 || d.ForMarshal {
			return clientjson.Shape{Kind: clientjson.Any}
		}
	}
	return clientjson.Shape{Kind: clientjson.Null, Name: d.TypeName(t)}
}

// hasOwnJSON reports whether t has a marshaler if d.ForMarshal is set, and otherwise whether it has an unmarshaler.
func (d *Deriver) hasOwnJSON(t types.Type) bool {
	if d.ForMarshal {
		return gotypes.HasMarshaler(t)
	}
	return gotypes.Unmarshaler(t) != nil
}

// marshalerShape returns the shape of a type with MarshalJSON or MarshalText.
func (d *Deriver) marshalerShape(t types.Type) clientjson.Shape {
	if gotypes.Marshaler(t).Name() == "MarshalText" {
		return clientjson.Shape{Kind: clientjson.Text, Name: d.TypeName(t)}
	}
	return clientjson.Shape{Kind: clientjson.Custom, Name: d.TypeName(t)}
}

// Unknown returns a shape that says nothing about a value, as for one that encoding/json does not convert.
func (d *Deriver) Unknown() clientjson.Ref {
	return d.add(nil, clientjson.Shape{Kind: clientjson.Custom})
}

// integerKinds maps an integer type to the Candid type with the same range.
var integerKinds = map[types.BasicKind]candid.Kind{
	types.Int: candid.Int64, types.Int8: candid.Int8, types.Int16: candid.Int16, types.Int32: candid.Int32,
	types.Int64: candid.Int64, types.Uint: candid.Nat64, types.Uint8: candid.Nat8, types.Uint16: candid.Nat16,
	types.Uint32: candid.Nat32, types.Uint64: candid.Nat64, types.Uintptr: candid.Nat64,
}

func (d *Deriver) basicShape(t types.Type, u *types.Basic) clientjson.Shape {
	switch info := u.Info(); {
	case info&types.IsBoolean != 0:
		return clientjson.Shape{Kind: clientjson.Bool}
	case info&types.IsInteger != 0:
		return clientjson.Shape{Kind: clientjson.Integer, Range: integerKinds[u.Kind()], Constants: d.constants(t)}
	case info&types.IsFloat != 0:
		return clientjson.Shape{Kind: clientjson.Float}
	case info&types.IsString != 0:
		return clientjson.Shape{Kind: clientjson.String, Constants: d.constants(t)}
	}
	return clientjson.Shape{Kind: clientjson.Null, Name: d.TypeName(t)}
}

// constants returns the declared values of a string type, or those of an integer type in decimal.
func (d *Deriver) constants(t types.Type) (texts []string) {
	named, ok := t.(*types.Named)
	if !ok {
		return nil
	}

	for _, c := range d.ConstantsOf(named) {
		if c.Val().Kind() == constant.String {
			texts = append(texts, constant.StringVal(c.Val()))
		} else {
			texts = append(texts, c.Val().ExactString())
		}
	}
	return texts[:min(len(texts), maxConstants)]
}

// MayFailToMarshal reports whether json.Marshal may refuse a value of type t that has no cycle.
func MayFailToMarshal(t types.Type) bool { return mayFail(t, map[types.Type]bool{}) }

func mayFail(t types.Type, seen map[types.Type]bool) bool {
	if seen[t] || gotypes.IsMessage(t) {
		return false
	}
	seen[t] = true
	if gotypes.HasMarshaler(t) || gotypes.IsNamed(t, "encoding/json", "Number") {
		return true
	}

	switch u := t.Underlying().(type) {
	case *types.Basic:
		return u.Info()&(types.IsBoolean|types.IsInteger|types.IsString) == 0
	case *types.Map:
		hasPlainKeys := gotypes.IsBasicWith(u.Key(), types.IsString|types.IsInteger) && !mayFail(u.Key(), seen)
		return !hasPlainKeys || mayFail(u.Elem(), seen)
	case interface{ Elem() types.Type }:
		return mayFail(u.Elem(), seen)
	case *types.Struct:
		return slices.ContainsFunc(gotypes.JSONFields(t), func(f *gotypes.JSONField) bool {
			return !f.IsFlattened && mayFail(f.Type(), seen)
		})
	}
	return true
}
