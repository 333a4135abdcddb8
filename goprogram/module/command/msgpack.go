package command

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-msgpack/v2/codec"
)

// This file writes the MessagePack that all supported libraries read, whatever their encoders are set to: a struct is
// a map, and bytes have the type bin. It also reads what those encoders write, for Method.Recognize.

var msgpackHandle = func() *codec.MsgpackHandle {
	h := &codec.MsgpackHandle{WriteExt: true}
	h.Raw = true
	return h
}()

// msgpackMap has keys and values in turn. Unlike a Go map, it keeps their order.
type msgpackMap []any

// MapBySlice makes the library encode the slice as a map.
func (msgpackMap) MapBySlice() {}

func encodeMsgpack(fields []Field, values []any) (data []byte) {
	for i, f := range fields {
		var encoded []byte
		codec.NewEncoderBytes(&encoded, msgpackHandle).MustEncode(msgpackValue(f.Shape, values[i]))
		data = append(data, encoded...)
	}
	return data
}

// msgpackValue returns a value that the library writes as the program's decoder expects v.
func msgpackValue(s *Shape, v any) any {
	switch s = s.pointee(); {
	case v == nil || s.Kind == RawMessagePack && v == "":
		return nil
	case s.Kind == RawMessagePack:
		return codec.Raw(v.(string))
	case s.Kind == Float && s.Bits == 32:
		return float32(v.(float64))
	case s.Kind == Bytes && s.Len > 0:
		return s.byteArray(v)
	case s.Kind == Bytes:
		return []byte(v.(string))
	case s.Kind == Time:
		return msgpackTime(s, v.(time.Time))
	case s.Kind == List:
		items := []any{}
		for _, item := range s.items(v) {
			items = append(items, msgpackValue(s.Elem, item))
		}
		return items
	case s.Kind == Map:
		return msgpackEntries(s.Elem, v.([]any))
	case s.Kind == Struct:
		return msgpackStruct(s, v.([]any))
	}
	return v
}

// msgpackTimestamp is the type of the timestamp extension, -1.
const msgpackTimestamp = 0xff

func msgpackTime(s *Shape, t time.Time) any {
	switch {
	case s.Binary:
		data, _ := t.MarshalBinary() // only a time zone can fail
		return string(data)
	case t.IsZero(): // the library would write nil, which differs for a pointer
		nanoseconds := make([]byte, 4)
		return &codec.RawExt{Tag: msgpackTimestamp, Data: binary.BigEndian.AppendUint64(nanoseconds, uint64(t.Unix()))}
	}
	return t
}

// msgpackEntries leaves out repeated keys. No Go map has them, and package codec refuses some.
func msgpackEntries(entry *Shape, entries []any) msgpackMap {
	pairs := msgpackMap{}
	seen := map[string]bool{}
	for _, e := range entries {
		pair := e.([]any)
		key := encodeMsgpack(entry.Fields[:1], pair)
		if !seen[string(key)] {
			seen[string(key)] = true
			pairs = append(pairs, codec.Raw(key), msgpackValue(entry.Fields[1].Shape, pair[1]))
		}
	}
	return pairs
}

func msgpackStruct(s *Shape, values []any) msgpackMap {
	pairs := msgpackMap{}
	for i, f := range s.Fields {
		isNilSlice := f.Shape.Kind == Bytes && f.Shape.Len == 0 && values[i] == ""
		if !isNilSlice && !f.Shape.isAbsent(values[i]) {
			pairs = append(pairs, f.Wire, msgpackValue(f.Shape, values[i]))
		}
	}
	return pairs
}

// decodeMsgpack returns nil if a value does not fit its shape, or if bytes are left over. It skips unknown fields.
func decodeMsgpack(fields []Field, data []byte) []any {
	r := &msgpackReader{decoder: codec.NewDecoderBytes(nil, msgpackHandle)}
	values := []any{}
	for _, f := range fields {
		// Skipping over the value first verifies all lengths within it, before any is used to allocate.
		raw := readMsgpack[codec.Raw](r, data)
		if r.failed {
			return nil
		}
		data = data[r.decoder.NumBytesRead():]
		values = append(values, r.value(f.Shape, raw))
	}

	if r.failed || len(data) > 0 {
		return nil
	}
	return values
}

