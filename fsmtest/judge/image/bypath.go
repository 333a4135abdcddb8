package image

import "slices"

const (
	// maxListedSteps bounds the sum of the lengths of the paths that Differences lists.
	maxListedSteps = 1 << 20
	// maxRepeatedWork bounds the parts and path steps of the shared objects that Differences compares again, since
	// those can have exponentially many paths. It suffices for about half a million small rows. After that, each
	// further path to such an object is one difference, so that none goes unreported.
	maxRepeatedWork = 1 << 22
)

// Differences lists the deepest paths at which a and b differ, up to maxListedSteps. It is like Distinct, for a
// caller that accepts differences by their Path, so that one path cannot stand for another:
//
//   - Paths and Kinds have all their steps, and a Kind has no bound of its own.
//   - A difference inside a shared object is listed at each path to it, up to maxRepeatedWork.
//   - A collection that is empty on one side is one difference.
//   - Differences in goleveldb are left out.
//   - The indexes of a table are compared even if its rows differ. A row's difference is listed only at the row.
func Differences(a, b *Image) []Difference {
	return DifferencesExcept(a, b, func(Difference) bool { return false })
}

// DifferencesExcept is Differences without those that the caller accepts. They do not count against maxListedSteps.
func DifferencesExcept(a, b *Image, isAccepted func(Difference) bool) []Difference {
	d := differ{byPath: true, isAccepted: isAccepted, entered: map[visit]bool{}}
	d.compare(Difference{Before: a, After: b, Stored: a.is(storeRoot) || b.is(storeRoot)})
	return d.list
}

// isEmptied reports whether a is a collection without elements, and b has an element that is not optional.
func isEmptied(a, b *Image) bool {
	isRequired := func(p Part) bool { return !p.is(optional) }
	return a.Form != Record && len(a.Parts) == 0 && slices.ContainsFunc(b.Parts, isRequired)
}

// indexDepth is the greatest number of steps from an index part of a table to a row, as in BuntDB's ["name"].btr[0].
const indexDepth = 3

// withRowReferences returns a copy of a table with indexes, in which the indexes name their rows by key, and omit the
// rows that the other table lacks. The indexes of the two tables then differ only where the differences of their rows
// do not explain it. An index entry that equals none of the table's rows is stale, and keeps its contents.
func withRowReferences(table, other *Image) *Image {
	inOther := map[string]bool{}
	for _, row := range other.Parts[0].Parts {
		inOther[row.Name] = true
	}

	references := map[uint64]*Image{}
	for _, row := range table.Parts[0].Parts {
		references[row.Sum] = nil
		if inOther[row.Name] {
			references[row.Sum] = NewLeaf(Leaf, "the row "+row.Name, false)
		}
	}

	parts := slices.Clone(table.Parts)
	for i := 1; i < len(parts); i++ {
		parts[i].Image = replaceRows(parts[i].Image, references, indexDepth)
	}
	return table.withParts(parts)
}

// replaceRows returns a copy of an index in which each row, down to a depth, is replaced by the reference for its sum.
// A nil reference removes the row.
func replaceRows(index *Image, references map[uint64]*Image, depth int) *Image {
	if depth == 0 || len(index.Parts) == 0 {
		return index
	}

	var parts []Part
	for _, p := range index.Parts {
		switch reference, isRow := references[p.Sum]; {
		case !isRow:
			parts = append(parts, Part{p.Name, replaceRows(p.Image, references, depth-1)})
		case reference != nil:
			parts = append(parts, Part{p.Name, reference})
		}
	}
	return index.withParts(parts)
}
