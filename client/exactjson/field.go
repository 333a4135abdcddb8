package exactjson

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
)

// field is a field that encoding/json looks at, of a struct or of one that it flattens.
type field struct {
	// name is that in JSON, and path that in Go.
	name, path string
	index      []int
	typ        reflect.Type
	shape      *shape
	// rank decides between fields of one name: only the lowest is written, and none if two have it.
	rank int
	// isFallback is set for a map or raw value with the option embed, whose entries are members of the struct.
	isFallback bool
	// omitEmpty and omitZero are the options of those names.
	omitEmpty, omitZero bool
	// omission says why the field is never written, with the remedy. It is empty for a field that is written.
	omission string
	// pointer is the index of the innermost embedded pointer above the field, or nil.
	pointer []int
	// losesPointer is set if no field below that pointer is written, so that it arrives as nil.
	losesPointer bool
}

// isWithin reports whether f is the field with the given index, or a part of it.
func (f *field) isWithin(index []int) bool {
	return len(f.index) >= len(index) && slices.Equal(f.index[:len(index)], index)
}

// fieldsOf returns the fields of the struct t. It follows makeStructFields of encoding/json/v2.
func fieldsOf(t reflect.Type) []field {
	all := declaredFields(t, field{}, nil)
	for i, f := range all {
		for j, other := range all {
			isRival := j != i && other.name == f.name && other.isFallback == f.isFallback
			if isRival && other.rank <= f.rank && f.omission == "" {
				all[i].omission = "the field " + other.path + ` has its name in JSON: rename one, or tag this one json:"-"`
			}
		}
	}

	for i, f := range all {
		isWrittenBelow := func(other field) bool { return other.omission == "" && other.isWithin(f.pointer) }
		all[i].losesPointer = f.pointer != nil && !slices.ContainsFunc(all, isWrittenBelow)
	}
	return all
}

// Field is a field of a struct, or of one that it embeds, with its name in JSON.
type Field struct {
	reflect.StructField
	JSONName string
}

// Fields returns the named fields of the struct t, the least nested first. That includes those which another of the
// same name hides. hasFallback is set if a further field collects the unknown members.
func Fields(t reflect.Type) (fields []Field, hasFallback bool) {
	all := declaredFields(t, field{}, nil)
	slices.SortStableFunc(all, func(a, b field) int { return len(a.index) - len(b.index) })
	for _, f := range all {
		switch {
		case f.isFallback:
			hasFallback = true
		case f.omission == "":
			fields = append(fields, Field{StructField: t.FieldByIndex(f.index), JSONName: f.name})
		}
	}
	return fields, hasFallback
}

// declaredFields returns the fields of the struct t, which is flattened into the structs in outer as the field parent.
func declaredFields(t reflect.Type, parent field, outer []reflect.Type) (fields []field) {
	outer = append(slices.Clip(outer), t)
	for i := range t.NumField() {
		declared := t.Field(i)
		target := withoutPointer(declared.Type)
		embedsStruct := declared.Anonymous && target.Kind() == reflect.Struct
		tag := declared.Tag.Get("json")
		if tag == "-" || (!declared.IsExported() && !embedsStruct) {
			continue
		}

		name, rest, _ := strings.Cut(tag, ",")
		options := strings.Split(rest, ",")
		name = name[:strings.IndexAny(name+`"`, "\\'\"`")] // encoding/json reserves these
		isEmbedded := name == "" && (embedsStruct || slices.Contains(options, "embed"))
		f := field{
			name:    cmp.Or(name, declared.Name),
			path:    strings.TrimPrefix(parent.path+"."+declared.Name, "."),
			index:   append(slices.Clip(parent.index), i),
			typ:     declared.Type,
			rank:    2 * len(parent.index),
			pointer: parent.pointer,

			omitEmpty: slices.Contains(options, "omitempty"),
			omitZero:  slices.Contains(options, "omitzero"),
		}
		if name == "" {
			f.rank++ // a tag wins at the same depth
		}

		switch {
		case !isEmbedded:
		case isFallback(target):
			f.name = ""
			f.isFallback = true
		case target.Kind() != reflect.Struct:
		case slices.Contains(outer, target):
			f.name = ","
			f.omission = "its struct embeds itself: give it a name in a json tag"
		default:
			above := f
			if declared.Type.Kind() == reflect.Pointer {
				above.pointer = f.index
			}
			inner := declaredFields(target, above, outer)
			if len(inner) > 0 || !methodsOf(target).writes() {
				fields = append(fields, inner...)
				continue
			}
			f.name = ","
			f.omission = "it is embedded, so its marshaler is not called: make it an ordinary field"
		}
		fields = append(fields, f)
	}
	return fields
}

// isFallback reports whether a field of type t with the option embed holds the members that no other field has.
func isFallback(t reflect.Type) bool {
	return t == rawType || (t.Kind() == reflect.Map && t.Key().Kind() == reflect.String && methodsOf(t.Key()) == methods{})
}
