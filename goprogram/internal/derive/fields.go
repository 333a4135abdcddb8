package derive

import (
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
)

// structShape returns the shape of a struct. Besides the members of the JSON object, the shape records where JSON and
// Candid disagree, since tools convert between the two. A struct on which they disagree always gets a name, for
// messages.
func (d *Deriver) structShape(t types.Type) clientjson.Shape {
	s := clientjson.Shape{Kind: clientjson.Struct}
	if _, isNamed := t.(*types.Named); isNamed {
		s.Name = d.TypeName(t)
	}

	fields := gotypes.JSONFields(t)
	for _, f := range fields {
		// path has the Candid IDs of the field and of the embedded structs above it.
		var path []uint32
		for _, v := range f.Path {
			path = append(path, candid.Hash(codec.SnakeCase(v.Name())))
		}

		isAbove := func(hidden []uint32) bool {
			return len(hidden) < len(path) && slices.Equal(hidden, path[:len(hidden)])
		}
		switch {
		case slices.ContainsFunc(s.Hidden, isAbove): // a hidden field above covers this one
		case f.IsRecursive || isUnreachable(f, fields): // JSON never sets this embedded pointer
			s.Hidden = append(s.Hidden, path)
			s.Name = d.TypeName(t)
		case f.IsHidden && !f.IsFallback && !holdsText(f.Type()): // JSON leaves the field zero
			s.Hidden = append(s.Hidden, path)
			s.Name = d.TypeName(t)
			s.Lossy = s.Lossy || !isZeroExact(f.Type())
		case f.IsFlattened: // its own fields follow in the list
		case f.IsHidden || f.IsFallback: // no Candid value is sure to match what JSON gives the field
			s.Lossy = true
			s.Open = s.Open || f.IsFallback
			s.Name = d.TypeName(t)
		default:
			s.Fields = append(s.Fields, clientjson.Field{Name: f.Name, Path: path, Quoted: f.IsQuoted,
				Shape: d.Shape(f.Type()), Always: d.ForMarshal && !f.MayBeOmitted})
		}
	}
	return s
}

// isUnreachable reports whether f is an embedded pointer that stays nil, since JSON sets no field below it.
func isUnreachable(f *gotypes.JSONField, all []*gotypes.JSONField) bool {
	return f.IsFlattened && gotypes.IsPointer(f.Type()) &&
		!slices.ContainsFunc(all, func(other *gotypes.JSONField) bool {
			isBelow := len(other.Path) > len(f.Path) && slices.Equal(other.Path[:len(f.Path)], f.Path)
			return isBelow && !other.IsHidden && !other.IsFlattened
		})
}

// isZeroExact reports whether the zero value of t is sure to survive Candid. A nil slice or map does not: it arrives
// empty, and not nil.
func isZeroExact(t types.Type) bool {
	return gotypes.IsNamed(t, "time", "Time") || gotypes.IsPointer(t) || gotypes.Is[*types.Basic](t)
}

// holdsText reports whether the zero value of t has a part that Candid sends as text. The UnmarshalText of that part
// may refuse the empty text.
func holdsText(t types.Type) bool {
	if isZeroExact(t) {
		return false
	}
	s, isStruct := t.Underlying().(*types.Struct)
	return gotypes.Hook(t, "UnmarshalText") != nil ||
		(isStruct && slices.ContainsFunc(gotypes.SentFields(s), func(f *types.Var) bool { return holdsText(f.Type()) }))
}
