package exactjson

import (
	"encoding"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"sync"
)

// jsonShape says how encoding/json treats the values of a type.
type jsonShape struct {
	marshals, unmarshals bool // a pointer to the value has such a method
	needsAddress         bool // only the pointer has the marshaler
	isTextKey            bool // UnmarshalText reads it as a map's key
	fields               []jsonField
}

// jsonField is a field that a struct sends, or that it promotes from an embedded struct.
type jsonField struct {
	name  string
	index []int
	rank  int // among fields of one name, only the lowest is sent

	isQuoted   bool                     // the option string
	omitsEmpty bool                     // the option omitempty
	isZero     func(reflect.Value) bool // the test of the option omitzero; nil without it, or before Go 1.24
}

// These have the results of shapeOf and maySkipMarshaler, by reflect.Type.
var jsonShapes, skippingTypes sync.Map

var shapeWithoutMethods jsonShape

func shapeOf(t reflect.Type) *jsonShape {
	if t.Kind() != reflect.Struct && t.PkgPath() == "" { // such as string or []T; that is faster than the map
		return &shapeWithoutMethods
	}
	if s, found := jsonShapes.Load(t); found {
		return s.(*jsonShape)
	}

	pointer := reflect.PointerTo(t)
	_, readsStream := pointer.MethodByName("UnmarshalJSONFrom") // from Go 1.27 on
	s := &jsonShape{marshals: marshalerOf(pointer) != ""}
	s.needsAddress = s.marshals && marshalerOf(t) != marshalerOf(pointer)
	s.isTextKey = implements[encoding.TextUnmarshaler](pointer)
	s.unmarshals = readsStream || implements[json.Unmarshaler](pointer) || s.isTextKey

	if t.Kind() == reflect.Struct {
		all := declaredFields(t, nil, nil)
		for i := range all {
			isHidden := false
			for j := range all {
				isHidden = isHidden || (j != i && all[j].name == all[i].name && all[j].rank <= all[i].rank)
			}
			if !isHidden {
				s.fields = append(s.fields, all[i])
			}
		}
	}
	jsonShapes.Store(t, s)
	return s
}

// maySkipMarshaler reports whether a value of the pointer type t can have a marshaler that encoding/json skips, or a
// map with a marshaler for its keys.
func maySkipMarshaler(t reflect.Type) bool {
	if skips, found := skippingTypes.Load(t); found {
		return skips.(bool)
	}

	seen := map[[2]any]bool{}
	var visit func(t reflect.Type, hasAddress bool) bool
	visit = func(t reflect.Type, hasAddress bool) bool {
		if seen[[2]any{t, hasAddress}] {
			return false
		}
		seen[[2]any{t, hasAddress}] = true

		switch shape, kind := shapeOf(t), t.Kind(); {
		case shape.marshals:
			return shape.needsAddress && !hasAddress
		case kind == reflect.Map:
			return shapeOf(t.Key()).marshals || visit(t.Elem(), false)
		case kind == reflect.Pointer || kind == reflect.Slice || kind == reflect.Array:
			return visit(t.Elem(), hasAddress || kind != reflect.Array)
		default:
			return kind == reflect.Interface || slices.ContainsFunc(shape.fields, func(f jsonField) bool {
				return visit(t.FieldByIndex(f.index).Type, hasAddress)
			})
		}
	}

	skips := visit(t, true)
	skippingTypes.Store(t, skips)
	return skips
}

// marshalerOf returns the name of the method of t that encoding/json prefers, or "".
func marshalerOf(t reflect.Type) string {
	switch _, writesStream := t.MethodByName("MarshalJSONTo"); {
	case writesStream:
		return "MarshalJSONTo"
	case implements[json.Marshaler](t):
		return "MarshalJSON"
	case implements[encoding.TextMarshaler](t):
		return "MarshalText"
	}
	return ""
}

func implements[I any](t reflect.Type) bool { return t.Implements(reflect.TypeOf((*I)(nil)).Elem()) }

// declaredFields returns the visible fields of the struct t, which the outer ones embed at index.
func declaredFields(t reflect.Type, index []int, outer []reflect.Type) (fields []jsonField) {
	if slices.ContainsFunc(outer, func(o reflect.Type) bool { return o == t }) {
		return nil
	}

	for i := 0; i < t.NumField(); i++ {
		declared := t.Field(i)
		inner := declared.Type
		if inner.Kind() == reflect.Pointer {
			inner = inner.Elem()
		}
		embedsStruct := declared.Anonymous && inner.Kind() == reflect.Struct

		tag := declared.Tag.Get("json")
		parts := strings.Split(tag, ",")
		f := jsonField{name: parts[0], index: append(slices.Clip(index), i), rank: 2 * len(index)}
		f.isQuoted = slices.Contains(parts[1:], "string")
		f.omitsEmpty = slices.Contains(parts[1:], "omitempty")
		if slices.Contains(parts[1:], "omitzero") && supportsOmitZero() {
			f.isZero = zeroTestOf(declared)
		}

		switch {
		case tag == "-" || !(declared.IsExported() || embedsStruct):
		case f.name != "":
			fields = append(fields, f)
		case embedsStruct:
			fields = append(fields, declaredFields(inner, f.index, append(outer, t))...)
		default:
			f.name = declared.Name
			f.rank++ // a tag wins at the same depth
			fields = append(fields, f)
		}
	}
	return fields
}
