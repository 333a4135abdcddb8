package state

import (
	"reflect"
	"slices"
	"sync"
)

// valueSearch finds values of certain types inside the value that a hook has restored.
type valueSearch struct {
	// skips reports whether the search leaves out a field.
	skips func(reflect.StructField) bool
	// describe returns a text for a wanted type, and "" for any other.
	describe func(reflect.Type) string
	leads    map[reflect.Type]bool // caches mayHold
}

func newValueSearch(skips func(reflect.StructField) bool, describe func(reflect.Type) string) *valueSearch {
	return &valueSearch{skips: skips, describe: describe, leads: map[reflect.Type]bool{}}
}

// find returns the text for the type of a wanted value that v holds, or "". It does not follow the pointers in stops.
func (s *valueSearch) find(v reflect.Value, stops ...reflect.Value) string {
	if !s.mayHold(v.Type()) {
		return ""
	}

	type object struct {
		typ     reflect.Type
		address uintptr
		length  int
	}
	seen := map[object]bool{}
	for _, stop := range stops {
		seen[object{typ: stop.Type(), address: stop.Pointer()}] = true
	}

	for stack := []reflect.Value{v}; len(stack) > 0; {
		v, stack = stack[len(stack)-1], stack[:len(stack)-1]
		if !v.IsValid() || !s.mayHold(v.Type()) {
			continue
		}
		if text := s.describe(v.Type()); text != "" {
			return text
		}

		if kind := v.Kind(); kind == reflect.Pointer || kind == reflect.Map || kind == reflect.Slice {
			key := object{typ: v.Type(), address: v.Pointer()}
			if kind == reflect.Slice {
				key.length = v.Len()
			}
			if seen[key] {
				continue
			}
			seen[key] = true
		}
		stack = s.appendParts(stack, v)
	}
	return ""
}

// appendParts appends the values that v holds or points to.
func (s *valueSearch) appendParts(parts []reflect.Value, v reflect.Value) []reflect.Value {
	if v.Type() == syncMapType && v.CanAddr() {
		for key, value := range (*sync.Map)(v.Addr().UnsafePointer()).Range {
			parts = append(parts, reflect.ValueOf(key), reflect.ValueOf(value))
		}
		return parts
	}
	if target := atomicTarget(v.Type()); target != nil {
		return append(parts, reflect.NewAt(target, v.FieldByName("v").UnsafePointer()))
	}

	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		parts = append(parts, v.Elem())
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			parts = append(parts, v.Index(i))
		}
	case reflect.Map:
		for entry := v.MapRange(); entry.Next(); {
			parts = append(parts, entry.Key(), entry.Value())
		}
	case reflect.Struct:
		for _, f := range fieldsOf(v.Type()) {
			if !s.skips(f) {
				parts = append(parts, v.Field(f.Index[0]))
			}
		}
	}
	return parts
}

// atomicTarget returns the T of an atomic.Pointer[T], and nil for another type.
func atomicTarget(t reflect.Type) reflect.Type {
	if c, elem := classOf(t); c == asPointer && t.Kind() == reflect.Struct {
		return elem
	}
	return nil
}

// mayHold reports whether t reaches an interface, or a wanted type.
func (s *valueSearch) mayHold(t reflect.Type) bool {
	holds, known := s.leads[t]
	if !known {
		holds = s.reaches(t, map[reflect.Type]bool{})
		s.leads[t] = holds
	}
	return holds
}

func (s *valueSearch) reaches(t reflect.Type, seen map[reflect.Type]bool) bool {
	if seen[t] {
		return false
	}
	seen[t] = true

	if t.Kind() == reflect.Interface || t == syncMapType {
		return true
	}
	if target := atomicTarget(t); target != nil {
		return s.reaches(target, seen)
	}

	switch t.Kind() {
	case reflect.Map:
		return s.reaches(t.Key(), seen) || s.reaches(t.Elem(), seen)
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return s.reaches(t.Elem(), seen)
	}
	return s.describe(t) != "" || slices.ContainsFunc(fieldsOf(t), func(f reflect.StructField) bool {
		return !s.skips(f) && s.reaches(f.Type, seen)
	})
}
