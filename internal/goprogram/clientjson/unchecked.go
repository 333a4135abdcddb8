package clientjson

import "github.com/lockstep-raft/lockstep/canister/candid"

// Unchecked returns the joined encodings of the values in a Candid argument that reach the method without passing
// through their type's unmarshaler, which may refuse them. m may be nil.
func (m *Method) Unchecked(message []byte) (values []byte) {
	if m == nil || !m.HasUnmarshaler() {
		return nil
	}
	parts, err := candid.Parts(nil, message)
	if err != nil {
		return nil
	}

	_, unchecked := m.shapesOf(parts)
	for _, p := range unchecked {
		values = append(values, message[p.Start:p.End]...)
	}
	return values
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
