package command

import (
	"bytes"
	"encoding/binary"
	"math"
	"math/bits"
	"slices"
	"time"
)

// This file writes the format that the documentation of encoding/gob describes. That package cannot serve: it numbers
// types in the order in which a process first meets them, so its bytes would differ between runs.

// The IDs of gob's own types, and the first one that is free in every version of Go.
const (
	gobBool      = 1
	gobInt       = 2
	gobUint      = 3
	gobFloat     = 4
	gobBytes     = 5
	gobString    = 6
	gobInterface = 8
	gobFirstID   = 65
)

// The fields of gob's wireType.
const gobArrayT, gobSliceT, gobStructT, gobMapT, gobEncoderT = 0, 1, 2, 3, 4

var gobBasicIDs = map[Kind]int{Bool: gobBool, Int: gobInt, Duration: gobInt, Uint: gobUint, Float: gobFloat,
	Bytes: gobBytes, String: gobString}

// gobTypes has the definitions with which a stream begins.
type gobTypes struct {
	ids         map[*Shape]int
	definitions []byte
	count       int
}

// defineGob defines all types at once, also those of interfaces, which a gob.Encoder would define on first use.
func defineGob(fields []Field) *gobTypes {
	t := &gobTypes{ids: map[*Shape]int{}}
	for _, f := range fields {
		t.define(f.Shape)
	}
	return t
}

// define returns the ID of a shape's type.
func (t *gobTypes) define(s *Shape) (id int) {
	// Each of these is a further field of the type's description, so its number differs from the last by 1.
	nextInt := func(b []byte, n int) []byte { return appendGobInt(append(b, 1), int64(n)) }

	switch {
	case s.Kind == Pointer:
		id = t.define(s.Elem)
	case s.Kind == Choice:
		for _, f := range s.Fields {
			t.define(f.Shape)
		}
		id = gobInterface
	case s.Kind == Time:
		id = t.add(gobEncoderT, nil)
	case s.Kind == Bytes && s.Len > 0:
		id = t.add(gobArrayT, nextInt(nextInt(nil, gobUint), s.Len))
	case s.Kind == List && s.Len > 0:
		id = t.add(gobArrayT, nextInt(nextInt(nil, t.define(s.Elem)), s.Len))
	case s.Kind == List:
		id = t.add(gobSliceT, nextInt(nil, t.define(s.Elem)))
	case s.Kind == Map:
		key := nextInt(nil, t.define(s.Elem.Fields[0].Shape))
		id = t.add(gobMapT, nextInt(key, t.define(s.Elem.Fields[1].Shape)))
	case s.Kind == Struct:
		list := appendGobUint([]byte{1}, uint64(len(s.Fields)))
		for _, f := range s.Fields {
			list = append(nextInt(appendGobString(append(list, 1), f.Wire), t.define(f.Shape)), 0)
		}
		id = t.add(gobStructT, list)
	default:
		id = gobBasicIDs[s.Kind]
	}

	t.ids[s] = id
	return id
}

// add defines a type of one of the kinds in wireType. rest has the fields that follow its CommonType.
func (t *gobTypes) add(kind byte, rest []byte) (id int) {
	id = gobFirstID + t.count
	t.count++

	// The CommonType has no name, so its first field is Id.
	common := append(appendGobInt([]byte{2}, int64(id)), 0)
	message := slices.Concat(appendGobInt(nil, int64(-id)), []byte{kind + 1, 1}, common, rest, []byte{0, 0})
	t.definitions = appendGobString(t.definitions, string(message))
	return id
}

func appendGobUint(b []byte, n uint64) []byte {
	if n < 0x80 {
		return append(b, byte(n))
	}
	size := (bits.Len64(n) + 7) / 8
	return append(append(b, byte(-size)), binary.BigEndian.AppendUint64(nil, n)[8-size:]...)
}

func appendGobInt(b []byte, n int64) []byte { return appendGobUint(b, zigzag(n)) }

func appendGobString(b []byte, s string) []byte {
	return append(appendGobUint(b, uint64(len(s))), s...)
}

func zigzag(n int64) uint64   { return uint64(n<<1) ^ uint64(n>>63) }
func unzigzag(n uint64) int64 { return int64(n>>1) ^ -int64(n&1) }

func encodeGob(fields []Field, values []any) []byte {
	t := defineGob(fields)
	b := t.definitions
	for i, f := range fields {
		message := t.appendAlone(appendGobInt(nil, int64(t.ids[f.Shape])), f.Shape, values[i])
		b = appendGobString(b, string(message))
	}
	return b
}

// appendAlone appends a value that is not part of another. Unless it is a struct, it is written like a field.
func (t *gobTypes) appendAlone(b []byte, s *Shape, v any) []byte {
	if s.pointee().Kind != Struct {
		b = append(b, 0)
	}
	return t.append(b, s, v)
}

func (s *Shape) pointee() *Shape {
	if s.Kind == Pointer {
		return s.Elem
	}
	return s
}

