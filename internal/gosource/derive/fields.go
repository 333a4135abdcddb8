package derive

import (
	"go/types"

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
		switch {
		case f.IsFlattened:
		case f.IsHidden || f.IsFallback:
			s.Lossy = true
			s.Open = s.Open || f.IsFallback
			s.Name = d.TypeName(t)
		default:
			field := clientjson.Field{Name: f.Name, Quoted: f.IsQuoted, Shape: d.Shape(f.Type()),
				Always: d.Writes && !f.MayBeOmitted}
			for _, v := range f.Path {
				field.Path = append(field.Path, candid.Hash(codec.SnakeCase(v.Name())))
			}
			s.Fields = append(s.Fields, field)
		}
	}
	return s
}
