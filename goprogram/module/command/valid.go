package command

import (
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

// A module may come from anywhere, so its shapes are checked before the formats rely on them.

// MaxArray is the length of the longest array in a command.
const MaxArray = 1024

// isValid reports whether the format f can write s. "" stands for the method's Candid arguments.
func (s *Shape) isValid(f Format) bool {
	if s == nil || s.Len < 0 || s.Len > MaxArray || !s.hasValidParts(f) {
		return false
	}

	switch s.Kind {
	case Bool, String, Bytes:
		return true
	case Int, Uint:
		return signedKinds[s.Bits] != 0
	case Float:
		return floatKinds[s.Bits] != 0
	case Time, Duration:
		return f == JSON || f == Gob || f == MessagePack
	case Declared:
		return f == ""
	case Pointer:
		return s.Elem.Kind != Pointer
	case List: // Candid would take a list of bytes for a blob
		return s.Elem.Kind != Uint || s.Elem.Bits != 8 || s.Elem.Constants != nil
	case Map:
		return s.Elem.Kind == Struct && len(s.Elem.Fields) == 2
	case Struct:
		if slices.ContainsFunc(s.Fields, func(field Field) bool { return field.Inline && field.Shape.Kind != Map }) {
			return false
		}
		return f != Protobuf || !slices.ContainsFunc(s.Fields, isInvalidTag)
	case Choice:
		return len(s.Fields) > 0 && (f == Gob || f == Protobuf && !slices.ContainsFunc(s.Fields, isInvalidTag))
	case Either:
		return len(s.Fields) > 0 && !slices.ContainsFunc(s.Fields, func(other Field) bool {
			return !other.Shape.toPlain().equal(s.Fields[0].Shape.toPlain())
		})
	case Encoded:
		return s.isValidEncoding(f)
	}
	return false
}

// hasValidParts reports whether s has only the parts of its kind, and whether they are valid.
func (s *Shape) hasValidParts(f Format) bool {
	hasElem := s.Kind == Pointer || s.Kind == List || s.Kind == Map
	hasFields := s.Kind == Struct || s.Kind == Choice || s.Kind == Either || s.Kind == Encoded
	hasConstants := s.Kind == Int || s.Kind == Uint || s.Kind == String
	switch {
	case hasElem != (s.Elem != nil), hasElem && !s.Elem.isValid(f):
		return false
	case !hasFields && s.Fields != nil, !hasConstants && (s.Fixed != nil || s.Constants != nil):
		return false
	case s.Required && s.Kind != Pointer, s.Len > 0 && s.Kind != List && s.Kind != Bytes:
		return false
	}

	if s.Kind == Encoded {
		f = s.Format
	}
	return !slices.ContainsFunc(s.Fields, func(field Field) bool { return !field.Shape.isValid(f) })
}

func (s *Shape) isValidEncoding(outer Format) bool {
	isRaw := s.Carrier == RawJSON && outer == JSON || s.Carrier == RawMessagePack && outer == MessagePack
	if s.Carrier != Bytes && s.Carrier != String && !isRaw || len(s.Flags) > len(s.Prefix) {
		return false
	}

	switch s.Format {
	case Protobuf:
		return len(s.Fields) == 1 && s.Fields[0].Shape.toPlain().Kind == Struct
	case Verbatim:
		return len(s.Fields) == 0 || len(s.Fields) == 1 && s.Fields[0].Shape.Kind == String
	}
	return s.Format == JSON || s.Format == Gob || s.Format == MessagePack
}

// isInvalidTag reports whether a protobuf field's number or encoding does not fit its shape.
func isInvalidTag(f Field) bool {
	s := f.Shape.toPlain()
	if s.Kind == Choice {
		return f.Number != 0
	}
	if s.Kind == List || s.Kind == Map {
		s = s.Elem
	}

	kinds := []Kind{Bool, Int, Uint, Float}
	if f.Encoding == "bytes" {
		kinds = []Kind{String, Bytes, Struct}
	}
	_, isKnown := wireTypes[f.Encoding]
	return !isKnown || f.Number < 1 || !slices.Contains(kinds, s.pointee().Kind)
}

// equal reports whether two plain shapes have the same values.
func (s *Shape) equal(other *Shape) bool {
	if s == nil || other == nil {
		return s == other
	}
	sameField := func(a, b Field) bool { return a.Wire == b.Wire && a.Shape.equal(b.Shape) }
	return s.Kind == other.Kind && s.Bits == other.Bits && s.Len == other.Len && s.Elem.equal(other.Elem) &&
		slices.EqualFunc(s.Fields, other.Fields, sameField)
}

// bind gives the Declared shapes within a parameter their types. It reports whether s describes the type t.
func (s *Shape) bind(t *candid.Type) bool {
	t = t.Resolved()
	switch s.Kind {
	case Declared:
		s.declared = t
		return true
	case Pointer:
		return t.Kind == candid.Opt && s.Elem.bind(t.Elem)
	case List:
		return t.Kind == candid.Vec && s.Elem.bind(t.Elem)
	case Either:
		return !slices.ContainsFunc(s.Fields, func(f Field) bool { return !f.Shape.bind(t) })
	case Struct:
		unfit := func(declared candid.Field) bool {
			i := slices.IndexFunc(s.Fields, func(f Field) bool { return candidID(f.Wire) == declared.ID })
			return i < 0 || !s.Fields[i].Shape.bind(declared.Type)
		}
		return t.Kind == candid.Record && len(t.Fields) == len(s.Fields) && !slices.ContainsFunc(t.Fields, unfit)
	}

	switch plain := s.toPlain(); plain.Kind {
	case Bytes:
		return t.Kind == candid.Vec && t.Elem.Resolved().Kind == candid.Nat8
	case String, Int, Uint:
		return new(signature).typeOf(plain).Kind == t.Kind
	}
	return false
}
