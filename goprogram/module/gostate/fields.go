package gostate

import (
	"encoding/binary"
	"reflect"
	"slices"
)

// This file reads the parts of a type descriptor that goType does not keep, such as tags and methods, and searches the
// fields of a struct.

// The flags of an abi.Name.
const (
	nameHasTag   = 1 << 1
	nameEmbedded = 1 << 3
)

// fieldDetails returns the tag of the i-th field of a struct, and whether it is embedded.
func (r *typeReader) fieldDetails(t *goType, i int) (tag string, embedded bool) {
	at := r.mem.word(r.kindWord(t, 1) + uint64(i)*fieldBytes)
	flags := r.mem.uint(at, 1)
	if flags&nameHasTag == 0 {
		return "", flags&nameEmbedded != 0
	}

	// The tag follows the name, each after its length.
	sized := func(at uint64) (data, n uint64) {
		n, width := binary.Uvarint(r.mem.bytes(at, 3))
		if width <= 0 {
			fail("no name at %#x", at)
		}
		return at + uint64(width), n
	}
	name, nameBytes := sized(at + 1)
	return string(r.mem.bytes(sized(name + nameBytes))), flags&nameEmbedded != 0
}

// isTagged reports whether the i-th field has the tag lockstep:"-", which says that the program does not need its
// contents.
func (r *typeReader) isTagged(t *goType, i int) bool {
	if t.at == 0 {
		return false
	}
	tag, _ := r.fieldDetails(t, i)
	return reflect.StructTag(tag).Get("lockstep") == "-"
}

// isEmbedded reports whether t, which may be nil, is a struct that embeds a field of that name.
func (r *typeReader) isEmbedded(t *goType, name string) bool {
	if t == nil {
		return false
	}
	i := slices.IndexFunc(t.fields, func(f structField) bool { return f.name == name })
	if i < 0 {
		return false
	}
	_, embedded := r.fieldDetails(t, i)
	return embedded
}

// onlyField returns the field of a kind, if t has exactly one.
func (r *typeReader) onlyField(t *goType, kind reflect.Kind) (only structField, ok bool) {
	n := 0
	for _, f := range t.fields {
		if r.typeAt(f.typeAt).kind == kind {
			only = f
			n++
		}
	}
	return only, n == 1
}

// anyField reports whether a field of t matches, or a field of a struct up to depth fields further. t may also be a
// pointer, slice or array that leads to the struct, as in []*node.
func (r *typeReader) anyField(t *goType, depth int, matches func(structField) bool) bool {
	for range 2 {
		if t.kind == reflect.Slice || t.kind == reflect.Array || t.kind == reflect.Pointer {
			t = r.elem(t)
		}
	}
	r.mem.spend(uint64(len(t.fields)))
	return slices.ContainsFunc(t.fields, func(f structField) bool {
		field := r.typeAt(f.typeAt)
		direct := field.kind == reflect.Struct || field.kind == reflect.Pointer
		return matches(f) || (depth > 0 && direct && r.anyField(field, depth-1, matches))
	})
}

// declaresPair reports whether t or its pointer type has both named methods, and no embedded field has them.
func (r *typeReader) declaresPair(t *goType, first, second string) bool {
	has := func(t *goType) bool {
		methods := r.methodsOf(t)
		return slices.Contains(methods, first) && slices.Contains(methods, second)
	}
	if !has(t) {
		return false
	}
	for i, f := range t.fields {
		if _, embedded := r.fieldDetails(t, i); embedded && has(r.typeAt(f.typeAt)) {
			return false
		}
	}
	return true
}

// methodsOf returns the names of the exported methods of *t, or of t itself if it is a pointer or the program has no
// descriptor for *t.
func (r *typeReader) methodsOf(t *goType) (names []string) {
	const typePointerTo = 44                                   // in an abi.Type
	const exportedCount, methodsOffset, methodBytes = 6, 8, 16 // in an abi.UncommonType
	if offset := int32(r.mem.uint(t.at+typePointerTo, 4)); t.kind != reflect.Pointer && offset > 0 {
		t = r.typeAt(r.sections.typesBase + uint64(offset))
	}
	uncommon := r.uncommon(t)
	if uncommon == 0 {
		return nil
	}

	first := uncommon + r.mem.uint(uncommon+methodsOffset, 4)
	for i := range r.mem.uint(uncommon+exportedCount, 2) {
		if offset := int32(r.mem.uint(first+i*methodBytes, 4)); offset > 0 {
			names = append(names, r.readName(r.sections.typesBase+uint64(offset)))
		}
	}
	return names
}
