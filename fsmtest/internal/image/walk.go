package image

import (
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"time"
)

// walker builds one image. It follows unexported fields, pointers and cycles, and skips process-local values:
// functions, channels, locks, loggers and connections.
type walker struct {
	*module
	// seen has the image of each object. The image is nil or a back edge while the walk is inside the object.
	seen  map[place]*Image
	locks locks
	// parts counts the values that were walked.
	parts int

	// survey, if not nil, receives the types that the walk skips. surveyed has the layouts that it has received.
	survey   *Survey
	surveyed map[*layout]bool

	// shaped has the structs that may have a layout, and heaps the elements of each heap in their order.
	shaped []*Image
	heaps  [][]Part
}

// place identifies an object in memory by address and type, since a struct and its first field share an address.
type place struct {
	typ     reflect.Type
	address address
	length  int // the length, for a slice or map; -1 for a pointer in an interface
}

const MaxParts = 3_000_000

// TooLarge is the panic value that aborts a walk after MaxParts values: the state machine is too large to compare.
type TooLarge struct{}

// walk returns the image of v, which must be addressable and free of reflect's read-only flag; see open.
func (w *walker) walk(v reflect.Value) *Image {
	w.parts++
	if w.parts > MaxParts {
		panic(TooLarge{})
	}

	how := w.layoutOf(v.Type())
	if w.survey != nil && !w.surveyed[how] {
		w.surveyed[how] = true
		w.survey.add(&how.skipped)
	}

	switch {
	case how.stateless:
		return skippedImage
	case how.special != nil:
		return how.special(w, v)
	case v.Kind() == reflect.Struct:
		return w.fields(v, how)
	}
	return w.value(v)
}

func (w *walker) value(v reflect.Value) *Image {
	switch v.Kind() {
	case reflect.Bool:
		if !v.Bool() {
			return falseImage
		}
		return newScalar("true", false)
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		if v.Type() == reflect.TypeFor[time.Duration]() {
			return newScalar(time.Duration(v.Int()).String(), v.Int() == 0)
		}
		return numberImage(strconv.FormatInt(v.Int(), 10))
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return numberImage(strconv.FormatUint(v.Uint(), 10))
	case reflect.Float32, reflect.Float64:
		return newScalar(strconv.FormatFloat(v.Float(), 'g', -1, 64), v.Float() == 0)
	case reflect.Complex64, reflect.Complex128:
		return newScalar(strconv.FormatComplex(v.Complex(), 'g', -1, 128), v.Complex() == 0)
	case reflect.String:
		return textImage(strings.Clone(v.String()))
	case reflect.Pointer:
		return w.walkPointer(v)
	case reflect.Interface:
		if v.IsNil() {
			return nilImage
		}
		return w.walkDynamic(v.Elem())
	case reflect.Array:
		return w.elements(v)
	case reflect.Slice:
		return w.acyclic(v, w.elements)
	case reflect.Map:
		return w.acyclic(v, w.entries)
	}
	panic(fmt.Sprintf("fsmtest: cannot look into a %s", v.Type()))
}

// walkDynamic captures the value in an interface. Errors are compared by text, since they may carry stack traces that
// snapshots do not restore.
func (w *walker) walkDynamic(v reflect.Value) *Image {
	how := w.layoutOf(v.Type())
	if how.isError {
		if text := errorImage(v); text != nil {
			return text
		}
	}

	in := w.walkCopy(v)
	switch {
	case how.stateless:
		return in
	case v.Kind() != reflect.Pointer || in.is(pending):
		return withType(in, v.Type().String())
	}

	// Each index of a database has the same rows, which must stay shared.
	at := place{typ: v.Type(), address: v.UnsafePointer(), length: -1}
	if w.seen[at] == nil {
		w.seen[at] = withType(in, v.Type().String())
	}
	return w.seen[at]
}

// walkCopy is like walk, but v need not be addressable: it may be a map element or the contents of an interface.
func (w *walker) walkCopy(v reflect.Value) *Image { return w.walk(addressable(v)) }

func addressable(v reflect.Value) reflect.Value {
	if v.CanAddr() {
		return v
	}
	there := reflect.New(v.Type()).Elem()
	there.Set(v)
	return there
}

// walkPointer returns the image of a pointer's target.
func (w *walker) walkPointer(v reflect.Value) *Image {
	if v.IsNil() {
		return nilImage
	}
	return w.once(place{typ: v.Type(), address: v.UnsafePointer()}, v.Elem(), w.walk)
}

// once returns look(v), the image of the object at a place, and visits each object once. If the walk is already inside
// the object, it returns a back edge.
func (w *walker) once(at place, v reflect.Value, look func(reflect.Value) *Image) *Image {
	if known, ok := w.seen[at]; ok {
		if known == nil {
			known = NewLeaf(Leaf, "(back)", false).with(back | pending)
			w.seen[at] = known
		}
		return known
	}

	w.seen[at] = nil
	out := look(v)
	if edge := w.seen[at]; edge != nil && edge != out {
		edge.link = out
	}
	w.seen[at] = out
	return out
}

// acyclic returns look(v), the image of the map or slice v, which can contain itself without a pointer.
func (w *walker) acyclic(v reflect.Value, look func(reflect.Value) *Image) *Image {
	mayRecur := false
	switch v.Type().Elem().Kind() {
	case reflect.Interface, reflect.Map, reflect.Slice, reflect.Struct, reflect.Array:
		mayRecur = true
	}
	if !mayRecur || v.Len() == 0 {
		return look(v)
	}

	at := place{v.Type(), v.UnsafePointer(), v.Len()}
	if _, isInside := w.seen[at]; !isInside {
		defer delete(w.seen, at)
	}
	return w.once(at, v, look)
}

func (w *walker) fields(v reflect.Value, how *layout) *Image {
	for _, i := range how.locks {
		w.locks.take(open(v.Field(i)))
	}

	parts := make([]Part, len(how.fields))
	for i := range parts {
		f := &how.fields[i]
		value := v.Field(f.Index[0])
		if !f.IsExported() {
			value = open(value)
		}
		parts[i] = Part{f.name, w.walk(value)}
	}

	out := join(Record, parts)
	out.how = how
	out.owner = how.owner
	if how.hasLayout || how.inHeap.Load() {
		out.traits |= pending
		w.shaped = append(w.shaped, out)
	}
	return out
}
