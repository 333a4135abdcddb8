package playback

import (
	"encoding/binary"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// typedID is a value of a defined Go type. If a program has issued it in a reply, clients may send it back, so it
// needs no unmarshaler's check.
type typedID struct{ canister, goType, encoded string }

// idsIn returns the values in a Candid message that may be IDs, by their offsets. declared has its types.
func (s *Step) idsIn(message []byte, declared []*candid.Type) map[int]typedID {
	if declared == nil {
		return nil
	}
	parts, err := candid.Parts(nil, message)
	if err != nil {
		return nil
	}

	ids := map[int]typedID{}
	for i, t := range declaredTypes(message, parts, declared) {
		encoded := message[parts[i].Start:parts[i].End]
		if hint := s.hints.Of(t); hint.Type != "" && isOrdinary(parts[i].Type, encoded, hint) {
			ids[parts[i].Start] = typedID{canister: s.Canister, goType: hint.Type, encoded: string(encoded)}
		}
	}
	return ids
}

// isOrdinary reports whether a value is a positive number, or a text or blob that is not zero, and no constant of its
// type. The others often mean "none", or a state that only the program may set.
func isOrdinary(t *candid.Type, encoded []byte, hint *hints.Hint) bool {
	switch class := value.ClassOf(t); class {
	case value.Integer:
		n := candid.Integer(t.Kind, encoded)
		return n.Sign() > 0 && !slices.Contains(hint.Declared.Integers, n.Int64())
	case value.Text, value.Blob:
		text := string(value.Contents(class, encoded))
		return strings.Trim(text, "\x00") != "" && !slices.Contains(hint.Declared.Strings, text)
	}
	return false
}

// declaredTypes returns the type that the interface has for each part of a message, or nil if it does not fit.
func declaredTypes(message []byte, parts []candid.Part, declared []*candid.Type) []*candid.Type {
	types, children := make([]*candid.Type, len(parts)), map[int]int{}
	for i, p := range parts {
		position := children[p.Parent]
		children[p.Parent]++

		var t *candid.Type
		switch {
		case p.Parent < 0 && position < len(declared):
			t = declared[position]
		case p.Parent < 0:
		case types[p.Parent].Kind == candid.Variant:
			chosen, _ := binary.Uvarint(message[parts[p.Parent].Start:])
			t = fieldType(types[p.Parent], parts[p.Parent].Type.Fields[chosen].ID)
		case types[p.Parent].Kind == candid.Record:
			t = fieldType(types[p.Parent], parts[p.Parent].Type.Fields[position].ID)
		default:
			t = types[p.Parent].Elem
		}
		if t == nil || t.Resolved().Kind != p.Type.Kind {
			return nil
		}
		types[i] = t.Resolved()
	}
	return types
}

func fieldType(t *candid.Type, id uint32) *candid.Type {
	if i := slices.IndexFunc(t.Fields, func(f candid.Field) bool { return f.ID == id }); i >= 0 {
		return t.Fields[i].Type
	}
	return nil
}
