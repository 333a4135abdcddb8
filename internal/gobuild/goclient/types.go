package goclient

import (
	"cmp"
	"go/types"

	"github.com/lockstep-raft/lockstep/internal/gosource/gotypes"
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

// undecodable returns why encoding/json cannot read the JSON that it writes for a value of type t, or "". seen has the
// types that were visited.
func undecodable(t types.Type, seen map[types.Type]bool) (obstacle string) {
	if seen[t] || gotypes.Unmarshaler(t) != nil {
		return ""
	}
	if gotypes.HasMarshaler(t) {
		return types.TypeString(t, (*types.Package).Name) + " has a method that marshals it, and none that unmarshals it"
	}

	seen[t] = true
	switch u := t.Underlying().(type) {
	case *types.Interface:
		if !u.Empty() { // an empty one, as in map[string]any, takes whatever encoding/json makes of the value
			return unknownType
		}
	case *types.Struct:
		for _, f := range gotypes.SentFields(u) {
			obstacle = cmp.Or(obstacle, undecodable(f.Type(), seen))
		}
	case *types.Map:
		return cmp.Or(undecodable(u.Key(), seen), undecodable(u.Elem(), seen))
	case interface{ Elem() types.Type }:
		return undecodable(u.Elem(), seen)
	}
	return obstacle
}

const unknownType = "JSON does not say which type an interface has"
