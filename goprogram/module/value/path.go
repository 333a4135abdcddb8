package value

import (
	"encoding/binary"
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

// Path locates a value in a message: the number of an argument, followed by the IDs of fields and cases, and by indexes
// in vectors. Options add nothing. So a path keeps its meaning when other fields come and go.
type Path []uint32

// PathOf returns the path of parts[i].
func PathOf(message []byte, parts []candid.Part, i int) (path Path) {
	for ; i >= 0; i = parts[i].Parent {
		parent, position := parts[i].Parent, uint32(0)
		for _, p := range parts[parent+1 : i] {
			if p.Parent == parent {
				position++
			}
		}

		switch {
		case parent < 0 || parts[parent].Type.Kind == candid.Vec:
			path = append(path, position)
		case parts[parent].Type.Kind == candid.Record:
			path = append(path, parts[parent].Type.Fields[position].ID)
		case parts[parent].Type.Kind == candid.Variant:
			path = append(path, CaseOf(message, parts[parent]).ID)
		}
	}
	slices.Reverse(path)
	return path
}

// CaseOf returns the case that a variant has.
func CaseOf(message []byte, variant candid.Part) candid.Field {
	i, _ := binary.Uvarint(message[variant.Start:])
	return variant.Type.Fields[i]
}

// Find returns the index of the text, blob or integer that has the path, or -1.
func (path Path) Find(message []byte, parts []candid.Part) int {
	for i := range parts {
		if _, ok := ScalarOf(message, parts, i); ok && slices.Equal(PathOf(message, parts, i), path) {
			return i
		}
	}
	return -1
}

// Scalar is a text, a blob or an integer, apart from its encoding. An ID may be a text in one message and a blob in
// another.
type Scalar struct {
	// Text is decimal for an integer.
	Text      string
	IsInteger bool
}

// ScalarOf returns parts[i] of a message. ok is false for any other kind of value.
func ScalarOf(message []byte, parts []candid.Part, i int) (s Scalar, ok bool) {
	p := parts[i]
	switch c := ClassOf(p.Type); {
	case c == Text || c == Blob:
		return Scalar{Text: string(Contents(c, message[p.Start:p.End]))}, true
	case c == Integer && !IsInTime(parts, i):
		return Scalar{Text: candid.Integer(p.Type.Kind, message[p.Start:p.End]).String(), IsInteger: true}, true
	}
	return s, false
}
