package clientjson

import (
	"encoding/binary"
	"hash/fnv"
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

// Repair returns a Candid argument in which each json.RawMessage and json.Number is valid, since a program may rely on
// that. Equal invalid values get equal replacements. m may be nil.
func (m *Method) Repair(message []byte) []byte {
	if m == nil || !m.kinds[Raw] && !m.kinds[Number] {
		return message
	}
	parts, err := candid.Parts(nil, message)
	if err != nil {
		return message
	}

	var out []byte
	copied := 0
	shapes, _ := m.shapesOf(parts)
	for i, s := range shapes {
		p := parts[i]
		isVerbatim := s.Kind == Raw && IsBlob(p.Type) || s.Kind == Number && p.Type.Kind == candid.Text
		if !isVerbatim || isValidVerbatim(s.Kind, contents(message[p.Start:p.End])) {
			continue
		}

		text := replacement(s.Kind, message[p.Start:p.End])
		out = binary.AppendUvarint(append(out, message[copied:p.Start]...), uint64(len(text)))
		out = append(out, text...)
		copied = p.End
	}
	if out == nil {
		return message
	}
	return append(out, message[copied:]...)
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

		// Candid bypasses an unmarshaler.
		if own := shapes[i].Underlying; own != nil {
			shapes[i] = m.table.Shapes[*own]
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
		return Shape{Kind: Struct, Fields: s.Fields}
	}

	embedded := Shape{Kind: Struct}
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
