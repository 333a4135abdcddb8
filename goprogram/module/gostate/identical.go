package gostate

import (
	"bytes"
	"cmp"
	"errors"
	"reflect"
	"slices"
)

// In two states of one program at different times, most values have the same bytes, and so has all memory that they
// reach. Checking that is much cheaper than building their views. Compare therefore skips such identical values, unless
// skipping could change its result.
//
// It could through pairings. A pairing records that two ranges of memory, one in each state, lie at the same path. From
// them, sharing.go finds an object that two paths share in only one of the states. Skipped values get no pairings.

// shortcut is the part of a comparison that skips identical values.
type shortcut struct {
	// a and b are the states, as in comparison.
	a, b *State
	// isOn is set if values may be skipped. Both states are then of one module.
	isOn bool
	// hasSkipped is set once a value was skipped. The objects of a skipped value get no pairings (sharing.go).
	hasSkipped bool
	// unskippable has the ranges of memory whose objects need pairings. It is sorted, and nil in the first attempt.
	unskippable []span
	// objectsLeft is the number of objects that the running call of isIdentical may still read. Each page of a large
	// object counts as one more.
	objectsLeft int
	// overruns counts, for each type, the calls of isIdentical that have used up objectsLeft since the last success.
	overruns map[*goType]int
}

// maxIdenticalObjects bounds the objects that one call of isIdentical reads, which also ends a cycle. A larger value is
// compared by its views, and each of its parts is tested again.
const maxIdenticalObjects = 128

// maxOverruns is the number of overruns after which a type is no longer tested. Each node of a linked list would
// otherwise use up maxIdenticalObjects.
const maxOverruns = 32

// restarted returns a shortcut with the same settings for a new pass.
func (s *shortcut) restarted() shortcut {
	return shortcut{a: s.a, b: s.b, isOn: s.isOn, unskippable: s.unskippable, overruns: map[*goType]int{}}
}

// span is the memory from start up to end.
type span struct{ start, end uint64 }

// errNeedsPairings ends a comparison that must be repeated with shortcut.unskippable.
var errNeedsPairings = errors.New("some skipped values must be compared too")

// lacksPairings reports whether the result may depend on the pairings of skipped values. If so, it sets
// shortcut.unskippable for a second attempt.
//
// A skipped object has the same address in both states, so its pairing can conflict only with the pairing of an object
// that has moved. The objects that closures have captured need pairings too.
func (c *comparison) lacksPairings() bool {
	if !c.shortcut.hasSkipped || c.shortcut.unskippable != nil {
		return false
	}

	var spans []span
	add := func(at [2]uint32, size uint32) {
		for _, start := range at {
			spans = append(spans, span{start: uint64(start), end: uint64(start) + uint64(size)})
		}
	}

	// c.found counts the changed values. Compare checks sharing only if there are none, since any change could appear
	// again as a change in sharing. So only then do the moved objects matter.
	for _, p := range c.pairings {
		if c.found == 0 && p.at[0] != p.at[1] {
			add(p.at, p.size)
		}
	}
	for pointer := range c.captures {
		add(pointer, 1)
	}

	// The binary search in isUnskippable needs the ends to be sorted too. Raising an end to its predecessor's leaves
	// the union of the spans as it is.
	slices.SortFunc(spans, func(x, y span) int { return cmp.Compare(x.start, y.start) })
	for i := 1; i < len(spans); i++ {
		spans[i].end = max(spans[i].end, spans[i-1].end)
	}
	c.shortcut.unskippable = spans
	return spans != nil
}

// isUnskippable reports whether n bytes at an address overlap s.unskippable.
func (s *shortcut) isUnskippable(at, n uint64) bool {
	i, _ := slices.BinarySearchFunc(s.unskippable, at+1, func(w span, end uint64) int {
		return cmp.Compare(w.end, end)
	})
	return i < len(s.unskippable) && s.unskippable[i].start < at+n
}

// isIdentical reports whether two values have the same bytes, and all objects that they reach have the same addresses
// and bytes. It may return false for identical values, but never true for different ones.
func (s *shortcut) isIdentical(before, after value) (same bool) {
	if !s.isOn || s.overruns[before.t] == maxOverruns {
		return false
	}

	s.objectsLeft = maxIdenticalObjects
	_ = catchUnreadable(func() { same = s.sameValues(before, after) })
	switch {
	case same:
		s.hasSkipped = true
		delete(s.overruns, before.t)
	case s.objectsLeft < 0:
		s.overruns[before.t]++
	}
	return same
}

// sameValues is isIdentical without its bookkeeping.
func (s *shortcut) sameValues(before, after value) bool {
	// Package reflect makes descriptors in the heap, where an address may stand for two types.
	t := before.t
	isOneType := t.at == after.t.at && t.at < s.a.sections.staticEnd
	return isOneType && s.sameBytes(before.at, after.at, t.size) && s.sameTargets(t, before.at, after.at)
}

