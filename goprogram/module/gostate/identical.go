package gostate

import (
	"bytes"
	"cmp"
	"errors"
	"reflect"
	"slices"
)

// In two moments of one program, most values have the same bytes, and so has all that they reach. To find that out is
// much cheaper than to build their views. Compare therefore skips such values, unless that could change its result.

// shortcut is the part of a comparison that skips identical values.
type shortcut struct {
	a, b *State
	isOn bool
	// hasSkipped is set once a value was skipped. Its objects then have no pairings.
	hasSkipped bool
	// wanted has the memory whose objects need pairings, and so are not skipped.
	wanted []span
	// objectsLeft is what the running test may still read.
	objectsLeft int
	// futile has, for each type, the number of tests that have read too much since the last success.
	futile map[*goType]int
}

// maxIdenticalObjects bounds one test, which ends a cycle too. A larger value is compared by its views, and its parts
// are tested again.
const maxIdenticalObjects = 128

// After maxFutile tests in a row, a type is given up. The nodes of a linked list would otherwise each use up that bound.
const maxFutile = 32

// restarted returns the same shortcut for a new comparison.
func (s *shortcut) restarted() shortcut {
	return shortcut{a: s.a, b: s.b, isOn: s.isOn, wanted: s.wanted, futile: map[*goType]int{}}
}

// span is the memory from start up to end.
type span struct{ start, end uint64 }

// errNeedsPairings ends a comparison that must be repeated with shortcut.wanted.
var errNeedsPairings = errors.New("some skipped values must be compared too")

// lacksPairings reports whether the result may depend on the pairings of skipped values, and sets shortcut.wanted to
// their places. Those pair each object with itself, so they conflict only with the pairing of an object that has moved.
func (c *comparison) lacksPairings() bool {
	if !c.shortcut.hasSkipped || c.shortcut.wanted != nil {
		return false
	}

	var spans []span
	add := func(at [2]uint32, size uint32) {
		for _, start := range at {
			spans = append(spans, span{start: uint64(start), end: uint64(start) + uint64(size)})
		}
	}
	for _, p := range c.pairings {
		if c.found == 0 && p.at[0] != p.at[1] {
			add(p.at, p.size)
		}
	}
	for pointer := range c.captures {
		add(pointer, 1)
	}

	// With rising ends, a binary search finds an overlap.
	slices.SortFunc(spans, func(x, y span) int { return cmp.Compare(x.start, y.start) })
	for i := 1; i < len(spans); i++ {
		spans[i].end = max(spans[i].end, spans[i-1].end)
	}
	c.shortcut.wanted = spans
	return spans != nil
}

// isWanted reports whether n bytes at an address overlap s.wanted.
func (s *shortcut) isWanted(at, n uint64) bool {
	i, _ := slices.BinarySearchFunc(s.wanted, at+1, func(w span, end uint64) int { return cmp.Compare(w.end, end) })
	return i < len(s.wanted) && s.wanted[i].start < at+n
}

// isIdentical reports whether two values have the same bytes, and all that they reach the same addresses and bytes. It
// errs towards no.
func (s *shortcut) isIdentical(before, after value) (same bool) {
	if !s.isOn || s.futile[before.t] == maxFutile {
		return false
	}

	s.objectsLeft = maxIdenticalObjects
	_ = catchUnreadable(func() { same = s.sameValues(before, after) })
	switch {
	case same:
		s.hasSkipped = true
		delete(s.futile, before.t)
	case s.objectsLeft < 0:
		s.futile[before.t]++
	}
	return same
}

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
		a, b := s.a.mem.rest(x), s.b.mem.rest(y)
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
	return !s.isWanted(at, n*t.size) && s.sameBytes(at, at, n*t.size) && s.sameItemTargets(t, at, at, n)
}

func (s *shortcut) sameItemTargets(t *goType, x, y, n uint64) bool {
	for i := uint64(0); t.pointers && i < n; i++ {
		if !s.sameTargets(t, x+i*t.size, y+i*t.size) {
			return false
		}
	}
	return true
}

// sameTargets follows the pointers in the values at x and y, whose own bytes are equal.
func (s *shortcut) sameTargets(t *goType, x, y uint64) bool {
	switch {
	case !t.pointers:
		return true
	case t.kind == reflect.Array:
		return s.sameItemTargets(s.a.types.elem(t), x, y, s.a.types.part(t, 2))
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
		return !s.a.types.hasHiddenPart(t) && s.sameObjects(s.a.types.elem(t), target, 1)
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
	if t.withPointers != nil {
		return t.withPointers
	}

	var fields []value
	for _, f := range t.fields {
		if field := (value{r.typeAt(f.typeAt), f.offset}); field.t.pointers {
			fields = append(fields, field)
		}
	}
	t.withPointers = fields
	return fields
}

// hasHiddenPart reports whether a pointer of the type t leads to more than that type says.
func (r *typeReader) hasHiddenPart(t *goType) bool {
	return t.name == "slog.stringptr" || t.name == "slog.groupptr" || isTimer(r.elem(t))
}

// sameSmallMaps is isIdentical for a map that has at most one group.
func (s *shortcut) sameSmallMaps(t *goType, header uint64) bool {
	isSmall := s.a.mem.word(header+mapDirectoryLength) == 0
	if !isSmall || s.isWanted(header, 1) || !s.sameBytes(header, header, mapDirectoryLength+wordSize) {
		return false
	}
	group := s.a.mem.word(header + mapDirectory)
	return group == 0 || s.sameObjects(s.a.types.typeAt(s.a.types.part(t, 2)), group, 1)
}

// dropIdentical removes the entries that two tables have at the same place, and that are identical.
func (c *comparison) dropIdentical(a, b *collected) {
	if !c.shortcut.isOn {
		return
	}
	byPlace := func(x, y collectedItem) int { return cmp.Compare(x.key, y.key) }
	slices.SortFunc(a.items, byPlace)
	slices.SortFunc(b.items, byPlace)

	left, right := a.items[:0], b.items[:0]
	j := 0
	for i, item := range a.items {
		for ; j < len(b.items) && b.items[j].key < item.key; j++ {
			right = append(right, b.items[j])
		}

		isAtSamePlace := j < len(b.items) && b.items[j].key == item.key
		if isAtSamePlace && c.shortcut.isIdentical(a.key(i), b.key(j)) &&
			c.shortcut.isIdentical(a.elem(i), b.elem(j)) {
			c.countVisit()
			j++
		} else {
			left = append(left, item)
		}
	}
	a.items, b.items = left, append(right, b.items[j:]...)
}
