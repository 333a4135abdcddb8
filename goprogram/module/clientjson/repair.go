package clientjson

import (
	"bytes"
	"encoding/binary"
	"hash/fnv"
	"math"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
)

// Repair returns a Candid argument without the values that JSON lacks, since a program may rely on their absence: a
// number that is not finite, a time outside the years 0 to 9999, an invalid json.RawMessage or json.Number, the
// entries of a map whose keys have no text, a hidden field that is not zero, and a pointer to null.
// Equal values get equal replacements. m may be nil.
func (m *Method) Repair(message []byte) []byte {
	if m == nil || !m.isRepairable {
		return message
	}
	parts, err := candid.Parts(nil, message)
	if err != nil {
		return message
	}

	var out []byte
	copied := 0
	shapes, _ := m.shapesOf(parts)
	for i, p := range parts {
		if p.Start < copied { // it lies in a value that was replaced
			continue
		}

		encoded := repaired(shapes[i].Kind, p.Type, message[p.Start:p.End])
		if pointsToNull(message, parts[i:], shapes[i:]) {
			encoded = zeroOf(p.Type)
		}
		if encoded != nil {
			out = append(append(out, message[copied:p.Start]...), encoded...)
			copied = p.End
		}
	}
	if out == nil {
		return message
	}
	return append(out, message[copied:]...)
}

// hidden is the kind that shapesOf gives a field in Shape.Hidden. No Table has it.
const hidden Kind = "hidden"

// isRepairable reports whether Candid has values of s itself that JSON lacks.
func (t *Table) isRepairable(s *Shape) bool {
	if s.Kind == Pointer {
		return slices.Contains([]Kind{Pointer, Any, Custom}, t.Shapes[s.Elem].Kind)
	}
	return s.Hidden != nil || slices.Contains([]Kind{Raw, Number, Float, Time, Null}, s.Kind)
}

// pointsToNull reports whether the first of the parts is a pointer that is not nil, although its JSON is null.
func pointsToNull(message []byte, parts []candid.Part, shapes []Shape) bool {
	p := parts[0]
	if shapes[0].Kind != Pointer || p.Type.Kind != candid.Opt || message[p.Start] == 0 {
		return false
	}

	inner, kind := parts[1], shapes[1].Kind
	encoded := message[inner.Start:inner.End]
	switch {
	case kind == Pointer && inner.Type.Kind == candid.Opt:
		return encoded[0] == 0 || pointsToNull(message, parts[1:], shapes[1:])
	case kind == Raw && IsBlob(inner.Type):
		if valid := repaired(Raw, inner.Type, encoded); valid != nil {
			encoded = valid
		}
	case !IsValue(inner.Type):
		return false
	}

	// Without a text, the value is zero. Only that of a type with its own JSON may be other than null.
	text := contents(encoded)
	return string(bytes.TrimSpace(text)) == null || (len(text) == 0 && (kind == Raw || kind == Any))
}

// zeroOf returns the encoding of a Go type's zero value.
func zeroOf(t *candid.Type) (encoded []byte) {
	switch t = t.Resolved(); {
	case t.IsGoTime() && len(t.Fields) == 2:
		return append(binary.LittleEndian.AppendUint64(nil, uint64(time.Time{}.Unix())), 0, 0, 0, 0)
	case t.Kind == candid.Record:
		for _, f := range t.Fields {
			encoded = append(encoded, zeroOf(f.Type)...)
		}
		return encoded
	case t.Kind == candid.Float32:
		return make([]byte, 4)
	case t.Kind == candid.Float64:
		return make([]byte, 8)
	}
	return make([]byte, max(1, t.Kind.Bits()/8))
}

// isSet reports whether v is present, and not zero.
func isSet(v candid.Raw) bool {
	t, encoded := v.Encoded()
	return t != nil && !bytes.Equal(encoded, zeroOf(t))
}

// The first and the last second that RFC 3339 has, since 1970.
const firstSecond, lastSecond = -62167219200, 253402300799

