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
	b = append(b, '{')
	outer := len(w.members)
	if p.key.kind == stringKind && p.elem.kind == stringKind {
		b = w.stringMembers(b, *(*map[string]string)(at))
	} else {
		b = w.anyMembers(b, p, p.variable(at), depth)
	}

	members := w.members[outer:]
	w.members = w.members[:outer]
	switch {
	case b != nil && len(members) == 0:
		return append(b, '}')
	case b == nil || !w.sortMembers(b, members):
		return nil
	}
	b[len(b)-1] = '}'
	return b
}

// stringMembers is anyMembers for the commonest map, without reflection.
func (w *writer) stringMembers(b []byte, m map[string]string) []byte {
	first, outer := len(b), len(w.members)
	for name, item := range m {
		if written := len(w.members) - outer; isAlmostFull(b) {
			b = withRoom(b, first, written, len(m)-written)
		}

		start := len(b)
		b = append(appendString(append(appendString(b, name), ':'), item), ',')
		w.members = append(w.members, member{name: name, start: start, end: len(b)})
	}
	return b
}

// anyMembers writes the entries of m, and adds them to w.members.
func (w *writer) anyMembers(b []byte, p *Plan, m reflect.Value, depth int) []byte {
	key, keyAt := p.key.borrow()
	item, itemAt := p.elem.borrow()
	first, outer := len(b), len(w.members)
	var entry reflect.MapIter
	for entry.Reset(m); b != nil && entry.Next(); {
		key.SetIterKey(&entry)
		item.SetIterValue(&entry)
		if written := len(w.members) - outer; isAlmostFull(b) {
			b = withRoom(b, first, written, m.Len()-written)
		}

		start := len(b)
		var name string
		if b, name = w.key(b, p.key, keyAt); b != nil {
			b = w.value(append(b, ':'), p.elem, itemAt, depth)
		}
		if b != nil {
			b = append(b, ',')
			w.members = append(w.members, member{name: name, start: start, end: len(b)})
		}
	}

	p.key.release(key, keyAt)
	p.elem.release(item, itemAt)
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
	// Many maps are so small that they come in order by chance.
	inOrder := 1
	for inOrder < len(members) && members[inOrder-1].name < members[inOrder].name {
		inOrder++
	}
	if inOrder == len(members) {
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
