package gostate

import (
	"maps"
	"slices"
)

// This file compares the variables that two closures have captured. Those variables have no type descriptors, so a
// different word may be a changed number or a pointer to a moved object. A difference is therefore never reported as a
// change.
//
// But the usual closure can be proved equal: each of its words is a constant, another function, or a pointer to an
// object that the comparison has paired through ordinary fields. Any other closure is listed in Changes.Opaque.

const capturedVariables = "the variables that its function has captured"

// maxClosureDepth bounds the closures within a closure.
const maxClosureDepth = 8

// capture is a pointer that a closure has captured: its address in the first state, and in the second.
type capture [2]uint32

// compareClosures compares the variables of two closures of one function. It leaves the pointers among them to
// compareCaptures, since their objects may come later.
func (c *comparison) compareClosures(before, after uint64) {
	// A repeated pass (compareSharing) only looks for paths.
	if c.scope.isDiscarded() || c.paths != nil {
		return
	}

	var pointers []capture
	same := false
	_ = catchUnreadable(func() { same = c.sameClosures(before, after, 0, &pointers) })
	if !same {
		c.markOpaque(capturedVariables)
		return
	}
	for _, p := range pointers {
		if _, known := c.captures[p]; !known {
			c.captures[p] = c.fieldText()
		}
	}
}

// sameClosures reports whether two closures are equal, provided that the pointers which it appends to pointers lead to
// corresponding objects.
func (c *comparison) sameClosures(before, after uint64, depth int, pointers *[]capture) bool {
	// Functions of two packages, or two instances of a generic one, can have one name.
	if c.a.program.hash == c.b.program.hash && c.a.mem.word(before) != c.b.mem.word(after) {
		return false
	}

	// A function value outside the heap has captured nothing.
	if before < c.a.sections.staticEnd && after < c.b.sections.staticEnd {
		return true
	}

	size := c.a.runtime.objectSize(before)
	if size == 0 || size != c.b.runtime.objectSize(after) || depth > maxClosureDepth {
		return false
	}

	// The first word is the code's address, and the captured variables follow.
	for offset := uint64(wordSize); offset < size; offset += wordSize {
		x, y := c.a.mem.word(before+offset), c.b.mem.word(after+offset)
		nameX, nameY := c.a.runtime.functionAt(x), c.b.runtime.functionAt(y)
		switch {
		case nameX != "" || nameY != "":
			if nameX != nameY || !c.sameClosures(x, y, depth+1, pointers) {
				return false
			}
		case c.a.runtime.isInHeap(x) && c.b.runtime.isInHeap(y):
			*pointers = append(*pointers, capture{uint32(x), uint32(y)})
		case x == y:
		case c.a.program.hash != c.b.program.hash && c.a.sections.isStatic(x) && c.b.sections.isStatic(y):
			// Another module has its types, and the dictionaries of its generic functions, at other addresses.
		default:
			return false
		}
	}
	return true
}

// compareCaptures lists in Changes.Opaque the closures that point to objects which the comparison has not paired. It
// runs after all values were compared.
func (c *comparison) compareCaptures() {
	for i := 0; i < len(c.pairings) && len(c.captures) > 0; i++ {
		delete(c.captures, c.pairings[i].at)
	}
	for _, field := range slices.Sorted(maps.Values(c.captures)) {
		c.changes.addOpaque(field, capturedVariables)
	}
}
