package exactjson

import (
	"encoding/json"
	"reflect"
)

// zeroReporter is a type that decides itself whether omitzero omits it.
type zeroReporter interface{ IsZero() bool }

// isOmitted reports whether encoding/json leaves the field out if it has the value v.
func (f *jsonField) isOmitted(v reflect.Value) bool {
	return (f.omitsEmpty && isEmptyInJSON(v)) || (f.isZero != nil && f.isZero(v))
}

// supportsOmitZero reports whether encoding/json knows the option omitzero, which it ignores before Go 1.24.
func supportsOmitZero() bool {
	var probe struct {
		N int `json:",omitzero"`
	}
	text, _ := json.Marshal(probe)
	return string(text) == "{}"
}

// isEmptyInJSON reports whether omitempty omits v.
func isEmptyInJSON(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Array, reflect.Map, reflect.Slice, reflect.String:
		return v.Len() == 0
	case reflect.Pointer, reflect.Interface:
		return v.IsNil()
	}
	isBoolOrReal := v.Kind() <= reflect.Float64
	return isBoolOrReal && v.IsZero()
}

// zeroTestOf returns the function that reports whether omitzero omits a value of the field. It is chosen once per
// field, since looking for a method costs more than writing most values.
func zeroTestOf(field reflect.StructField) func(reflect.Value) bool {
	switch t := field.Type; {
	case !field.IsExported(): // a struct that is embedded under a name, whose methods reflection cannot call
	case t.Kind() == reflect.Pointer || t.Kind() == reflect.Interface:
		if implements[zeroReporter](t) {
			return isNilOrReportsZero
		}
	case implements[zeroReporter](reflect.PointerTo(t)):
		return func(v reflect.Value) bool { return pointerTo(v).(zeroReporter).IsZero() }
	}
	return reflect.Value.IsZero
}

// isNilOrReportsZero reports whether v is nil, holds a nil pointer, or has an IsZero method that returns true.
func isNilOrReportsZero(v reflect.Value) bool {
	held := reflect.ValueOf(v.Interface())
	isNil := !held.IsValid() || (held.Kind() == reflect.Pointer && held.IsNil())
	return isNil || held.Interface().(zeroReporter).IsZero()
}
