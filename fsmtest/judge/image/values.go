package image

import (
	"slices"
	"strconv"
	"strings"
)

// This file compares the states of two versions of a program, whose types may differ. Unlike Distinct, it ignores
// dynamic types, and tolerates fields that only one version has.

// EachValue calls visit for each string, number, bool and time in a, and for each key of a map. The Difference has that
// value as Before. After is the value that b has at the same path, whatever its type, or nil. So a and b may be of two
// programs, and b may be nil. A shared object is visited at its first path.
func EachValue(a, b *Image, visit func(Difference)) {
	seen := map[*Image]bool{}

	var walk func(at Difference)
	walk = func(at Difference) {
		m := at.Before
		if m.Unread || m.is(optional) || seen[m] {
			return
		}
		if m.Form <= Quoted {
			visit(at)
			return
		}
		seen[m] = true

		counterpart := partFinder(at.After)
		for i, p := range m.Parts {
			if m.is(hasIndexes) && i > 0 { // the indexes repeat the rows
				break
			}
			name := p.Name
			if m.Form == List {
				name = indexName(i)
			}

			below := at
			below.Path += name
			below.descend(name, m.Form == Record || m.is(namedParts), p.Image, counterpart(i, p.Name))
			if m.Form == Table && !m.is(namedParts) {
				visitKey(below, name, visit)
			}
			walk(below)
		}
	}
	walk(Difference{Before: a, After: b})
}

// SharedDifferences returns the differences between the states of two programs, in the fields that they have in common.
// It leaves out the fields that only b has. A field that only a has is a difference, unless it is empty or seems to be
// renamed. A shared object is compared at its first path.
func SharedDifferences(a, b *Image) (found []Difference) {
	seen := map[[2]*Image]bool{}
	isEmpty := func(m *Image) bool { return m.Zero || m.Form > Quoted && len(m.Parts) == 0 }

	var walk func(at Difference)
	walk = func(at Difference) {
		a, b := at.Before, at.After
		switch {
		case lacksOptional(a, b):
		case a == nil || b == nil:
			found = append(found, at)
		case a.Unread || b.Unread || seen[[2]*Image{a, b}]:
		case a.Form != b.Form && isEmpty(a) && isEmpty(b):
		case a.Form <= Quoted && b.Form <= Quoted:
			if a.Text != b.Text {
				found = append(found, at)
			}
		case a.Form != b.Form:
			found = append(found, at)
		default:
			seen[[2]*Image{a, b}] = true
			pairParts(a, b, func(name string, before, after *Image) {
				hasFields := a.Form == Record || a.is(namedParts)
				if hasFields && (before == nil || after == nil && (isEmpty(before) || isInNewField(before, a, b))) {
					return
				}
				below := at
				below.Path += name
				below.descend(name, hasFields, before, after)
				walk(below)
			})
		}
	}
	walk(Difference{Before: a, After: b})
	return found
}

// isInNewField reports whether a value seems to have moved: b has an equal value in a field that a lacks, or in a field
// of a struct there.
func isInNewField(value, a, b *Image) bool {
	inOld := partFinder(a)
	isValue := func(p Part) bool { return p.Sum == value.Sum }
	return slices.ContainsFunc(b.Parts, func(p Part) bool {
		return inOld(0, p.Name) == nil && (isValue(p) || p.Form == Record && slices.ContainsFunc(p.Parts, isValue))
	})
}

// partFinder returns a function that returns the part of m with a position or a name, or nil. m may be nil.
func partFinder(m *Image) func(i int, name string) *Image {
	if m != nil && m.Form == List {
		return func(i int, _ string) *Image { return partAt(m.Parts, i) }
	}

	byName := map[string]*Image{}
	for i := 0; m != nil && i < len(m.Parts); i++ {
		byName[m.Parts[i].Name] = m.Parts[i].Image
	}
	return func(_ int, name string) *Image { return byName[name] }
}

// visitKey calls visit with the key of a map's entry as the value. A key in JSON may be the name of a field, and is
// left out.
func visitKey(element Difference, name string, visit func(Difference)) {
	text, isKey := strings.CutPrefix(strings.TrimSuffix(name, "]"), "[")
	if !isKey || strings.HasPrefix(element.Field, JSONOwner) {
		return
	}

	element.Before = NewLeaf(Leaf, text, false)
	if key, err := strconv.Unquote(text); err == nil {
		element.Before = NewLeaf(Quoted, key, key == "")
	}
	if element.After != nil {
		element.After = element.Before
	}
	visit(element)
}
