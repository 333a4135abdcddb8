package image

import (
	"slices"
	"strconv"
	"strings"
)

// Place locates the value of a difference in other images of the same machine.
type Place struct {
	// Steps has the names of the parts that lead to it.
	Steps []string
	// Element, unless it is 0, is the Sum of an element of the list at Steps. It stands for a position that would move.
	Element uint64
	// Inside a database, Store is the Kind of that, and Table the step to the table or the top-level bucket.
	Store, Table string
}

// Each calls found for all the differences of which Distinct lists a few.
func Each(a, b *Image, found func(Difference, Place)) {
	d := distinction{kinds: map[string]Difference{}, entered: map[visit]bool{}, each: found}
	d.compare(Difference{Before: a, After: b, Stored: a.is(stored) || b.is(stored)})
}

// Sum returns a hash of the value at the place in m, or 0 if there is none.
func (p Place) Sum(m *Image) (sum uint64) {
	for _, step := range p.Steps {
		m = m.part(step)
	}
	if m == nil {
		return 0
	}
	if p.Element == 0 {
		return Mix(m.Sum, 1) // that of an empty collection is 0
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
