package gostate

import "strings"

// route describes the pointers and interfaces that lead to a value. A view does not show them, but a program can tell
// a nil pointer from a pointer to nil, and two types that have one name.
type route struct {
	// pointers is the number of non-nil pointers that were followed.
	pointers uint8
	// dynamicType is the address of the type in the last interface, or 0.
	dynamicType uint32
}

// compareRoutes reports a change, and returns true, if two values have the same text although their routes differ.
func (c *comparison) compareRoutes(before, after *view) bool {
	// Few codecs keep these differences, so a restored twin may have them.
	isRestored := c.twins != nil && c.twins.Restored
	if before.route == after.route || before.typeName != after.typeName || isRestored {
		return false
	}

	// For twins, routes count only between two nil values.
	bothNil := before.text == "nil" && after.text == "nil"
	if c.twins != nil && !bothNil {
		return false
	}

	// The report must show a difference, so the texts get the pointers or a note.
	var old, now view
	switch {
	case before.route.pointers != after.route.pointers && c.haveSameText(before, after):
		old, now = c.a.format.withPointers(*before), c.b.format.withPointers(*after)
	case c.haveOtherTypes(before.route, after.route) && c.haveSameText(before, after):
		old, now = *before, *after
		now.status = "another type"
	default:
		return false
	}
	c.report(&old, &now)
	return true
}

func (c *comparison) haveSameText(before, after *view) bool {
	return c.a.format.inlineView(*before, changeLimits) == c.b.format.inlineView(*after, changeLimits)
}

// haveOtherTypes reports whether two interfaces are known to hold different types. An address identifies a type only
// within one module, and only if package reflect has not made it.
func (c *comparison) haveOtherTypes(before, after route) bool {
	areStatic := c.a.sections.isStatic(uint64(before.dynamicType)) && c.b.sections.isStatic(uint64(after.dynamicType))
	return c.a.program.hash == c.b.program.hash && areStatic && before.dynamicType != after.dynamicType
}

// withPointers returns a value as a leaf, after an & for each pointer that leads to it.
func (fm *formatter) withPointers(w view) view {
	return leaf(strings.Repeat("&", int(w.route.pointers)) + fm.inlineView(w, changeLimits))
}
