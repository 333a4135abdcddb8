package plainjson

import (
	"cmp"
	"reflect"
	"strings"
)

// maxFields is the size of the set in which a reader notes the fields that it has seen.
const maxFields = 256

// field is a field of a struct, or of a struct that it embeds.
type field struct {
	name                string
	label               string // "name":
	offset              uintptr
	plan                *Plan
	omitEmpty, omitZero bool
}

// addFields adds the fields of the struct t, which lies at an offset in p's type. It reports whether all are ordinary.
func (ps *Plans) addFields(p *Plan, t reflect.Type, offset uintptr) bool {
	for i := range t.NumField() {
		f := t.Field(i)
		f.Offset += offset

		ok := true
		switch tag := f.Tag.Get("json"); {
		case tag == "-":
		case f.Anonymous:
			ok = tag == "" && kindOf(f.Type) == structKind && ps.addFields(p, f.Type, f.Offset)
		case f.IsExported():
			ok = ps.addField(p, f)
		}
		if !ok {
			return false
		}
	}
	return len(p.fields) <= maxFields
}

// addField adds an exported field, and reports whether its name and options are ordinary.
func (ps *Plans) addField(p *Plan, declared reflect.StructField) bool {
	tag := strings.Split(declared.Tag.Get("json"), ",")
	name := cmp.Or(tag[0], declared.Name)
	if !isPlainName(name) || p.fieldIndex(name) >= 0 {
		return false
	}

	f := field{name: name, label: `"` + name + `":`, offset: declared.Offset, plan: ps.Of(declared.Type)}
	for _, option := range tag[1:] {
		switch option {
		case "omitempty":
			f.omitEmpty = true
		case "omitzero":
			f.omitZero = true
		default:
			return false
		}
	}
	p.fields = append(p.fields, f)
	return true
}

// isPlainName reports whether name is valid in a tag for all versions of Go, and needs no escapes. It errs towards
// no, which costs only speed.
func isPlainName(name string) bool {
	const plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.$@/"
	return name != "-" && strings.Trim(name, plain) == ""
}

// fieldIndex returns the index of the field with the given name in any case, or -1. Comparing the lengths excludes
// letters beyond ASCII that fold to it.
func (p *Plan) fieldIndex(name string) int {
	for i := range p.fields {
		if own := p.fields[i].name; len(own) == len(name) && strings.EqualFold(own, name) {
			return i
		}
	}
	return -1
}
