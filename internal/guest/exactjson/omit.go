package exactjson

import (
	"encoding/json"
	"reflect"
)

// zeroReporter is a type that decides itself whether omitzero omits it.
type zeroReporter interface{ IsZero() bool }

// isOmitted reports whether encoding/json leaves the field out if it has the value v.
func (f *jsonField) isOmitted(v reflect.Value) bool {
	return (f.omitsEmpty && isEmptyInJSON(v)) || (f.omitsZero && isZeroInJSON(v))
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

// isZeroInJSON reports whether omitzero omits v. Like encoding/json, it does not call IsZero on a nil pointer.
func isZeroInJSON(v reflect.Value) bool {
	switch t := v.Type(); {
	case !v.CanInterface(): // an unexported struct, embedded under a name
		return v.IsZero()
	case implements[zeroReporter](t):
		held := reflect.ValueOf(v.Interface())
		isNil := !held.IsValid() || (held.Kind() == reflect.Pointer && held.IsNil())
		return isNil || held.Interface().(zeroReporter).IsZero()
	case implements[zeroReporter](reflect.PointerTo(t)):
		return pointerTo(v).(zeroReporter).IsZero()
	}
	return v.IsZero()
}
