package plainjson

import (
	"encoding"
	jsonv1 "encoding/json"
	"encoding/json/v2"
	"reflect"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/client/exactjson"
)

// kind selects the code that converts a type.
type kind uint8

const (
	unknownKind kind = iota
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
	mapKind
	interfaceKind
	numberKind // json.Number

	// The kinds with methods come last.
	marshalerKind
	unmarshalerKind // without a marshaler
)

// maxDepth bounds the recursion. It leaves cycles, and the limit on nesting, to encoding/json.
const maxDepth = 500

// Plan describes how to convert one type. The zero Plan declines all values.
type Plan struct {
	kind   kind
	size   uintptr
	elem   *Plan   // of a pointer, slice, array or map
	bare   *Plan   // of unmarshalerKind: the same type without its methods
	key    *Plan   // of a map
	length int     // of an array
	fields []field // of a struct
	// list and object are the plans of []any and map[string]any, which an empty interface is read as.
	list, object *Plan
	// isReadByLibrary is set if the reader leaves the values to exactjson.
	isReadByLibrary bool
	// hasMethods is set for an interface that has another layout than any.
	hasMethods bool
	// pointsToNilable is set for a pointer whose target can be a nil that is written as null.
	pointsToNilable bool
	// isInteger is set for an integer, with or without methods.
	isInteger bool

	typ        reflect.Type
	nilPointer any // to typ
	// spare has zero variables of typ that no call is using.
	spare []address
	// plans has the plans of the types in interfaces.
	plans *Plans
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
	p := &Plan{kind: kindOf(t), size: t.Size(), typ: t, nilPointer: nilPointerTo(t), plans: ps}
	ps.all = append(ps.all, p)
	ps.addParts(p)
	return p
}

// addParts completes p. Its kind becomes unknownKind if a part calls for that.
func (ps *Plans) addParts(p *Plan) {
	t, isKnown := p.typ, true
	switch p.kind {
	case pointerKind:
		p.elem = ps.Of(t.Elem())
		p.pointsToNilable = p.elem.kind != marshalerKind && exactjson.IsNilable(t.Elem())
	case sliceKind:
		p.elem = ps.Of(t.Elem())
	case arrayKind:
		p.elem = ps.Of(t.Elem())
		p.length = t.Len()
	case structKind:
		isKnown = ps.addFields(p, t, 0)
	case mapKind:
		p.key = ps.Of(t.Key())
		p.elem = ps.Of(t.Elem())
		isKnown = p.key.isKey()
	case interfaceKind:
		p.hasMethods = t.NumMethod() > 0
		p.list = ps.Of(reflect.TypeFor[[]any]())
		p.object = ps.Of(reflect.TypeFor[map[string]any]())
	case unmarshalerKind:
		p.bare = &Plan{kind: bareKind(t), size: p.size, typ: t, nilPointer: p.nilPointer}
		ps.addParts(p.bare)
		isKnown = p.bare.kind != unknownKind
	}
	p.isInteger = bareKind(t) == intKind || bareKind(t) == uintKind

	// exactjson takes less time for a list than for its items one by one.
	if !isKnown || (p.elem != nil && p.elem.kind == unknownKind) {
		p.kind = unknownKind
	}

	hasOddKeys := p.kind == mapKind && p.key.kind != stringKind && p.key.kind != intKind && p.key.kind != uintKind
	p.isReadByLibrary = p.kind == unknownKind || p.hasMethods || hasOddKeys
}

// reachesCode reports whether a part of a value may have an unmarshaler. seen has the plans that were searched.
func (p *Plan) reachesCode(seen *[]*Plan) bool {
	if p == nil || slices.Contains(*seen, p) {
		return false
	}
	*seen = append(*seen, p)

	inField := func(f field) bool { return f.plan.reachesCode(seen) }
	mayHaveCode := p.kind >= marshalerKind || p.isReadByLibrary
	return mayHaveCode || p.elem.reachesCode(seen) || slices.ContainsFunc(p.fields, inField)
}

// isKey reports whether the writer knows the names of a map's keys of this type.
func (p *Plan) isKey() bool {
	if p.kind == marshalerKind || p.kind == unmarshalerKind {
		return bareKind(p.typ) != floatKind
	}
	return p.kind == stringKind || p.kind == intKind || p.kind == uintKind || p.kind == timeKind
}

func kindOf(t reflect.Type) kind {
	// A method that a later Go adds would be missed, so modules use this package only with a supported version.
	switch nilPointerTo(t).(type) {
	case *time.Time:
		return timeKind
	case *jsonv1.Number:
		return numberKind
	case json.MarshalerTo:
		return unknownKind
	case json.Marshaler, encoding.TextMarshaler, encoding.TextAppender:
		return marshalerKind
	case json.UnmarshalerFrom:
		return unknownKind
	case json.Unmarshaler:
		return unmarshalerKind
	case encoding.TextUnmarshaler:
		if t.Kind() == reflect.String {
			return unmarshalerKind
		}
		return unknownKind
	}
	return bareKind(t)
}

// bareKind returns the kind that t would have without its methods.
func bareKind(t reflect.Type) kind {
	switch t.Kind() {
	case reflect.Array:
		return arrayKind
	case reflect.Struct:
		return structKind
	case reflect.Map:
		return mapKind
	case reflect.Interface:
		return interfaceKind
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
	}
	return unknownKind
}

func nilPointerTo(t reflect.Type) any { return reflect.Zero(reflect.PointerTo(t)).Interface() }