func (t *gobTypes) append(b []byte, s *Shape, v any) []byte {
	// Only a field can be nil.
	s = s.pointee()
	if v == nil {
		v = s.zero()
	}

	switch s.Kind {
	case Bool:
		return append(b, flag(v.(bool)))
	case Int, Duration:
		return appendGobInt(b, v.(int64))
	case Uint:
		return appendGobUint(b, v.(uint64))
	case Float:
		return appendGobUint(b, bits.ReverseBytes64(math.Float64bits(v.(float64))))
	case Time:
		data, _ := v.(time.Time).GobEncode() // only a time zone can fail
		return appendGobString(b, string(data))
	case List:
		b = appendGobUint(b, uint64(len(s.items(v))))
		for _, item := range s.items(v) {
			b = t.append(b, s.Elem, item)
		}
		return b
	case Map:
		b = appendGobUint(b, uint64(len(v.([]any))))
		for _, entry := range v.([]any) {
			for i, f := range s.Elem.Fields {
				b = t.append(b, f.Shape, entry.([]any)[i])
			}
		}
		return b
	case Struct:
		return t.appendStruct(b, s, v.([]any))
	case Choice:
		return t.appendInterface(b, s, v)
	}

	if s.Len == 0 {
		return appendGobString(b, v.(string))
	}
	b = appendGobUint(b, uint64(s.Len))
	for _, n := range s.byteArray(v) {
		b = appendGobUint(b, uint64(n))
	}
	return b
}

func (t *gobTypes) appendStruct(b []byte, s *Shape, values []any) []byte {
	last := -1
	for i, f := range s.Fields {
		if !f.Shape.isAbsent(values[i]) && !isZeroScalar(f.Shape.pointee(), values[i]) {
			b = t.append(appendGobUint(b, uint64(i-last)), f.Shape, values[i])
			last = i
		}
	}
	return append(b, 0)
}

// isZeroScalar reports whether v is false, 0 or "". Neither gob nor protobuf sends such a field.
func isZeroScalar(s *Shape, v any) bool {
	_, isBasic := gobBasicIDs[s.Kind]
	return isBasic && s.Len == 0 && v == s.zero()
}

func (t *gobTypes) appendInterface(b []byte, s *Shape, v any) []byte {
	c, isSet := v.(choice)
	if !isSet {
		return appendGobString(b, "")
	}
	f := s.Fields[c.index]
	b = appendGobInt(appendGobString(b, f.Wire), int64(t.ids[f.Shape]))
	return appendGobString(b, string(t.appendAlone(nil, f.Shape, c.value)))
}

func decodeGob(fields []Field, data []byte) []any {
	data, ok := bytes.CutPrefix(data, defineGob(fields).definitions)
	if !ok {
		return nil
	}

	r, values := gobReader{data}, []any{}
	for _, f := range fields {
		r.uint() // the message's length
		r.uint() // its type
		values = append(values, r.alone(f.Shape))
	}
	return values
}

// gobReader reads zeros after the end of its data. Such a value encodes differently.
type gobReader struct{ data []byte }

func (r *gobReader) take(n uint64) []byte {
	taken := r.data[:min(n, uint64(len(r.data)))]
	r.data = r.data[len(taken):]
	return taken
}

func (r *gobReader) uint() (n uint64) {
	first := byte(fixed(r.take(1)))
	if first < 0x80 {
		return uint64(first)
	}
	for _, b := range r.take(uint64(-first)) {
		n = n<<8 | uint64(b)
	}
	return n
}

// count reads the length of a list, whose elements each take at least a byte.
func (r *gobReader) count() int { return int(min(r.uint(), uint64(len(r.data)))) }

func (r *gobReader) alone(s *Shape) any {
	if s.pointee().Kind != Struct {
		r.uint()
	}
	return r.value(s)
}

func (r *gobReader) value(s *Shape) any {
	switch s = s.pointee(); s.Kind {
	case Bool:
		return r.uint() == 1
	case Int:
		return signExtended(uint64(unzigzag(r.uint())), s.Bits)
	case Duration:
		return unzigzag(r.uint())
	case Uint:
		return fixed(appendFixed(nil, r.uint(), s.Bits))
	case Float:
		return math.Float64frombits(bits.ReverseBytes64(r.uint()))
	case Time:
		var t time.Time
		_ = t.GobDecode(r.take(r.uint())) // see gobReader
		return t.UTC()
	case List, Map:
		return r.list(s)
	case Struct:
		return r.fields(s)
	case Choice:
		return r.interfaceValue(s)
	}

	if s.Len == 0 {
		return string(r.take(r.uint()))
	}
	array := make([]byte, r.count())
	for i := range array {
		array[i] = byte(r.uint())
	}
	return string(array)
}

func (r *gobReader) list(s *Shape) []any {
	items := []any{}
	for n := r.count(); n > 0 && len(r.data) > 0; n-- {
		if s.Kind == Map {
			items = append(items, []any{r.value(s.Elem.Fields[0].Shape), r.value(s.Elem.Fields[1].Shape)})
		} else {
			items = append(items, r.value(s.Elem))
		}
	}
	return items
}

func (r *gobReader) fields(s *Shape) []any {
	values := zeros(s.Fields)
	for i := -1; ; {
		delta := r.uint()
		if delta == 0 || delta >= uint64(len(values)-i) {
			return values
		}
		i += int(delta)
		values[i] = r.value(s.Fields[i].Shape)
	}
}

func (r *gobReader) interfaceValue(s *Shape) any {
	name := string(r.take(r.uint()))
	i := slices.IndexFunc(s.Fields, func(f Field) bool { return f.Wire == name })
	if i < 0 {
		return nil
	}

	r.uint() // its type
	r.uint() // its length
	return choice{i, r.alone(s.Fields[i].Shape)}
}
