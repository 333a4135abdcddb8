package exactjson

import (
	"bytes"
	jsonv2 "encoding/json/v2"
	"reflect"
	"slices"
)

// checkInheritedMarshaler returns an error if the struct v writes only one embedded field, and so loses another.
// Reflection does not tell an inherited method from a declared one, but their effects do.
func checkInheritedMarshaler(v reflect.Value, s *shape) error {
	if s.embeddedWriters == nil {
		return nil
	}

	v = addressable(v)
	for _, embedded := range s.embeddedWriters {
		sent := otherFieldsWithValues(v, s, embedded.Index)
		writer, err := v.FieldByIndexErr(embedded.Index)
		if sent == nil || err != nil {
			continue
		}

		whole, _ := jsonv2.Marshal(pointerTo(v), writing) // it has been written before
		if !bytes.Equal(whole, marshalOrNil(pointerTo(writer))) {
			continue
		}

		// A nullable type writes only its embedded value too, and sets its flag when it reads that.
		read := otherFieldsWithValues(unmarshalOrZero(whole, s.typ), s, embedded.Index)
		if i := slices.IndexFunc(sent, func(path string) bool { return !slices.Contains(read, path) }); i >= 0 {
			return changed(s.typ, "it writes only the embedded %s, which leaves the field %s out: give the embedded "+
				"field a name", embedded.Name, sent[i])
		}
	}
	return nil
}

// otherFieldsWithValues returns the fields of the struct v that encoding/json would write, that are not zero, and that
// are outside the field except.
func otherFieldsWithValues(v reflect.Value, s *shape, except []int) (paths []string) {
	for _, f := range s.fields {
		part, err := v.FieldByIndexErr(f.index)
		if !f.isWithin(except) && err == nil && !part.IsZero() {
			paths = append(paths, f.path)
		}
	}
	return paths
}

// marshalOrNil returns the JSON of a value that the program has not asked for, or nil if its marshaler fails or panics.
func marshalOrNil(pointer any) []byte {
	defer func() { _ = recover() }()
	text, _ := jsonv2.Marshal(pointer, writing)
	return text
}

// unmarshalOrZero returns the value of type t that text has, as far as its unmarshaler gets without an error or a panic.
func unmarshalOrZero(text []byte, t reflect.Type) (v reflect.Value) {
	defer func() { _ = recover() }()
	v = reflect.New(t).Elem()
	_ = Unmarshal(text, v.Addr().Interface())
	return v
}
