package exactjson

import (
	"encoding"
	jsonv2 "encoding/json/v2"
	"reflect"
	"slices"
	"strings"
	"sync"
)

// shape says how encoding/json treats the values of a type. A walk follows its pointers, since looking a type up costs
// more than checking most values.
type shape struct {
	typ reflect.Type
	methods
	// elem is that of a pointer, list or map, and key that of a map.
	elem, key *shape
	// fields are those of a struct, also if it has a marshaler.
	fields []field
	// embeddedWriters has the embedded fields whose marshaler a struct may have inherited, to the loss of other fields.
	embeddedWriters []reflect.StructField
	doubt           doubt

	// has describes the type together with its parts.
	has traits
}

// traits is a set of reasons to look at a value.
type traits uint8

const (
	// anInterface may hold anything.
	anInterface traits = 1 << iota
	// aSilentChange is a part that can change although its text looks ordinary.
	aSilentChange
	// aTime matters if the text has the offset of a zone.
	aTime
	// aHiddenTime is a time that a marshaler writes, and that movedTimes may not find.
	aHiddenTime
	// aString, which a marshaler may write too, matters if the text has U+FFFD.
	aString
)

// methods has the methods of a pointer to a type that encoding/json calls.
type methods struct {
	writesJSON, writesText bool
	readsJSON, readsText   bool
}

func (m methods) writes() bool { return m.writesJSON || m.writesText }

func (m methods) reads() bool { return m.readsJSON || m.readsText }

// methodsOf returns the methods of *t. A pointer or an interface has none: those of its target are called.
func methodsOf(t reflect.Type) methods { return methodsIn(reflect.PointerTo(t)) }

// methodsIn returns the methods in the method set of t itself.
func methodsIn(t reflect.Type) methods {
	return methods{
		writesJSON: implements[jsonv2.Marshaler](t) || implements[jsonv2.MarshalerTo](t),
		writesText: implements[encoding.TextMarshaler](t) || implements[encoding.TextAppender](t),
		readsJSON:  implements[jsonv2.Unmarshaler](t) || implements[jsonv2.UnmarshalerFrom](t),
		readsText:  implements[encoding.TextUnmarshaler](t),
	}
}

func implements[I any](t reflect.Type) bool { return t.Implements(reflect.TypeFor[I]()) }

// shapes has the results of shapeOf, by reflect.Type.
var shapes sync.Map

func shapeOf(t reflect.Type) *shape {
	if s, found := shapes.Load(t); found {
		return s.(*shape)
	}

	var b shapeBuilder
	root := b.shapeOf(t)

	// Types can contain each other, so the traits of parts may take several passes.
	for isGrowing := true; isGrowing; {
		isGrowing = false
		for _, s := range slices.Backward(b.made) {
			before := s.has
			for _, part := range s.parts() {
				s.has |= part.has
			}
			isGrowing = isGrowing || s.has != before
		}
	}

	for _, s := range b.made {
		shapes.Store(s.typ, s)
	}
	return root
}

// shapeBuilder makes the shapes of a type and its parts.
type shapeBuilder struct{ made []*shape }

func (b *shapeBuilder) shapeOf(t reflect.Type) *shape {
	if s, found := shapes.Load(t); found {
		return s.(*shape)
	}
	if i := slices.IndexFunc(b.made, func(s *shape) bool { return s.typ == t }); i >= 0 {
		return b.made[i]
	}
	s := &shape{typ: t, methods: methodsOf(t), doubt: doubtOf(t)}
	b.made = append(b.made, s)

	switch t.Kind() {
	case reflect.Map:
		s.key = b.shapeOf(t.Key())
		s.elem = b.shapeOf(t.Elem())
	case reflect.Pointer, reflect.Slice, reflect.Array:
		s.elem = b.shapeOf(t.Elem())
	case reflect.Struct:
		s.fields = fieldsOf(t)
		for i, f := range s.fields {
			s.fields[i].shape = b.shapeOf(f.typ)
		}
		for _, embedded := range embeddedWith(t, methods.writes) {
			isOutside := func(f field) bool { return !f.isWithin(embedded.Index) }
			if s.writes() && slices.ContainsFunc(s.fields, isOutside) {
				s.embeddedWriters = append(s.embeddedWriters, embedded)
			}
		}
	}
	s.has = s.ownTraits()
	return s
}

// parts returns the shapes that encoding/json itself writes for a value.
func (s *shape) parts() (parts []*shape) {
	if s.writes() {
		return nil
	}
	for _, f := range s.fields {
		parts = append(parts, f.shape)
	}
	return slices.DeleteFunc(append(parts, s.key, s.elem), func(part *shape) bool { return part == nil })
}

