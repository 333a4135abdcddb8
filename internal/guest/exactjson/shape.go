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
	name, options string
	index         []int
	rank          int // among fields of one name, only the lowest is sent
}

func (f *jsonField) has(option string) bool {
	return strings.Contains(","+f.options+",", ","+option+",")
}

// jsonShapes has a *jsonShape for each reflect.Type.
var jsonShapes sync.Map

func shapeOf(t reflect.Type) *jsonShape {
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
		f := jsonField{index: append(slices.Clip(index), i), rank: 2 * len(index)}
		f.name, f.options, _ = strings.Cut(tag, ",")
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
