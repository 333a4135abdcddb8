package plainjson

import (
	"reflect"
	"slices"
	"strings"
	"unsafe"
)

// member is a written entry of a map: its key, and the place of its text, which ends with a comma.
type member struct {
	name       string
	start, end int
}

// entries writes a map's entries in the map's order, and then sorts their texts.
func (w *writer) entries(b []byte, p *Plan, at unsafe.Pointer, depth int) []byte {
	m := p.variable(at)
	if m.Len() == 0 {
		return append(b, "{}"...)
	}

	b = append(b, '{')
	outer := len(w.members)
	key, keyAt := p.key.borrow()
	item, itemAt := p.elem.borrow()
	var entry reflect.MapIter
	for entry.Reset(m); b != nil && entry.Next(); {
		key.SetIterKey(&entry)
		item.SetIterValue(&entry)

		start := len(b)
		var name string
		if b, name = w.key(withRoom(b), p.key, keyAt); b != nil {
			b = w.value(append(b, ':'), p.elem, itemAt, depth)
		}
		if b != nil {
			b = append(b, ',')
			w.members = append(w.members, member{name: name, start: start, end: len(b)})
		}
	}
	p.key.release(key, keyAt)
	p.elem.release(item, itemAt)

	members := w.members[outer:]
	w.members = w.members[:outer]
	if b == nil || !w.sortMembers(b, members) {
		return nil
	}
	b[len(b)-1] = '}'
	return b
}

// key writes a map's key, and returns the name by which it is sorted.
func (w *writer) key(b []byte, p *Plan, at unsafe.Pointer) (_ []byte, name string) {
	switch p.kind {
	case stringKind:
		name = *(*string)(at)
	case intKind, uintKind:
		start := len(b) + 1
		b = append(w.value(append(b, '"'), p, at, 0), '"')
		return b, asString(b[start : len(b)-1]) // these bytes stay until the members are sorted
	default:
		var err error
		if name, err = w.exact.KeyName(p.pointer(at)); err != nil {
			return nil, ""
		}
	}
	return appendString(b, name), name
}

// sortMembers puts the texts of the members, which end b, in the order of their names. It reports whether the names
// differ, which a marshaler can prevent.
func (w *writer) sortMembers(b []byte, members []member) bool {
	if len(members) == 1 {
		return true
	}

	start := members[0].start
	slices.SortFunc(members, func(x, y member) int { return strings.Compare(x.name, y.name) })

	sorted := slices.Grow(w.scratch[:0], len(b)-start)
	w.scratch = sorted
	for i, m := range members {
		if i > 0 && m.name == members[i-1].name {
			return false
		}
		sorted = append(sorted, b[m.start:m.end]...)
	}
	copy(b[start:], sorted)
	return true
}