// msgpackReader decodes one level of a value at a time. After a failure, its results are meaningless.
type msgpackReader struct {
	decoder *codec.Decoder
	failed  bool
}

func (r *msgpackReader) require(ok bool) { r.failed = r.failed || !ok }

func readMsgpack[T any](r *msgpackReader, data []byte) (v T) {
	r.require(len(data) > 0)
	if !r.failed {
		r.decoder.ResetBytes(data)
		r.require(r.decoder.Decode(&v) == nil)
	}
	return v
}

// value returns the value of s in raw, which is empty for nil.
func (r *msgpackReader) value(s *Shape, raw codec.Raw) any {
	if len(raw) == 0 {
		return s.zero()
	}

	switch s = s.pointee(); s.Kind {
	case Bool:
		return readMsgpack[bool](r, raw)
	case Int:
		n := readMsgpack[int64](r, raw)
		r.require(n == signExtended(uint64(n), s.Bits))
		return n
	case Duration:
		return readMsgpack[int64](r, raw)
	case Uint:
		n := readMsgpack[uint64](r, raw)
		r.require(n>>s.Bits == 0)
		return n
	case Float:
		return readMsgpack[float64](r, raw)
	case String:
		return strings.ToValidUTF8(r.text(s, raw), "\uFFFD") // Candid has no other text
	case Bytes:
		return readMsgpack[string](r, raw)
	case Time:
		return r.time(s, raw)
	case RawMessagePack:
		return string(raw)
	case Struct:
		return r.fields(s, raw)
	}
	return r.list(s, raw)
}

func (r *msgpackReader) text(s *Shape, raw codec.Raw) string {
	if s.Any {
		return fmt.Sprint(readMsgpack[any](r, raw))
	}
	return readMsgpack[string](r, raw)
}

func (r *msgpackReader) time(s *Shape, raw codec.Raw) time.Time {
	if !s.Binary {
		return readMsgpack[time.Time](r, raw).UTC()
	}

	var t time.Time
	r.require(t.UnmarshalBinary(readMsgpack[[]byte](r, raw)) == nil)
	return t.UTC()
}

// parts returns the elements of an array, or the keys and values of a map in turn.
func (r *msgpackReader) parts(raw codec.Raw) (parts []codec.Raw, isMap bool) {
	const fixMap, map16, map32 = 0x80, 0xde, 0xdf
	parts = readMsgpack[[]codec.Raw](r, raw)
	if r.failed {
		return nil, false
	}
	return parts, raw[0]&0xf0 == fixMap || raw[0] == map16 || raw[0] == map32
}

func (r *msgpackReader) list(s *Shape, raw codec.Raw) []any {
	parts, isMap := r.parts(raw)
	r.require(isMap == (s.Kind == Map))

	items := []any{}
	for len(parts) > 0 && !r.failed {
		if isMap {
			key, elem := s.Elem.Fields[0].Shape, s.Elem.Fields[1].Shape
			items = append(items, []any{r.value(key, parts[0]), r.value(elem, parts[1])})
			parts = parts[2:]
		} else {
			items = append(items, r.value(s.Elem, parts[0]))
			parts = parts[1:]
		}
	}
	return items
}

func (r *msgpackReader) fields(s *Shape, raw codec.Raw) []any {
	values := zeros(s.Fields)
	parts, isMap := r.parts(raw)
	if !isMap {
		for i, f := range s.Fields {
			if f.Number >= 1 && f.Number <= len(parts) {
				values[i] = r.value(f.Shape, parts[f.Number-1])
			}
		}
		return values
	}

	for pair := range slices.Chunk(parts, 2) {
		name := readMsgpack[string](r, pair[0])
		if i := slices.IndexFunc(s.Fields, func(f Field) bool { return f.Wire == name }); i >= 0 {
			values[i] = r.value(s.Fields[i].Shape, pair[1])
		}
	}
	return values
}
