package exactjson

import (
	"bytes"
	jsonv2 "encoding/json/v2"
	"reflect"
	"slices"
)

// inheritedMarshaler returns an error if the struct v writes only one embedded field, and another field is lost by that.
// Reflection does not tell an inherited method from a declared one, but their effects do.
func (c *checker) inheritedMarshaler(v reflect.Value, s *shape) error {
	if s.embeddedWriters == nil || slices.Contains(c.declaring, s) {
		return nil
	}

	v = addressable(v)
	for _, embedded := range s.embeddedWriters {
		lost := otherFieldWithValue(v, s, embedded.Index)
		writer, err := v.FieldByIndexErr(embedded.Index)
		if lost == "" || err != nil {
			continue
		}

		whole, _ := jsonv2.Marshal(pointerTo(v), writing) // it has been written before
		if !bytes.Equal(whole, marshalOrNil(pointerTo(writer))) {
			continue
		}

		// A nullable type writes only its embedded value too, and sets its flag when it reads that.
		if s.reads() && otherFieldWithValue(unmarshalOrZero(whole, s.typ), s, embedded.Index) != "" {
			c.declaring = append(c.declaring, s)
			return nil
		}
		return changed(s.typ, "it has the marshaler of the embedded %s, which leaves the field %s out: give the "+
			"embedded field a name", embedded.Name, lost)
	}
	return nil
}

// otherFieldWithValue returns the name of a field of the struct v that encoding/json would write, that is not zero, and
// that is outside the field except. It returns "" if there is none.
func otherFieldWithValue(v reflect.Value, s *shape, except []int) string {
	for _, f := range s.fields {
		part, err := v.FieldByIndexErr(f.index)
		if !f.isWithin(except) && err == nil && !part.IsZero() {
			return f.path
		}
	}
	return ""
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
