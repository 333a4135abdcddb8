package clientjson

import "github.com/lockstep-raft/lockstep/canister/candid"

// Unchecked returns the joined encodings of the values in a Candid argument that reach the method without passing
// through their type's unmarshaler, which may refuse them. m may be nil.
func (m *Method) Unchecked(message []byte) (values []byte) {
	for _, p := range m.uncheckedParts(message) {
		values = append(values, message[p.Start:p.End]...)
	}
	return values
}

// RevertUnchecked returns edited, a copy of original with other scalars, with the Unchecked values of original.
// It leaves the parts of edited that keep selects.
func (m *Method) RevertUnchecked(edited, original []byte, keep func(candid.Part) bool) (reverted []byte) {
	parts, originals := m.uncheckedParts(edited), m.uncheckedParts(original)
	if len(parts) != len(originals) {
		return original
	}

	copied := 0
	for i, p := range parts {
		isInPrevious := p.Start < copied
		if isInPrevious || keep(p) {
			continue
		}
		reverted = append(reverted, edited[copied:p.Start]...)
		reverted = append(reverted, original[originals[i].Start:originals[i].End]...)
		copied = p.End
	}
	return append(reverted, edited[copied:]...)
}

func (m *Method) uncheckedParts(message []byte) []candid.Part {
	if m == nil || !m.HasUnmarshaler() {
		return nil
	}
	parts, err := candid.Parts(nil, message)
	if err != nil {
		return nil
	}
	_, unchecked := m.shapesOf(parts)
	return unchecked
}

// isBypassed reports whether s has an unmarshaler that Candid's decoder does not call for a value of the type sent. It
// calls one for a JSON value, and for a text that stands for another type than a string.
func (t *Table) isBypassed(s *Shape, sent *candid.Type) bool {
	if s.Kind != Text && s.Kind != Custom || IsValue(sent) {
		return false
	}
	return sent.Kind != candid.Text || t.isString(s)
}

// isString reports whether s, which has an unmarshaler, is the shape of a string type.
func (t *Table) isString(s *Shape) bool {
	return s.Underlying != nil && t.Shapes[*s.Underlying].Kind == String
}
