//go:build wasip1

package twin

import (
	"reflect"
	"unsafe"
)

// keptReply has the results of the last call, for the host to compare. Package gostate knows the names of this type and
// of its fields.
type keptReply struct {
	// results is the only result, or a slice of all.
	results any
	errors  []errorText
}

// errorText is an error within the results. Only the program can compute its text.
type errorText struct {
	err  any
	text string
}

var (
	kept keptReply
	// keptAnchor points to kept. Package gostate recognizes the type of the value.
	keptAnchor any
)

// KeepReply keeps the results of a method of state, if the message's mode has WholeReply.
func KeepReply(state any, results []reflect.Value) {
	if !active() || current().Mode&WholeReply == 0 {
		return
	}

	// The ranges over maps are not the program's. Those in a method Error are.
	installation.on = false
	f := errorFinder{state: state}
	var values []any
	for _, v := range results {
		values = append(values, v.Interface())
		f.visit(v, 0)
	}
	installation.on = true

	kept = keptReply{results: values}
	if len(values) == 1 {
		kept.results = values[0]
	}
	for _, err := range f.found {
		keepText(err)
	}
}

// keepText notes the text of err. If Error panics, as it may for a nil pointer, err is compared by its fields.
func keepText(err error) {
	defer func() { _ = recover() }()
	kept.errors = append(kept.errors, errorText{err: err, text: err.Error()})
}

// errorFinder collects the errors that a value reaches, except through the state.
type errorFinder struct {
	state any
	found []error

	// A new map draws a seed, which moves the program's random numbers. So seen is made only for a large reply.
	entered int
	seen    map[reference]bool
}

type reference struct {
	t      reflect.Type
	at     unsafe.Pointer
	length int
}

// Errors beyond maxErrorDepth are compared by their fields.
const maxErrorDepth, smallReply = 100, 32

func (f *errorFinder) visit(v reflect.Value, depth int) {
	if depth > maxErrorDepth {
		return
	}

	switch v.Kind() {
	case reflect.Interface, reflect.Pointer:
		if err, isError := v.Interface().(error); isError {
			f.found = append(f.found, err)
		} else if v.Interface() != f.state && f.enter(v) {
			f.visit(v.Elem(), depth+1)
		}

	case reflect.Struct:
		// Package reflect gives away the value of an unexported field only by its address.
		if !v.CanAddr() {
			variable := reflect.New(v.Type()).Elem()
			variable.Set(v)
			v = variable
		}
		for i := range v.NumField() {
			if field := v.Field(i); mayHoldError(field.Type()) {
				f.visit(reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem(), depth+1)
			}
		}

	case reflect.Slice, reflect.Array:
		if mayHoldError(v.Type().Elem()) && f.enter(v) {
			for i := range v.Len() {
				f.visit(v.Index(i), depth+1)
			}
		}

	case reflect.Map:
		if mayHoldError(v.Type().Elem()) && f.enter(v) {
			for entries := v.MapRange(); entries.Next(); {
				f.visit(entries.Value(), depth+1)
			}
		}
	}
}

// enter reports whether the contents of v are still to be visited.
func (f *errorFinder) enter(v reflect.Value) bool {
	if v.Kind() == reflect.Interface || v.Kind() == reflect.Array {
		return true
	}
	f.entered++
	if f.entered <= smallReply {
		return true
	}

	r := reference{t: v.Type(), at: v.UnsafePointer()}
	if v.Kind() == reflect.Slice {
		r.length = v.Len()
	}
	if f.seen == nil {
		f.seen = map[reference]bool{}
	}
	isNew := !f.seen[r]
	f.seen[r] = true
	return isNew
}

// mayHoldError reports whether a value of type t is worth a visit. The structs of time and sync are skipped, since they
// hold internals of those packages. So the text of an error within a sync.Map is not kept.
func mayHoldError(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Interface, reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		return true
	case reflect.Struct:
		return t.PkgPath() != "time" && t.PkgPath() != "sync"
	}
	return false
}
