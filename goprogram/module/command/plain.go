package command

import (
	"bytes"
	"cmp"
	"encoding/gob"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// A Shape stands for two plain ones, which have no Encoded, Either, Fixed, Constants or Required. The free shape has
// what a generator may choose. The wire shape has what the format around it writes.

// format encodes a list of values of plain shapes. decode returns nil for data that it cannot read.
type format struct {
	encode func(fields []Field, values []any) []byte
	decode func(fields []Field, data []byte) []any
}

var formats = map[Format]format{
	JSON:        {encodeJSON, decodeJSON},
	Gob:         {encodeGob, decodeGob},
	Protobuf:    {encodeProtobuf, decodeProtobuf},
	MessagePack: {encodeMsgpack, decodeMsgpack},
	Verbatim:    {encodeVerbatim, decodeVerbatim},
}

func encodeVerbatim(_ []Field, values []any) []byte {
	if len(values) == 0 {
		return nil
	}
	return []byte(values[0].(string))
}

func decodeVerbatim(fields []Field, data []byte) []any { return []any{string(data)}[:len(fields)] }

// free returns the shape of the values that a generator chooses.
func (s *Shape) free() *Shape {
	plain := &Shape{Kind: s.Kind, Bits: s.Bits, Examples: s.Examples, Samples: s.Samples, declared: s.declared}
	switch {
	case s.Fixed != nil:
		return &Shape{Kind: nothing}
	case s.Required:
		return s.Elem.free()
	case s.Constants != nil:
		cases := &Shape{Kind: Choice}
		for i := range s.Constants {
			cases.Fields = append(cases.Fields, Field{Wire: "is_" + strconv.Itoa(i), Shape: &Shape{Kind: nothing}})
		}
		cases.Fields = append(cases.Fields, Field{Wire: "other", Shape: plain})
		return cases
	case s.Kind == Encoded || s.hasOneCase():
		plain.Kind = Struct
	case s.Kind == Either:
		plain.Kind = Choice
	}

	if s.Elem != nil {
		plain.Elem = s.Elem.free()
	}
	plain.Fields = freeFields(s.Fields)
	return plain
}

func (s *Shape) hasOneCase() bool {
	return (s.Kind == Choice || s.Kind == Either) && len(s.Fields) == 1
}

// toPlain returns the wire shape of s. It also prepares the Encoded shapes within s.
func (s *Shape) toPlain() *Shape {
	var fields []Field
	for _, f := range s.Fields {
		f.Shape = f.Shape.toPlain()
		fields = append(fields, f)
	}

	switch s.Kind {
	case Either: // its cases differ only in their values
		return fields[0].Shape
	case Encoded:
		s.wire = fields
		return &Shape{Kind: s.Carrier}
	}

	plain := &Shape{Kind: s.Kind, Name: s.Name, Bits: s.Bits, Len: s.Len, Binary: s.Binary, Any: s.Any,
		Fields: fields, declared: s.declared}
	if s.Elem != nil {
		plain.Elem = s.Elem.toPlain()
	}
	return plain
}

// toWire converts a value of the free shape of s to one of its wire shape.
func (s *Shape) toWire(v any) any {
	switch {
	case s.Fixed != nil:
		return s.Fixed.as(s.Kind)
	case s.Constants != nil:
		if c := v.(choice); c.index < len(s.Constants) {
			return s.Constants[c.index].as(s.Kind)
		}
		return v.(choice).value
	}

	switch s.Kind {
	case Pointer:
		if v != nil || s.Required {
			return s.Elem.toWire(v)
		}
	case List, Map:
		items := slices.Clone(v.([]any))
		for i := range items {
			items[i] = s.Elem.toWire(items[i])
		}
		return items
	case Struct:
		return fieldsToWire(s.Fields, v.([]any))
	case Choice:
		c := s.chosen(v)
		return choice{c.index, s.Fields[c.index].Shape.toWire(c.value)}
	case Either:
		c := s.chosen(v)
		return s.Fields[c.index].Shape.toWire(c.value)
	case Encoded:
		text := string(s.Prefix) + string(formats[s.Format].encode(s.wire, fieldsToWire(s.Fields, v.([]any))))
		if s.Carrier == String {
			return strings.ToValidUTF8(text, "?")
		}
		return text
	}
	return v
}

// chosen returns the case in a free value of a Choice or an Either.
func (s *Shape) chosen(v any) choice {
	if s.hasOneCase() {
		return choice{0, v.([]any)[0]}
	}
	return v.(choice)
}

// choose is the inverse of chosen.
func (s *Shape) choose(index int, value any) any {
	if s.hasOneCase() {
		return []any{value}
	}
	return choice{index, value}
}

func fieldsToWire(fields []Field, values []any) []any {
	wire := make([]any, len(fields))
	for i, f := range fields {
		wire[i] = f.Shape.toWire(values[i])
	}
	return wire
}

// match says which bytes count as a value of an Encoded shape.
type match uint8

const (
	ownEncoding match = iota // only the bytes that toWire returns
	anyEncoding              // also the MessagePack of other encoders
	nearest                  // also their JSON and protobuf, of which the decoders may miss any part
	anyGob                   // also any well-formed gob, which gives no value
	anyFormat                // like nearest, and also the values in their gob
)

// fromWire is the inverse of toWire. It reports whether v is a value of s.
func (s *Shape) fromWire(v any, m match) (_ any, ok bool) {
	switch {
	case s.Fixed != nil:
		return nil, v == s.Fixed.as(s.Kind)
	case s.Constants != nil:
		if i := slices.IndexFunc(s.Constants, func(c Constant) bool { return v == c.as(s.Kind) }); i >= 0 {
			return choice{index: i}, true
		}
		return choice{len(s.Constants), v}, true
	case v == nil:
		return nil, s.Kind == Pointer && !s.Required
	}

	switch s.Kind {
	case Pointer:
		return s.Elem.fromWire(v, m)
	case List, Map:
		items := v.([]any)
		return fieldsFromWire(slices.Repeat([]Field{{Shape: s.Elem}}, len(items)), items, m)
	case Struct:
		return fieldsFromWire(s.Fields, v.([]any), m)
	case Choice:
		c := v.(choice)
		value, ok := s.Fields[c.index].Shape.fromWire(c.value, m)
		return s.choose(c.index, value), ok
	case Either:
		// A lenient decoder would read a string as the number 0, say, so an exact match comes first.
		for _, m := range slices.Compact([]match{min(m, anyEncoding), m}) {
			for i, f := range s.Fields {
				if value, ok := f.Shape.fromWire(v, m); ok {
					return s.choose(i, value), true
				}
			}
		}
		return nil, false
	case Encoded:
		return s.decode([]byte(v.(string)), m)
	}
	return v, true
}

// decode returns the free value in the bytes of an Encoded shape. It may change data.
func (s *Shape) decode(data []byte, m match) (_ any, ok bool) {
	exact := m == ownEncoding || m == anyEncoding && s.Format != MessagePack
	if !exact {
		for i := range min(len(s.Flags), len(data)) {
			data[i] &^= s.Flags[i]
		}
	}

	data, ok = bytes.CutPrefix(data, s.Prefix)
	if !ok {
		return nil, false
	}

	if m == anyGob && s.Format == Gob {
		var discard reflect.Value // the decoder reads the value and drops it
		return nil, gob.NewDecoder(bytes.NewReader(data)).DecodeValue(discard) == nil
	}

	// The decoders are lenient, so only encoding again tells whether the data has this shape and no other.
	format := formats[s.Format]
	if m == anyFormat && s.Format == Gob {
		format.decode = decodeAnyGob
	}
	values := format.decode(s.wire, data)
	if values == nil || exact && !bytes.Equal(format.encode(s.wire, values), data) {
		return nil, false
	}
	return fieldsFromWire(s.Fields, values, m)
}

func fieldsFromWire(fields []Field, wire []any, m match) (_ []any, ok bool) {
	values := make([]any, len(fields))
	for i, f := range fields {
		if values[i], ok = f.Shape.fromWire(wire[i], m); !ok {
			return nil, false
		}
	}
	return values, true
}

// freeFields returns the fields of a free shape. They have the names that the same fields have in replies, since a
// search prefers to reuse a value under the same name.
func freeFields(fields []Field) (free []Field) {
	taken := map[uint32]bool{}
	for i, f := range fields {
		name := cmp.Or(candidName(f.Name), "value")
		for taken[candidID(name)] {
			name += "_" + strconv.Itoa(i)
		}
		taken[candidID(name)] = true
		free = append(free, Field{Wire: name, Shape: f.Shape.free()})
	}
	return free
}
