package goclient

import (
	"cmp"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// nameable returns t in a form that the client can write, or the reason why there is none.
func (g *generator) nameable(t types.Type) (_ types.Type, obstacle string) {
	// An alias that the client cannot name may stand for a type that it can.
	if alias, isAlias := t.(*types.Alias); isAlias && g.unnameable(t) != "" {
		return g.nameable(alias.Rhs())
	}
	return t, g.unnameable(t)
}

// unnameable returns why the client cannot write t, or "".
func (g *generator) unnameable(t types.Type) (obstacle string) {
	switch t := t.(type) {
	case interface {
		Obj() *types.TypeName
		TypeArgs() *types.TypeList
	}:
		switch name := t.Obj(); {
		case name.Pkg() == nil: // such as error
		case !name.Exported():
			return name.Name() + " is not exported"
		case !g.CanImport(name.Pkg().Path()):
			return "it may not import " + name.Pkg().Path()
		}
		for argument := range t.TypeArgs().Types() {
			obstacle = cmp.Or(obstacle, g.unnameable(argument))
		}
	case *types.Struct:
		for f := range t.Fields() {
			if !f.Exported() {
				return "the field " + f.Name() + " is not exported"
			}
			obstacle = cmp.Or(obstacle, g.unnameable(f.Type()))
		}
	case *types.Map:
		return cmp.Or(g.unnameable(t.Key()), g.unnameable(t.Elem()))
	case interface{ Elem() types.Type }:
		return g.unnameable(t.Elem())
	}
	return obstacle
}

// decodeCheck finds out whether encoding/json can read the JSON that it writes for a type.
type decodeCheck struct {
	seen map[visit]bool
}

type visit struct {
	types.Type
	// isInner is set below a type with an unmarshaler. That may know the types of its interfaces, but usually leaves its
	// other parts to encoding/json.
	isInner bool
}

// undecodable returns why a value of type t cannot be read from its JSON, or "".
func undecodable(t types.Type) string {
	return decodeCheck{seen: map[visit]bool{}}.obstacle(visit{Type: t})
}

func (c decodeCheck) obstacle(v visit) (obstacle string) {
	v.Type = types.Unalias(v.Type)
	if c.seen[v] {
		return ""
	}
	c.seen[v] = true

	marshals, unmarshals := gotypes.HasMarshaler(v.Type), gotypes.Unmarshaler(v.Type) != nil
	if marshals && !unmarshals {
		return oneWay(v.Type)
	}
	if f := promotingField(v.Type, gotypes.Unmarshaler(v.Type)); f != nil && gotypes.IsPointer(f.Type()) {
		return shortName(v.Type) + " would call the unmarshaler of its embedded " + f.Name() + " on a nil pointer"
	}

	var parts []types.Type
	switch u := v.Underlying().(type) {
	case *types.Interface:
		if !u.Empty() && !v.isInner { // an empty one takes whatever encoding/json makes of the value
			return unknownType
		}
	case *types.Signature, *types.Chan, *types.Basic:
		if !marshals && !unmarshals && !v.isInner && !gotypes.IsBasicWith(u, types.IsOrdered|types.IsBoolean) {
			return "JSON has no form for " + shortName(v.Type)
		}
	case *types.Struct:
		for _, f := range gotypes.SentFields(u) {
			parts = append(parts, f.Type())
		}
	case *types.Map:
		hasTextKey := gotypes.Hook(u.Key(), "MarshalText") != nil && !gotypes.IsBasicWith(u.Key(), types.IsString)
		if hasTextKey && gotypes.Hook(u.Key(), "UnmarshalText") == nil && !marshals {
			return oneWay(u.Key())
		}
		parts = append(parts, u.Elem())
	case interface{ Elem() types.Type }:
		parts = append(parts, u.Elem())
	}

	// A type with both methods decides on its own parts. But a generic one cannot know its type arguments.
	if marshals {
		parts = nil
	}
	if named, isNamed := v.Type.(*types.Named); isNamed && unmarshals {
		parts = slices.AppendSeq(parts, named.TypeArgs().Types())
	}
	for _, part := range parts {
		obstacle = cmp.Or(obstacle, c.obstacle(visit{part, v.isInner || unmarshals}))
	}
	return obstacle
}

// promotingField returns the embedded field of t that has the method, or nil if t declares that itself.
func promotingField(t types.Type, method *types.Func) *types.Var {
	if method == nil {
		return nil
	}
	_, index, _ := types.LookupFieldOrMethod(t, true, nil, method.Name())
	if len(index) < 2 {
		return nil
	}
	return gotypes.Fields(t)[index[0]]
}

func oneWay(t types.Type) string {
	return shortName(t) + " has a method that marshals it, and none that unmarshals it"
}

const (
	unknownType    = "JSON does not say which type an interface has"
	needsProtojson = "a protobuf message needs protojson"
)