// ownTraits returns the traits of a type without those of its parts.
func (s *shape) ownTraits() (has traits) {
	kind := s.typ.Kind()
	switch {
	case s.typ == timeType:
		return aTime
	case s.typ == rawType:
		return 0
	case kind == reflect.Interface:
		return anInterface
	case s.writes():
		has = aString | hiddenTraits(s.typ)
	case kind == reflect.String:
		has = aString
	}

	pointsToNilable := kind == reflect.Pointer && IsNilable(s.elem.typ) && !s.elem.writes()
	hasOddKeys := kind == reflect.Map &&
		(methodsOf(withoutPointer(s.key.typ)) != methods{} || s.key.typ.Kind() == reflect.Interface)
	hasOddField := slices.ContainsFunc(s.fields, func(f field) bool { return f.omission != "" || f.isFallback })
	isOdd := pointsToNilable || hasOddKeys || hasOddField
	if s.doubt != trusted || s.embeddedWriters != nil || (isOdd && !s.writes()) {
		has |= aSilentChange
	}
	return has
}

// hiddenTraits returns the traits of the parts that a marshaler of t may pass on to encoding/json.
func hiddenTraits(t reflect.Type) (has traits) {
	if t.ConvertibleTo(timeType) {
		return aTime
	}

	isPlain := !isGeneric(t) && t.Kind() == reflect.Struct
	visitParts(t, map[reflect.Type]bool{}, func(part reflect.Type, _ bool) {
		isPlain = isPlain && (isScalar(part) || part.Kind() == reflect.Struct)
		if part.Kind() == reflect.Interface {
			has |= anInterface | aTime
		} else if part.ConvertibleTo(timeType) {
			has |= aTime
		}
	})
	if has&aTime != 0 && !isPlain {
		has |= aHiddenTime
	}
	return has
}

// visitParts visits the parts of t that its marshaler may pass on, unless they were seen: its exported fields, and all
// fields of a generic type. hasAddress is set for a part that is addressable even in a copy.
func visitParts(t reflect.Type, seen map[reflect.Type]bool, visit func(part reflect.Type, hasAddress bool)) {
	if seen[t] {
		return
	}
	seen[t] = true

	var parts []reflect.Type
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		parts = append(parts, t.Elem())
	case reflect.Struct:
		for f := range t.Fields() {
			if f.IsExported() || f.Anonymous || isGeneric(t) {
				parts = append(parts, f.Type)
			}
		}
	}

	for _, part := range parts {
		visit(part, t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice)
		visitParts(part, seen, visit)
	}
}

// Prepare fills the caches of this package and of encoding/json for the types. It runs none of their methods.
func Prepare(types []reflect.Type) {
	seen := map[*shape]bool{}
	var prepare func(s *shape)
	prepare = func(s *shape) {
		if !seen[s] {
			seen[s] = true
			_, _ = jsonv2.Marshal(reflect.Zero(reflect.PointerTo(s.typ)).Interface(), writing) // it writes null
			for _, part := range s.parts() {
				prepare(part)
			}
		}
	}
	for _, t := range types {
		prepare(shapeOf(t))
	}
}

// embeddedWith returns the embedded fields of the struct t, at any depth, whose methods pass a test.
func embeddedWith(t reflect.Type, test func(methods) bool) []reflect.StructField {
	return slices.DeleteFunc(reflect.VisibleFields(t), func(f reflect.StructField) bool {
		return !f.Anonymous || !test(methodsOf(withoutPointer(f.Type)))
	})
}

func isScalar(t reflect.Type) bool { return t.Kind() <= reflect.Float64 || t.Kind() == reflect.String }

// IsNilable reports whether t has a nil value that is written as null.
func IsNilable(t reflect.Type) bool {
	kind := t.Kind()
	return kind == reflect.Pointer || kind == reflect.Slice || kind == reflect.Map || kind == reflect.Interface
}

func isGeneric(t reflect.Type) bool { return strings.Contains(t.Name(), "[") }

func withoutPointer(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		return t.Elem()
	}
	return t
}

// addressable returns v, or a copy that has an address. The result may be used although v is in an unexported field,
// if v has an address.
func addressable(v reflect.Value) reflect.Value {
	if v.CanSet() {
		return v
	}
	if v.CanAddr() {
		return reflect.NewAt(v.Type(), v.Addr().UnsafePointer()).Elem()
	}
	variable := reflect.New(v.Type()).Elem()
	variable.Set(v)
	return variable
}

func pointerTo(v reflect.Value) any { return addressable(v).Addr().Interface() }