// repaired returns the encoding that replaces that of a value, or nil if JSON has the value.
func repaired(k Kind, t *candid.Type, encoded []byte) []byte {
	order := binary.LittleEndian
	isVerbatim := (k == Raw && IsBlob(t)) || (k == Number && t.Kind == candid.Text)
	switch {
	case k == hidden:
		return zeroOf(t)
	case isVerbatim && !isValidVerbatim(k, contents(encoded)):
		return codec.AppendText(nil, replacement(k, encoded))
	case k == Null && t.Kind == candid.Vec && encoded[0] != 0:
		return []byte{0}
	case k == Float && t.Kind == candid.Float32:
		if x, changed := finite(float64(math.Float32frombits(order.Uint32(encoded))), math.MaxFloat32); changed {
			return order.AppendUint32(nil, math.Float32bits(float32(x)))
		}
	case k == Float && t.Kind == candid.Float64:
		if x, changed := finite(math.Float64frombits(order.Uint64(encoded)), math.MaxFloat64); changed {
			return order.AppendUint64(nil, math.Float64bits(x))
		}
	case k == Time && t.IsGoTime() && len(t.Fields) == 2:
		// Nanoseconds may exceed a second.
		seconds, carry := int64(order.Uint64(encoded)), int64(order.Uint32(encoded[8:])/1e9)
		if seconds < firstSecond || seconds > lastSecond-carry {
			return order.AppendUint32(order.AppendUint64(nil, uint64(min(max(seconds, firstSecond), lastSecond))), 0)
		}
	}
	return nil
}

// finite returns 0 for NaN, and the largest number with its sign for an infinity.
func finite(x, largest float64) (_ float64, changed bool) {
	switch {
	case math.IsNaN(x):
		return 0, true
	case math.IsInf(x, 0):
		return math.Copysign(largest, x), true
	}
	return x, false
}

func replacement(k Kind, invalid []byte) string {
	hash := fnv.New64a()
	hash.Write(invalid)
	w := NewSmallWriter(hash.Sum64())
	if k == Number {
		return w.number()
	}
	return w.free(freeDepth)
}

// shapesOf returns the shape of each part of an argument, or the zero Shape if it has none. unchecked has the parts
// that reach the method without passing through their type's unmarshaler.
func (m *Method) shapesOf(parts []candid.Part) (shapes []Shape, unchecked []candid.Part) {
	shapes, children := make([]Shape, len(parts)), make([]int, len(parts)+1)
	for i, p := range parts {
		position := children[p.Parent+1]
		children[p.Parent+1]++

		switch {
		case p.Parent >= 0:
			shapes[i] = m.table.child(&shapes[p.Parent], parts[p.Parent].Type, position)
		case position < len(m.Params):
			shapes[i] = m.table.Shapes[m.Params[position]]
		}

		if m.table.isBypassed(&shapes[i], p.Type) {
			unchecked = append(unchecked, p)
		}

		// Candid bypasses an unmarshaler, which may set any field.
		if own := shapes[i].Underlying; own != nil {
			shapes[i] = m.table.Shapes[*own]
			shapes[i].Hidden = nil
		}
	}
	return shapes, unchecked
}

// child returns the shape at a position within a value of the shape s and the Candid type outer.
func (t *Table) child(s *Shape, outer *candid.Type, position int) Shape {
	switch {
	case s.Kind == Map:
		return Shape{Kind: Struct, Fields: []Field{{Path: []uint32{0}, Shape: s.Key}, {Path: []uint32{1}, Shape: s.Elem}}}
	case slices.Contains([]Kind{Pointer, Slice, Array}, s.Kind):
		return t.Shapes[s.Elem]
	case outer.Kind != candid.Record: // an embedded pointer
		return Shape{Kind: Struct, Fields: s.Fields, Hidden: s.Hidden}
	}

	embedded := Shape{Kind: Struct}
	for _, path := range s.Hidden {
		switch {
		case len(path) == 0 || path[0] != outer.Fields[position].ID:
		case len(path) == 1:
			return Shape{Kind: hidden}
		default:
			embedded.Hidden = append(embedded.Hidden, path[1:])
		}
	}
	for _, f := range s.Fields {
		switch {
		case f.Path[0] != outer.Fields[position].ID:
		case len(f.Path) == 1:
			return t.Shapes[f.Shape]
		default:
			embedded.Fields = append(embedded.Fields, Field{Path: f.Path[1:], Shape: f.Shape})
		}
	}
	return embedded
}
