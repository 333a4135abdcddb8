package remix

import (
	"encoding/json"
	"reflect"
	"slices"
)

// To the search, a json.RawMessage or json.Number is just bytes or a string, so a mutation can make it invalid. A
// program may rely on its validity, so this file detects such arguments, and the search does not send them.

var rawType, numberType = reflect.TypeFor[json.RawMessage](), reflect.TypeFor[json.Number]()

// holdsRawJSON reports whether a value of type t can contain a json.RawMessage or a json.Number.
func holdsRawJSON(t reflect.Type, seen map[reflect.Type]bool) bool {
	if t == rawType || t == numberType {
		return true
	}
	if seen[t] {
		return false
	}
	seen[t] = true

	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		return holdsRawJSON(t.Elem(), seen)
	case reflect.Struct:
		return slices.ContainsFunc(reflect.VisibleFields(t), func(f reflect.StructField) bool {
			return f.IsExported() && holdsRawJSON(f.Type, seen)
		})
	}
	return false
}

// hasInvalidJSON reports whether the generated argument of a call has an invalid json.RawMessage or json.Number.
func (c *step) hasInvalidJSON() bool {
	m := c.method
	if !m.takesRawJSON || c.fixed > 0 {
		return false
	}

	defer func() { _ = recover() }() // the call itself reports the panic of an unmarshaler
	args, err := m.decode(m.args.encode(slices.Clone(m.Header), c.arg))
	return err == nil && slices.ContainsFunc(args, isInvalidJSON)
}

// isInvalidJSON is hasInvalidJSON for a decoded value. An empty json.RawMessage in a struct is an absent field, and so
// valid.
func isInvalidJSON(v reflect.Value) bool {
	switch k := v.Kind(); {
	case v.Type() == rawType:
		return !json.Valid(v.Bytes())
	case v.Type() == numberType:
		_, err := json.Marshal(json.Number(v.String()))
		return err != nil
	case k == reflect.Pointer:
		return !v.IsNil() && isInvalidJSON(v.Elem())
	case k == reflect.Slice || k == reflect.Array || k == reflect.Map:
		for _, elem := range v.Seq2() {
			if isInvalidJSON(elem) {
				return true
			}
		}
	case k == reflect.Struct:
		for i := range v.NumField() {
			f, declared := v.Field(i), v.Type().Field(i)
			isAbsent := f.Type() == rawType && f.Len() == 0
			if isVisible := declared.IsExported() || declared.Anonymous; isVisible && !isAbsent && isInvalidJSON(f) {
				return true
			}
		}
	}
	return false
}
