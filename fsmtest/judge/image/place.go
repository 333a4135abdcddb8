package image

import (
	"slices"
	"strconv"
	"strings"
)

// Place locates the value of a difference, so that the same value can be looked up in other images of the machine, such
// as earlier ones.
type Place struct {
	// Steps has the names of the parts that lead to the value.
	Steps []string
	// Element, unless it is 0, is the Sum of an element of the list at Steps. It identifies the element in place of an
	// index, which would change when other elements come and go.
	Element uint64
	// Store is the Difference.Kind of the enclosing database, or "".
	Store string
	// Table is the step to the enclosing table or top-level bucket of that database, or "".
	Table string
}

// Each is like Distinct, but has no bound: it calls found for every difference, with its Place.
func Each(a, b *Image, found func(Difference, Place)) {
	d := differ{kinds: map[string]Difference{}, entered: map[visit]bool{}, each: found}
	d.compare(Difference{Before: a, After: b, Stored: a.is(storeRoot) || b.is(storeRoot)})
}

// Sum returns a hash of the value at the place in m, or 0 if there is none. For an Element, it returns the number of
// such elements in the list.
func (p Place) Sum(m *Image) (sum uint64) {
	for _, step := range p.Steps {
		m = m.part(step)
	}
	if m == nil {
		return 0
	}
	if p.Element == 0 {
		return Mix(m.Sum, 1) // an empty collection has the Sum 0, and must differ from none
	}

	for _, element := range m.Parts {
		if element.Sum == p.Element {
			sum++
		}
	}
	return sum
}

// part returns the part with a name as in a path, or nil. m may be nil.
func (m *Image) part(name string) *Image {
	if m == nil {
		return nil
	}
	if m.Form == List {
		if i, err := strconv.ParseUint(strings.Trim(name, "[]"), 10, 31); err == nil {
			return partAt(m.Parts, int(i))
		}
	} else if i := slices.IndexFunc(m.Parts, func(p Part) bool { return p.Name == name }); i >= 0 {
		return m.Parts[i].Image
	}
	return nil
}
