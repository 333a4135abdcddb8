package command

import (
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
)

// wireTypes maps the encodings in the tags of generated structs to their wire types.
var wireTypes = map[string]protowire.Type{
	"varint": protowire.VarintType, "zigzag32": protowire.VarintType, "zigzag64": protowire.VarintType,
	"fixed32": protowire.Fixed32Type, "fixed64": protowire.Fixed64Type, "bytes": protowire.BytesType,
}

// encodeProtobuf encodes the only value, which is a struct.
func encodeProtobuf(fields []Field, values []any) []byte {
	return appendMessage(nil, fields[0].Shape, values[0].([]any))
}

func appendMessage(b []byte, s *Shape, values []any) []byte {
	for i, f := range s.Fields {
		switch v := values[i]; {
		case v == nil || isZeroScalar(f.Shape, v):
		case f.Shape.Kind == Choice:
			chosen := f.Shape.Fields[v.(choice).index]
			b = appendField(b, chosen, chosen.Shape, v.(choice).value)
		case f.Shape.Kind == List || f.Shape.Kind == Map:
			// Parsers accept repeated numbers unpacked, however they are declared.
			for _, item := range v.([]any) {
				b = appendField(b, f, f.Shape.Elem, item)
			}
		default:
			b = appendField(b, f, f.Shape, v)
		}
	}
	return b
}

// appendField appends one value of the shape s, with the tag of f.
func appendField(b []byte, f Field, s *Shape, v any) []byte {
	s = s.pointee()
	if v == nil {
		v = s.zero()
	}

	wireType := wireTypes[f.Encoding]
	b = protowire.AppendTag(b, protowire.Number(f.Number), wireType)
	switch {
	case s.Kind == Struct:
		return protowire.AppendBytes(b, appendMessage(nil, s, v.([]any)))
	case wireType == protowire.BytesType:
		return protowire.AppendString(b, v.(string))
	case wireType == protowire.Fixed32Type:
		return protowire.AppendFixed32(b, uint32(numberToWire(f, s, v)))
	case wireType == protowire.Fixed64Type:
		return protowire.AppendFixed64(b, numberToWire(f, s, v))
	}
	return protowire.AppendVarint(b, numberToWire(f, s, v))
}

func isZigzag(f Field) bool { return f.Encoding == "zigzag32" || f.Encoding == "zigzag64" }

func numberToWire(f Field, s *Shape, v any) uint64 {
	switch {
	case s.Kind == Bool:
		return uint64(flag(v.(bool)))
	case s.Kind == Float:
		return floatBits(v.(float64), s.Bits)
	case s.Kind == Uint:
		return v.(uint64)
	case isZigzag(f):
		return zigzag(v.(int64))
	}
	return uint64(v.(int64))
}

func numberFromWire(f Field, s *Shape, n uint64) any {
	switch {
	case s.Kind == Bool:
		return n == 1
	case s.Kind == Float:
		return floatFromBits(n, s.Bits)
	case s.Kind == Uint:
		return fixed(appendFixed(nil, n, s.Bits))
	case isZigzag(f):
		return signExtended(uint64(unzigzag(n)), s.Bits)
	}
	return signExtended(n, s.Bits)
}

func decodeProtobuf(fields []Field, data []byte) []any {
	return []any{readMessage(fields[0].Shape, data)}
}

// readMessage returns the fields of a message. It leaves out what it cannot read, which then encodes differently.
func readMessage(s *Shape, data []byte) []any {
	values := zeros(s.Fields)
	for {
		number, wireType, n := protowire.ConsumeField(data)
		if n < 0 {
			return values
		}
		_, _, tagSize := protowire.ConsumeTag(data)
		encoded := data[tagSize:n]
		data = data[n:]

		matches := func(f Field) bool { return f.Number == int(number) && wireTypes[f.Encoding] == wireType }
		for i, f := range s.Fields {
			switch kind := f.Shape.Kind; {
			case kind == Choice:
				if j := slices.IndexFunc(f.Shape.Fields, matches); j >= 0 {
					values[i] = choice{j, readField(f.Shape.Fields[j], f.Shape.Fields[j].Shape, encoded)}
				}
			case !matches(f):
			case kind == List || kind == Map:
				values[i] = append(values[i].([]any), readField(f, f.Shape.Elem, encoded))
			default:
				values[i] = readField(f, f.Shape, encoded)
			}
		}
	}
}

// readField returns a value of the shape s. encoded is valid for the wire type of f.
func readField(f Field, s *Shape, encoded []byte) any {
	s = s.pointee()
	switch wireTypes[f.Encoding] {
	case protowire.BytesType:
		data, _ := protowire.ConsumeBytes(encoded)
		if s.Kind == Struct {
			return readMessage(s, data)
		}
		return string(data)
	case protowire.VarintType:
		n, _ := protowire.ConsumeVarint(encoded)
		return numberFromWire(f, s, n)
	}
	return numberFromWire(f, s, fixed(encoded))
}
