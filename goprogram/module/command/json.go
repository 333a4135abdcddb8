package command

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// encodeJSON writes the values as a json.Encoder does, but without the last line end.
func encodeJSON(fields []Field, values []any) (b []byte) {
	for i, f := range fields {
		if i > 0 {
			b = append(b, '\n')
		}
		b = appendJSON(b, f.Shape, values[i])
	}
	return b
}

func appendJSON(b []byte, s *Shape, v any) []byte {
	switch {
	case v == nil || s.Kind == RawJSON && v == "":
		return append(b, "null"...)
	case s.Kind == RawJSON:
		return append(b, v.(string)...)
	case s.Kind == Pointer:
		return appendJSON(b, s.Elem, v)
	case s.Kind == List:
		b = append(b, '[')
		for _, item := range s.items(v) {
			b = append(appendJSON(b, s.Elem, item), ',')
		}
		return closeJSON(b, ']')
	case s.Kind == Map:
		return closeJSON(appendJSONEntries(append(b, '{'), s.Elem, v.([]any)), '}')
	case s.Kind == Struct:
		return appendJSONStruct(b, s, v.([]any))
	}

	text, _ := json.Marshal(jsonScalar(s, v)) // each of them marshals
	return append(b, text...)
}

// jsonScalar returns a value that encoding/json writes as it would write the program's.
func jsonScalar(s *Shape, v any) any {
	switch {
	case s.Kind == Bytes && s.Len > 0: // only slices are base64
		var numbers []int
		for _, n := range s.byteArray(v) {
			numbers = append(numbers, int(n))
		}
		return numbers
	case s.Kind == Bytes:
		return []byte(v.(string))
	case s.Kind == Time: // years that JSON does not allow are the program's to refuse
		return v.(time.Time).Format(time.RFC3339Nano)
	case s.Kind == Float && (math.IsNaN(v.(float64)) || math.IsInf(v.(float64), 0)):
		return 0
	case s.Kind == Float && s.Bits == 32:
		return float32(v.(float64))
	}
	return v
}

// closeJSON ends an array or an object, each of whose members is followed by a comma.
func closeJSON(b []byte, bracket byte) []byte {
	return append(bytes.TrimSuffix(b, []byte{','}), bracket)
}

func appendJSONString(b []byte, text string) []byte { return appendJSON(b, &Shape{Kind: String}, text) }

func appendJSONStruct(b []byte, s *Shape, values []any) []byte {
	b = append(b, '{')
	for i, f := range s.Fields {
		if f.Shape.isAbsent(values[i]) {
			continue
		}
		if f.Inline {
			b = appendJSONEntries(b, f.Shape.Elem, s.furtherMembers(values[i].([]any)))
			continue
		}

		b = append(appendJSONString(b, f.Wire), ':')
		if f.Quoted {
			b = appendJSONString(b, string(appendJSON(nil, f.Shape, values[i])))
		} else {
			b = appendJSON(b, f.Shape, values[i])
		}
		b = append(b, ',')
	}
	return closeJSON(b, '}')
}

// furtherMembers returns the entries of an inline map that a decoder would not take for a field of the struct s.
func (s *Shape) furtherMembers(entries []any) []any {
	return slices.DeleteFunc(slices.Clone(entries), func(e any) bool {
		name, _ := e.([]any)[0].(string)
		return slices.ContainsFunc(s.Fields, func(f Field) bool { return !f.Inline && strings.EqualFold(f.Wire, name) })
	})
}

// appendJSONEntries appends the members of an object, each with a comma.
func appendJSONEntries(b []byte, entry *Shape, entries []any) []byte {
	key, elem := entry.Fields[0].Shape, entry.Fields[1].Shape
	for _, e := range entries {
		pair := e.([]any)
		if name := appendJSON(nil, key, pair[0]); name[0] == '"' {
			b = append(b, name...)
		} else {
			b = appendJSONString(b, string(name))
		}
		b = append(appendJSON(append(b, ':'), elem, pair[1]), ',')
	}
	return b
}

func decodeJSON(fields []Field, data []byte) []any {
	if !utf8.Valid(data) {
		return nil
	}

	d, values := json.NewDecoder(bytes.NewReader(data)), []any{}
	for _, f := range fields {
		var raw json.RawMessage
		if d.Decode(&raw) != nil {
			return nil
		}
		values = append(values, jsonValue(f.Shape, raw))
	}
	if len(bytes.TrimSpace(data[d.InputOffset():])) > 0 {
		return nil
	}
	return values
}

// jsonValue returns the value in valid JSON. What does not fit the shape is zero, and so encodes differently.
func jsonValue(s *Shape, raw json.RawMessage) any {
	if string(raw) == "null" {
		return s.zero()
	}

	switch s.Kind {
	case Bool:
		return unmarshaled[bool](raw)
	case Int:
		return signExtended(uint64(unmarshaled[int64](raw)), s.Bits)
	case Duration:
		return unmarshaled[int64](raw)
	case Uint:
		return fixed(appendFixed(nil, unmarshaled[uint64](raw), s.Bits))
	case Float:
		x, _ := strconv.ParseFloat(string(raw), s.Bits)
		return x
	case String:
		return unmarshaled[string](raw)
	case Bytes:
		if s.Len > 0 {
			return string(unmarshaled[[]byte](raw))
		}
		data, _ := base64.StdEncoding.DecodeString(unmarshaled[string](raw))
		return string(data)
	case Time:
		return unmarshaled[time.Time](raw).UTC()
	case RawJSON:
		return string(raw)
	case Pointer:
		return jsonValue(s.Elem, raw)
	case List:
		items := []any{}
		for _, item := range unmarshaled[[]json.RawMessage](raw) {
			items = append(items, jsonValue(s.Elem, item))
		}
		return items
	case Map:
		return jsonEntries(s.Elem, raw)
	}
	return jsonFields(s, raw)
}

func unmarshaled[T any](raw json.RawMessage) (v T) {
	_ = json.Unmarshal(raw, &v) // see jsonValue
	return v
}

func jsonFields(s *Shape, raw json.RawMessage) []any {
	values := zeros(s.Fields)
	for i, f := range s.Fields {
		if f.Inline {
			values[i] = s.furtherMembers(jsonEntries(f.Shape.Elem, raw))
		}
	}

	for name, member := range members(raw) {
		i := slices.IndexFunc(s.Fields, func(f Field) bool { return f.Wire == name && !f.Inline })
		if i < 0 {
			continue
		}
		if s.Fields[i].Quoted {
			member = json.RawMessage(unmarshaled[string](member))
		}
		values[i] = jsonValue(s.Fields[i].Shape, member)
	}
	return values
}

func jsonEntries(entry *Shape, raw json.RawMessage) []any {
	key, elem := entry.Fields[0].Shape, entry.Fields[1].Shape
	entries := []any{}
	for name, member := range members(raw) {
		text := []byte(name)
		if key.Kind == String || key.Kind == Time {
			text = appendJSONString(nil, name)
		}
		entries = append(entries, []any{jsonValue(key, text), jsonValue(elem, member)})
	}
	return entries
}

// members yields the members of an object in their order, which a Go map would lose.
func members(raw json.RawMessage) func(yield func(string, json.RawMessage) bool) {
	return func(yield func(string, json.RawMessage) bool) {
		d := json.NewDecoder(bytes.NewReader(raw))
		if open, _ := d.Token(); open != json.Delim('{') {
			return
		}
		for d.More() {
			token, _ := d.Token()
			name, isName := token.(string)
			var member json.RawMessage
			if !isName || d.Decode(&member) != nil || !yield(name, member) {
				return
			}
		}
	}
}
