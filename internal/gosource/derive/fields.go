package derive

import (
	"cmp"
	"go/types"
	"reflect"
	"slices"
	"strings"
	"unicode"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/internal/goprogram/clientjson"
	"github.com/lockstep-raft/lockstep/internal/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/internal/guest/codec"
)

// candidate is a field of a struct or of one that it embeds. Another with the same name may hide it.
type candidate struct {
	clientjson.Field
	typ    types.Type
	tagged bool
}

// object returns the shape of a struct.
func (d *Deriver) object(t types.Type) clientjson.Shape {
	s := clientjson.Shape{Kind: clientjson.Struct}
	all := candidates(t, nil, nil)
	for _, c := range all {
		if slices.ContainsFunc(all, c.isHiddenBy) {
			s.Lossy = true
			s.Name = d.TypeName(t)
			continue
		}

		c.Shape = d.Shape(c.typ)
		s.Fields = append(s.Fields, c.Field)
	}
	return s
}

// isHiddenBy reports whether other has the name of c, and at least its rank: the least nested wins, then a tagged one.
func (c candidate) isHiddenBy(other candidate) bool {
	switch {
	case other.Name != c.Name || slices.Equal(other.Path, c.Path):
		return false
	case len(other.Path) != len(c.Path):
		return len(other.Path) < len(c.Path)
	}
	return other.tagged || !c.tagged
}

// candidates returns the fields of the struct t, which the types in outer embed at path.
func candidates(t types.Type, path []uint32, outer []types.Type) (all []candidate) {
	if slices.ContainsFunc(outer, func(u types.Type) bool { return types.Identical(t, u) }) {
		return nil
	}

	s := t.Underlying().(*types.Struct)
	for i := range s.NumFields() {
		f, tag := s.Field(i), reflect.StructTag(s.Tag(i)).Get("json")
		target := gotypes.WithoutPointer(f.Type())
		embeds := f.Embedded() && gotypes.IsStruct(target)
		if tag == "-" || !f.Exported() && !embeds {
			continue
		}

		name, options := parseTag(tag)
		at := append(slices.Clone(path), candid.Hash(codec.SnakeCase(f.Name())))
		if embeds && name == "" {
			all = append(all, candidates(target, at, append(outer, t))...)
			continue
		}

		quoted := slices.Contains(options, "string") && gotypes.IsBasicWith(target, types.IsOrdered|types.IsBoolean)
		all = append(all, candidate{Field: clientjson.Field{Name: cmp.Or(name, f.Name()), Path: at, Quoted: quoted},
			typ: f.Type(), tagged: name != ""})
	}
	return all
}

// parseTag splits a json tag. The name is "" if encoding/json ignores it.
func parseTag(tag string) (name string, options []string) {
	parts := strings.Split(tag, ",")
	isReserved := func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && (r < ' ' || r > '~' || strings.ContainsRune("\"'`\\", r))
	}
	if strings.ContainsFunc(parts[0], isReserved) {
		return "", parts[1:]
	}
	return parts[0], parts[1:]
}
