package gotypes

import (
	"cmp"
	"go/types"
	"reflect"
	"slices"
	"strings"
	"unicode"
)

// JSONField is a field that encoding/json looks at, of a struct or of one that it embeds.
type JSONField struct {
	// Path has the embedded fields that lead to the field, and then the field itself.
	Path []*types.Var
	// Name is the key in JSON.
	Name string
	// IsQuoted is set if the option "string" applies to the field.
	IsQuoted bool
	// IsHidden is set if the field is left out, because another field has the same name.
	IsHidden bool
	// IsFlattened is set for an embedded struct whose fields take its place. They follow it in the result of
	// JSONFields.
	IsFlattened bool
	// IsRecursive is set for a flattened struct that lies within a struct of its own type. Its fields do not follow it.
	IsRecursive bool
	// IsFallback is set for a map or raw value with the option embed, whose entries are members of the struct.
	IsFallback bool
	// MayBeOmitted is set if the field has the option omitempty or omitzero, or is below an embedded pointer.
	MayBeOmitted bool

	// isTagged is set if Name comes from the field's tag.
	isTagged bool
}

// Type returns the field's type.
func (f *JSONField) Type() types.Type { return f.Path[len(f.Path)-1].Type() }

// JSONFields returns the fields of the struct t, in the order of their declarations.
func JSONFields(t types.Type) []*JSONField {
	all := jsonFields(t, nil, nil)
	for _, f := range all {
		f.IsHidden = slices.ContainsFunc(all, f.isHiddenBy)
	}
	return all
}

// isHiddenBy reports whether other has the name of f, and at least its rank: the least nested wins, then a tagged one.
func (f *JSONField) isHiddenBy(other *JSONField) bool {
	switch {
	case other == f || other.Name != f.Name || f.IsFlattened || other.IsFlattened || other.IsFallback:
		return false
	case len(other.Path) != len(f.Path):
		return len(other.Path) < len(f.Path)
	}
	return other.isTagged || !f.isTagged
}

// jsonFields returns the fields of the struct t. path has the embedded fields that lead to t, and outer has the structs
// that declare them.
func jsonFields(t types.Type, path []*types.Var, outer []types.Type) (all []*JSONField) {
	outer = append(slices.Clip(outer), t)
	s := t.Underlying().(*types.Struct)
	for i := range s.NumFields() {
		v, tag := s.Field(i), reflect.StructTag(s.Tag(i)).Get("json")
		target := WithoutPointer(v.Type())
		embeds := v.Embedded() && IsStruct(target)
		if tag == "-" || (!v.Exported() && !embeds) {
			continue
		}

		parts := strings.Split(tag, ",")
		name := parts[0]
		f := &JSONField{Path: append(slices.Clip(path), v)}
		if strings.ContainsFunc(name, isReservedInTag) {
			name = ""
		}
		f.Name = cmp.Or(name, v.Name())
		f.isTagged = name != ""
		f.IsQuoted = slices.Contains(parts[1:], "string") && IsBasicWith(target, types.IsOrdered|types.IsBoolean)
		f.MayBeOmitted = slices.Contains(parts[1:], "omitempty") || slices.Contains(parts[1:], "omitzero") ||
			slices.ContainsFunc(path, func(outer *types.Var) bool { return IsPointer(outer.Type()) })

		isEmbedded := !f.isTagged && (embeds || slices.Contains(parts[1:], "embed"))
		f.IsFlattened = isEmbedded && IsStruct(target)
		f.IsFallback = isEmbedded && (Is[*types.Map](target) || IsRawJSON(target))
		f.IsRecursive = f.IsFlattened &&
			slices.ContainsFunc(outer, func(u types.Type) bool { return types.Identical(target, u) })

		all = append(all, f)
		if f.IsFlattened && !f.IsRecursive {
			all = append(all, jsonFields(target, f.Path, outer)...)
		}
	}
	return all
}

// isReservedInTag reports whether encoding/json ignores a name in a tag that contains r.
func isReservedInTag(r rune) bool {
	return !unicode.IsLetter(r) && !unicode.IsDigit(r) && (r < ' ' || r > '~' || strings.ContainsRune("\"'`\\", r))
}
