package derive

import (
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/internal/goprogram/clientjson"
	"github.com/lockstep-raft/lockstep/internal/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/internal/guest/codec"
)

// object returns the shape of a struct.
func (d *Deriver) object(t types.Type) clientjson.Shape {
	s := clientjson.Shape{Kind: clientjson.Struct}
	if _, isNamed := t.(*types.Named); isNamed {
		s.Name = d.TypeName(t)
	}

	for _, f := range gotypes.JSONFields(t) {
		var path []uint32
		for _, v := range f.Path {
			path = append(path, candid.Hash(codec.SnakeCase(v.Name())))
		}

		switch {
		case f.IsRecursive || (f.IsHidden && !f.IsFallback && sendsZero(f.Type())):
			s.Hidden = append(s.Hidden, path)
			s.Name = d.TypeName(t)
		case f.IsFlattened:
		case f.IsHidden || f.IsFallback:
			s.Lossy = true
			s.Open = s.Open || f.IsFallback
			s.Name = d.TypeName(t)
		default:
			s.Fields = append(s.Fields, clientjson.Field{Name: f.Name, Path: path, Quoted: f.IsQuoted,
				Shape: d.Shape(f.Type()), Always: d.Writes && !f.MayBeOmitted})
		}
	}
	return s
}

// sendsZero reports whether Candid certainly has the zero value of t. An UnmarshalText may refuse the empty text.
func sendsZero(t types.Type) bool {
	if gotypes.IsNamed(t, "time", "Time") || gotypes.IsPointer(t) || gotypes.Is[*types.Basic](t) {
		return true
	}
	if gotypes.Hook(t, "UnmarshalText") != nil {
		return false
	}

	s, isStruct := t.Underlying().(*types.Struct)
	lacksZero := func(f *types.Var) bool { return !sendsZero(f.Type()) }
	return !isStruct || !slices.ContainsFunc(gotypes.SentFields(s), lacksZero)
}
