package plainjson

import (
	"encoding"
	"encoding/json/v2"
	"reflect"
	"time"
)

// kind selects the code that converts a type.
type kind uint8

const (
	declined kind = iota
	boolKind
	intKind
	uintKind
	floatKind
	stringKind
	bytesKind
	timeKind
	pointerKind
	sliceKind
	arrayKind
	structKind
)

// maxDepth bounds the recursion. It leaves cycles, and the limit on nesting, to encoding/json.
const maxDepth = 500

// Plan describes how to convert one type. The zero Plan declines all values.
type Plan struct {
	kind   kind
	size   uintptr
	elem   *Plan   // of a pointer, slice or array
	length int     // of an array
	fields []field // of a struct

	typ        reflect.Type
	nilPointer any // to typ
}

// Plans holds the plans of a program's types. The zero value is ready for use.
type Plans struct {
	// A map would draw a seed, which moves the program's random numbers.
	all []*Plan
}

// Of returns the plan of t.
func (ps *Plans) Of(t reflect.Type) *Plan {
	for _, p := range ps.all {
		if p.typ == t {
			return p
		}
	}

	// The plan is listed before it is complete, since t may contain itself.
	p := &Plan{kind: kindOf(t), size: t.Size(), typ: t, nilPointer: reflect.Zero(reflect.PointerTo(t)).Interface()}
	ps.all = append(ps.all, p)

	switch p.kind {
	case pointerKind, sliceKind:
		p.elem = ps.Of(t.Elem())
	case arrayKind:
		p.elem = ps.Of(t.Elem())
		p.length = t.Len()
	case structKind:
		if !ps.addFields(p, t, 0) {
			p.kind = declined
		}
	}
	return p
}

func kindOf(t reflect.Type) kind {
	if t == reflect.TypeFor[time.Time]() {
		return timeKind
	}
	if hasOwnForm(t) {
		return declined
	}

	switch t.Kind() {
	case reflect.Bool:
		return boolKind
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		return intKind
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64, reflect.Uintptr:
		return uintKind
	case reflect.Float32, reflect.Float64:
		return floatKind
	case reflect.String:
		return stringKind
	case reflect.Array:
		return arrayKind
	case reflect.Struct:
		return structKind
	case reflect.Pointer:
		if t.Name() == "" { // a named pointer type hides the methods of its element
			return pointerKind
		}
	case reflect.Slice:
		if t.Elem() == reflect.TypeFor[byte]() {
			return bytesKind
		}
		if t.Elem().Kind() != reflect.Uint8 {
			return sliceKind
		}
	}
	return declined
}

// hasOwnForm reports whether encoding/json converts t other than by its kind. A method that a later Go adds would be
// missed, so modules use this package only with a supported version.
func hasOwnForm(t reflect.Type) bool {
	switch reflect.Zero(reflect.PointerTo(t)).Interface().(type) {
	case json.Marshaler, json.MarshalerTo, json.Unmarshaler, json.UnmarshalerFrom,
		encoding.TextMarshaler, encoding.TextAppender, encoding.TextUnmarshaler:
		return true
	}
	return t.PkgPath() == "encoding/json" // such as json.Number
}