// sameBytes reports whether the first state has the n bytes at x that the second has at y.
func (s *shortcut) sameBytes(x, y, n uint64) bool {
	s.a.mem.check(x, n, 1)
	s.objectsLeft -= 1 + int(n/PageSize)
	if s.objectsLeft < 0 {
		return false
	}

	for n > 0 {
		a, b := s.a.mem.restOfPage(x), s.b.mem.restOfPage(y)
		length := min(n, uint64(len(a)), uint64(len(b)))
		if !bytes.Equal(a[:length], b[:length]) {
			return false
		}
		x, y, n = x+length, y+length, n-length
	}
	return true
}

// sameObjects is isIdentical for n values that both states have at one address.
func (s *shortcut) sameObjects(t *goType, at, n uint64) bool {
	s.a.mem.check(at, n, t.size)
	return !s.isUnskippable(at, n*t.size) && s.sameBytes(at, at, n*t.size) && s.sameItemTargets(t, at, at, n)
}

// sameItemTargets is sameTargets for n consecutive values.
func (s *shortcut) sameItemTargets(t *goType, x, y, n uint64) bool {
	for i := uint64(0); t.pointers && i < n; i++ {
		if !s.sameTargets(t, x+i*t.size, y+i*t.size) {
			return false
		}
	}
	return true
}

// sameTargets reports whether the pointers in the values of type t at x and y lead to identical objects. The values'
// own bytes must be equal, so a pointer has the same target address in both states.
func (s *shortcut) sameTargets(t *goType, x, y uint64) bool {
	switch {
	case !t.pointers:
		return true
	case t.kind == reflect.Array:
		// Word 2 of an array's type descriptor is its length.
		return s.sameItemTargets(s.a.types.elem(t), x, y, s.a.types.kindWord(t, 2))
	case t.kind == reflect.Struct:
		for _, f := range s.a.types.pointerFields(t) {
			if !s.sameTargets(f.t, x+f.at, y+f.at) {
				return false
			}
		}
		return true
	}

	switch target := s.a.mem.word(x); {
	case target == 0:
		return true
	case t.kind == reflect.String:
		return s.sameBytes(target, target, s.a.mem.word(x+wordSize))
	case t.kind == reflect.Slice:
		return s.sameObjects(s.a.types.elem(t), target, s.a.mem.word(x+wordSize))
	case t.kind == reflect.Pointer:
		return !s.a.types.pointsBeyondType(t) && s.sameObjects(s.a.types.elem(t), target, 1)
	case t.kind == reflect.Map:
		return s.sameSmallMaps(t, target)
	case t.kind == reflect.Interface:
		return s.sameValues(s.a.types.dynamic(value{t, x}), s.b.types.dynamic(value{t, y}))
	}
	return false // the types of a function, a channel and an unsafe.Pointer do not say what they reach
}

// pointerFields returns the fields of a struct that contain pointers, with their offsets as addresses.
func (r *typeReader) pointerFields(t *goType) []value {
	r.mem.spend(uint64(len(t.fields)))
	if t.pointerFields != nil {
		return t.pointerFields
	}

	var fields []value
	for _, f := range t.fields {
		if field := (value{r.typeAt(f.typeAt), f.offset}); field.t.pointers {
			fields = append(fields, field)
		}
	}
	t.pointerFields = fields
	return fields
}

// pointsBeyondType reports whether a pointer of the type t leads to more memory than its element type has. The pointers
// in a slog.Value lead to arrays, and the runtime's timer follows a time.Timer.
func (r *typeReader) pointsBeyondType(t *goType) bool {
	return t.name == "slog.stringptr" || t.name == "slog.groupptr" || isTimer(r.elem(t))
}

// sameSmallMaps is isIdentical for a map that has at most one group.
func (s *shortcut) sameSmallMaps(t *goType, header uint64) bool {
	isSmall := s.a.mem.word(header+mapDirectoryLength) == 0
	if !isSmall || s.isUnskippable(header, 1) || !s.sameBytes(header, header, mapDirectoryLength+wordSize) {
		return false
	}

	// A small map points directly to its group of slots. Word 2 of a map's type descriptor is the type of a group.
	group := s.a.mem.word(header + mapDirectory)
	return group == 0 || s.sameObjects(s.a.types.typeAt(s.a.types.kindWord(t, 2)), group, 1)
}

// dropIdentical removes from two collected maps the entries that have the same address in both, and are identical. That
// saves making the texts of their keys.
func (c *comparison) dropIdentical(a, b *collected) {
	if !c.shortcut.isOn {
		return
	}
	byAddress := func(x, y collectedItem) int { return cmp.Compare(x.key, y.key) }
	slices.SortFunc(a.items, byAddress)
	slices.SortFunc(b.items, byAddress)

	// This is a merge of the two sorted lists, which filters both in place.
	left, right := a.items[:0], b.items[:0]
	j := 0
	for i, item := range a.items {
		for ; j < len(b.items) && b.items[j].key < item.key; j++ {
			right = append(right, b.items[j])
		}

		hasSameAddress := j < len(b.items) && b.items[j].key == item.key
		if hasSameAddress && c.shortcut.isIdentical(a.key(i), b.key(j)) &&
			c.shortcut.isIdentical(a.elem(i), b.elem(j)) {
			c.countVisit()
			j++
		} else {
			left = append(left, item)
		}
	}
	a.items, b.items = left, append(right, b.items[j:]...)
}
