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
	for _, f := range gotypes.JSONFields(t) {
		switch {
		case f.IsFlattened:
		case f.IsHidden:
			s.Lossy = true
			s.Name = d.TypeName(t)
		default:
			field := clientjson.Field{Name: f.Name, Quoted: f.IsQuoted, Shape: d.Shape(f.Type())}
			for _, v := range f.Path {
				field.Path = append(field.Path, candid.Hash(codec.SnakeCase(v.Name())))
			}
			s.Fields = append(s.Fields, field)
		}
	}
	return s
}
