package image

import "slices"

// maxByPath bounds the differences that Differences lists.
const maxByPath = 200

// Differences lists the deepest paths at which a and b differ, at most maxByPath. It is like Distinct, for a caller
// that accepts differences by their Path, so that one path cannot stand for another:
//
//   - Paths and Kinds have all their steps, and a Kind has no bound of its own.
//   - A difference inside a shared object is listed at each path to it.
//   - A collection that is empty on one side is one difference.
//   - Provisional differences are left out.
func Differences(a, b *Image) []Difference {
	d := distinction{byPath: true, entered: map[visit]bool{}}
	d.compare(Difference{Before: a, After: b, Stored: a.is(stored) || b.is(stored)})
	return d.list
}

// isEmptied reports whether a is a collection without elements, and b one with an element that may not be absent.
func isEmptied(a, b *Image) bool {
	isRequired := func(p Part) bool { return !p.is(optional) }
	return a.Form != Record && len(a.Parts) == 0 && slices.ContainsFunc(b.Parts, isRequired)
}
