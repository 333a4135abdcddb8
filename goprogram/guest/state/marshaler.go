package state

import (
	"encoding"
	"reflect"
	"slices"
	"strings"
)

type gobCodec interface {
	GobEncode() ([]byte, error)
	GobDecode([]byte) error
}

type binaryCodec interface {
	encoding.BinaryMarshaler
	encoding.BinaryUnmarshaler
}

type textCodec interface {
	encoding.TextMarshaler
	encoding.TextUnmarshaler
}

// marshalers has the pairs of methods for asBinary, asGob and asText, in order of preference.
var marshalers = [...]struct {
	name      string
	pair      reflect.Type
	marshal   func(v any) ([]byte, error)
	unmarshal func(v any, data []byte) error
}{
	{"MarshalBinary", reflect.TypeFor[binaryCodec](),
		func(v any) ([]byte, error) { return v.(binaryCodec).MarshalBinary() },
		func(v any, data []byte) error { return v.(binaryCodec).UnmarshalBinary(data) }},
	{"GobEncode", reflect.TypeFor[gobCodec](),
		func(v any) ([]byte, error) { return v.(gobCodec).GobEncode() },
		func(v any, data []byte) error { return v.(gobCodec).GobDecode(data) }},
	{"MarshalText", reflect.TypeFor[textCodec](),
		func(v any) ([]byte, error) { return v.(textCodec).MarshalText() },
		func(v any, data []byte) error { return v.(textCodec).UnmarshalText(data) }},
}

// MarshalerError is the cause of a failed Save or Load if a marshaler has failed. Unlike the other errors, it shows a
// bug of the program.
type MarshalerError struct{ error }

// marshals reports whether t has the pair of methods of class c. A pair that an embedded field has too does not count:
// reflection cannot tell whether it is promoted, and would then omit the other fields.
func marshals(t reflect.Type, c class) bool {
	pair := marshalers[c-asBinary].pair
	has := func(t reflect.Type) bool { return t.Implements(pair) || reflect.PointerTo(t).Implements(pair) }
	return t.Kind() != reflect.Pointer && t.Kind() != reflect.Interface && has(t) &&
		!slices.ContainsFunc(fieldsOf(t), func(f reflect.StructField) bool { return f.Anonymous && has(f.Type) })
}

func marshalerOf(t reflect.Type) (c class, ok bool) {
	c = preferredMarshaler(t)
	return c, c.isMarshaled()
}

var preferredMarshaler = memoized(func(t reflect.Type) class {
	mayHaveMethods := t.PkgPath() != "" || t.Kind() == reflect.Struct
	for c := asBinary; mayHaveMethods && c <= asText; c++ {
		if marshals(t, c) {
			return c
		}
	}
	return classes
})

// isPlain reports whether all of t can be saved without a marshaler of its own, and it has no interface and
// no skipped field.
func isPlain(t reflect.Type, seen map[reflect.Type]bool) bool {
	if _, has := marshalerOf(t); seen[t] || has && len(seen) > 0 {
		return true
	}
	seen[t] = true

	c, elem := classOf(t)
	switch {
	case c == asOpaque || c == asInterface || isMessage(t):
		return false
	case c == asMap && !isPlain(t.Key(), seen):
		return false
	case elem != nil:
		return isPlain(elem, seen)
	}
	return c != asStruct || !slices.ContainsFunc(fieldsOf(t), func(f reflect.StructField) bool {
		return Skipped(f.Tag) || !isPlain(f.Type, seen)
	})
}

// isStandard reports whether the standard library declares t.
func isStandard(t reflect.Type) bool {
	first, _, _ := strings.Cut(t.PkgPath(), "/")
	return !strings.Contains(first, ".")
}

// roundTrips reports whether data, which the marshaler of s has returned for the pointer v, gives an equal value.
func roundTrips(s *shape, v reflect.Value, data []byte) bool {
	twin := reflect.New(s.typ).Interface()
	return marshalers[s.class-asBinary].unmarshal(twin, slices.Clone(data)) == nil &&
		reflect.DeepEqual(twin, v.Interface())
}

// An unmarshaler gets a zero value. One that expects the value from New leaves nil where the methods expect an object.
// To notice that, Save lists the references that are set in every value of the type. Each is a path of field names.

// maxPathLength bounds the paths of setReferences.
const maxPathLength = 4

// setReferences returns the paths to the pointers, maps, functions, channels and interfaces of v that are not nil.
// outer has the structs that lead to v.
func (c *Config) setReferences(v reflect.Value, outer []reflect.Type) (paths [][]string) {
	if v.Kind() != reflect.Struct || c.isLibraryType(v.Type()) || len(outer) == maxPathLength {
		return nil
	}
	outer = append(slices.Clip(outer), v.Type())

	for _, f := range fieldsOf(v.Type()) {
		field := v.FieldByIndex(f.Index)
		// The links of a tree or list are data: a rebuilt one may have another form.
		isLink := f.Type.Kind() == reflect.Pointer && slices.Contains(outer, f.Type.Elem())
		if Skipped(f.Tag) || isLink || field.IsZero() {
			continue
		}

		if isReference(f.Type) {
			paths = append(paths, []string{f.Name})
		}
		for _, inner := range c.setReferences(reflect.Indirect(field), outer) {
			paths = append(paths, append([]string{f.Name}, inner...))
		}
	}
	return paths
}

func isReference(t reflect.Type) bool {
	k := t.Kind()
	return k == reflect.Pointer || k == reflect.Map || k == reflect.Func || k == reflect.Chan || k == reflect.Interface
}

// nilReference returns the field with the first nil reference on a path from v. It returns nil if there is none, or if
// the path does not exist or has a skipped field.
func nilReference(v reflect.Value, path []string) *member {
	for _, name := range path {
		if v = reflect.Indirect(v); v.Kind() != reflect.Struct {
			return nil
		}
		f, ok := v.Type().FieldByName(name)
		if !ok || len(f.Index) > 1 || Skipped(f.Tag) {
			return nil
		}

		owner := v.Type()
		if v = v.Field(f.Index[0]); isReference(f.Type) && v.IsNil() {
			return &member{owner.PkgPath(), structName(owner) + "." + name}
		}
	}
	return nil
}
