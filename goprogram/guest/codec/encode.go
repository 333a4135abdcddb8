package codec

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"time"
	"unicode/utf8"
)

// Append appends the Candid encoding of v to b, without a header.
func (c *Type) Append(b []byte, v reflect.Value) ([]byte, error) {
	return c.AppendWith(b, v, MarshalValue)
}

// AppendWith is like Append, but takes the texts of JSON values from toJSON.
func (c *Type) AppendWith(b []byte, v reflect.Value, toJSON JSONWriter) ([]byte, error) {
	e := encoder{out: b, toJSON: toJSON}
	e.value(c, v)
	return e.out, e.err
}

// AppendText appends s, which must be valid UTF-8, as a Candid text.
func AppendText(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

// encoder keeps the first error, and does nothing from then on.
type encoder struct {
	out    []byte
	depth  int
	err    error
	toJSON JSONWriter
}

func (e *encoder) value(c *Type, v reflect.Value) {
	if e.depth++; e.depth >= maxDepth-2 && e.err == nil { // a reply may wrap the value in a variant and a record
		e.err = fmt.Errorf("a %v has a cycle, or is nested deeper than %d levels", c.typ, maxDepth-3)
	}
	if e.err != nil {
		return
	}
	switch c.class {
	case asBytes:
		e.out = append(binary.AppendUvarint(e.out, uint64(v.Len())), v.Bytes()...)
	case asText:
		e.marshal(v)
	case asJSON:
		e.jsonValue(v)
	case asOneof:
		e.oneof(c, v)
	case asTime:
		t := v.Interface().(time.Time)
		e.value(c.elem, reflect.ValueOf(timeRecord{Sec: t.Unix(), Nsec: uint32(t.Nanosecond())}))
	default: // a record of one field has the bytes of that field, so this serves for a duration too
		e.byKind(c, v)
	}
	e.depth--
}

func (e *encoder) byKind(c *Type, v reflect.Value) {
	switch k := v.Kind(); {
	case k == reflect.Bool:
		e.flag(v.Bool())
	case v.CanInt():
		e.fixed(uint64(v.Int()), c.typ.Size())
	case v.CanUint():
		e.fixed(v.Uint(), c.typ.Size())
	case k == reflect.Float32:
		e.fixed(uint64(math.Float32bits(float32(v.Float()))), 4)
	case k == reflect.Float64:
		e.fixed(math.Float64bits(v.Float()), 8)
	case k == reflect.String:
		e.text(v.String())
	case k == reflect.Pointer:
		if e.flag(!v.IsNil()); !v.IsNil() {
			e.value(c.elem, v.Elem())
		}
	case k == reflect.Struct:
		for _, f := range c.fields {
			e.value(f.typ, v.Field(f.index))
		}
	case k == reflect.Map:
		e.entries(c, v)
	default:
		e.out = binary.AppendUvarint(e.out, uint64(v.Len()))
		for i := range v.Len() {
			e.value(c.elem, v.Index(i))
		}
	}
}

// oneof encodes an optional variant. Like protobuf, it takes a nil case for no case.
func (e *encoder) oneof(c *Type, v reflect.Value) {
	isSet := !v.IsNil() && !v.Elem().IsNil()
	if e.flag(isSet); !isSet {
		return
	}

	i := slices.IndexFunc(c.fields, func(f field) bool { return f.wrapper == v.Elem().Type() })
	if i < 0 {
		e.err = fmt.Errorf("a %v is no case of its oneof", v.Elem().Type())
		return
	}
	e.out = binary.AppendUvarint(e.out, uint64(i))
	e.depth++
	e.value(c.fields[i].typ, v.Elem().Elem().Field(0))
	e.depth--
}

func (e *encoder) flag(set bool) {
	if e.out = append(e.out, 0); set {
		e.out[len(e.out)-1] = 1
	}
}

func (e *encoder) fixed(bits uint64, size uintptr) {
	e.out = binary.LittleEndian.AppendUint64(e.out, bits)[:len(e.out)+int(size)]
}

func (e *encoder) text(s string) {
	if !utf8.ValidString(s) {
		e.err = fmt.Errorf("the string %.40q is not UTF-8: return a []byte", s)
	}
	e.out = AppendText(e.out, s)
}

func (e *encoder) marshal(v reflect.Value) {
	if !v.CanInterface() {
		e.err = errors.New("an embedded " + v.Type().String() + " is not exported")
		return
	}
	p := reflect.New(v.Type()) // the method may have a pointer receiver
	p.Elem().Set(v)
	text, err := p.Interface().(textCodec).MarshalText()
	if e.text(string(text)); err != nil {
		e.err = err
	}
}

// entries encodes a map in the order of its keys, so that equal maps give equal replies.
func (e *encoder) entries(c *Type, m reflect.Value) {
	type entry struct {
		key  reflect.Value
		data []byte
	}
	out, entries := e.out, make([]entry, 0, m.Len())
	for it := m.MapRange(); it.Next() && e.err == nil; {
		key := it.Key()
		e.out, e.depth = nil, e.depth+1
		e.value(c.key, key)
		e.value(c.elem, it.Value())
		entries, e.depth = append(entries, entry{key: key, data: e.out}), e.depth-1
	}
	slices.SortFunc(entries, func(a, b entry) int { return cmp.Or(compare(a.key, b.key), bytes.Compare(a.data, b.data)) })
	e.out = binary.AppendUvarint(out, uint64(len(entries)))
	for _, en := range entries {
		e.out = append(e.out, en.data...)
	}
}

// compare orders two numbers or strings. It returns 0 for other values.
func compare(a, b reflect.Value) int {
	switch {
	case a.CanInt():
		return cmp.Compare(a.Int(), b.Int())
	case a.CanUint():
		return cmp.Compare(a.Uint(), b.Uint())
	case a.CanFloat():
		return cmp.Compare(a.Float(), b.Float())
	case a.Kind() == reflect.String:
		return cmp.Compare(a.String(), b.String())
	}
	return 0
}
