package image

import (
	"cmp"
	"slices"
	"strings"
)

const (
	// MaxOfKind bounds the differences that Distinct lists for one Kind. Outside databases, each Change and each
	// Declared field of a Kind has that bound to itself.
	MaxOfKind = 5
	// shownSteps bounds the steps that a Path shows. A path into a linked list has a step for each node.
	shownSteps = 24
)

// Distinct lists the deepest paths at which a and b differ. It lists only a few differences of each Kind, so that a
// long queue cannot hide a database.
//
// A Kind keeps the names of tables and of top-level buckets. It leaves out the steps from a struct to another of its
// type, so all nodes of a list or a tree have the same Kinds. The elements of a collection are listed even if it is
// empty on one side. A difference inside a shared object is listed at its first path, and one with a side that is
// Unread is not listed.
func Distinct(a, b *Image) []Difference {
	d := differ{counts: map[group]int{}, kinds: map[string]Difference{}, entered: map[visit]bool{}}
	d.compare(Difference{Before: a, After: b, Stored: a.is(storeRoot) || b.is(storeRoot)})
	return d.list
}

// differ walks two images in step, for one call of Distinct, Each or Differences.
type differ struct {
	// byPath is set for Differences, whose comment lists the effects.
	byPath bool
	// isAccepted reports whether a difference stays out of list. It is set with byPath.
	isAccepted func(Difference) bool

	// list is the result of Distinct and Differences.
	list []Difference
	// listedSteps is the sum of the lengths of the paths in list. Only Differences sets it.
	listedSteps int
	// repeatedWork counts the parts and path steps of the pairs that were compared again. Only Differences sets it.
	repeatedWork int
	// found counts all differences, listed or not.
	found int
	// counts has the number of differences in each group. Only Distinct uses it.
	counts map[group]int

	// steps has the names of the parts on the current path.
	steps []string
	// kinds has, for each struct type on the current path, the Difference at its outermost value. It is nil with
	// byPath.
	kinds map[string]Difference
	// entered has the pairs of images that were compared, and says whether they differ.
	entered map[visit]bool

	// each, unless it is nil, gets the differences in place of list.
	each func(Difference, Place)
	// element is the Place of the enclosing list element that was paired by its contents, or nil. Only Each sets it.
	element *Place
	// store and table are Place.Store and Place.Table for the current path.
	store, table string
}

// group is the key by which Distinct bounds its list. A directive accepts all differences of a group or none, so
// accepted differences cannot crowd out any other.
type group struct {
	kind, declared string
	change         Change
}

// visit is a pair of images, with the context that decides how their differences count. A database's row that is also
// in a queue must be reported as a row too.
type visit struct {
	before, after        *Image
	stored, inCollection bool
}

// compare finds the differences between at.Before and at.After.
func (d *differ) compare(at Difference) {
	a, b := at.Before, at.After
	if haveSameSum(a, b) || lacksOptional(a, b) ||
		(a != nil && b != nil && (a.Unread || b.Unread || isSameNumber(a, b))) {
		return
	}
	if d.byPath && (at.InLevelDB || d.listedSteps >= maxListedSteps) {
		return
	}

	// Values without corresponding parts are one difference, and so is a list that is only reordered.
	isWhole := !haveSameForm(a, b) || (reordered(a, b) && !a.is(unordered))
	if isWhole || (d.byPath && (isEmptied(a, b) || isEmptied(b, a))) {
		d.report(at)
		return
	}

	// A shared pair is compared once. Differences compares it again at each path, if it differs.
	here := visit{before: a, after: b, stored: at.Stored, inCollection: at.inCollection}
	switch differs, wasCompared := d.entered[here]; {
	case differs && d.byPath && d.repeatedWork < maxRepeatedWork:
		d.repeatedWork += max(len(a.Parts), len(b.Parts)) + len(d.steps)
	case differs && d.byPath:
		d.report(at)
		return
	case differs:
		d.found++
		return
	case wasCompared:
		return
	}

	// A struct inside a struct of the same type takes the outer one's Kind, so that a recursive type has few Kinds.
	if outer, isNested := d.kinds[a.owner]; isNested {
		at.Kind, at.KindKeyed = outer.Kind, outer.KindKeyed
	} else if a.owner != "" && !d.byPath {
		d.kinds[a.owner] = at
		defer delete(d.kinds, a.owner)
	}

	found := d.found
	d.compareParts(&at)
	d.entered[here] = d.found > found
}

// compareParts pairs the parts of two images of the same form, and compares each pair.
func (d *differ) compareParts(at *Difference) {
	a, b := at.Before, at.After
	// An index repeats its rows, and would repeat their differences. Differences replaces those rows with references.
	// Distinct and Each stop at the first part of a table that differs, in visit below.
	if d.byPath && a.is(hasIndexes) && b.is(hasIndexes) {
		a, b = withRowReferences(a, b), withRowReferences(b, a)
	}

	found := d.found
	isByName := a.Form != List || !a.is(unordered) && len(a.Parts) == len(b.Parts)
	visit := func(name string, before, after *Image) {
		if !d.byPath && a.is(hasIndexes) && d.found > found {
			return
		}

		// These two cases keep the Place of the current path up to date.
		if d.each != nil && d.element == nil && !isByName {
			d.element = &Place{Steps: slices.Clone(d.steps), Element: cmp.Or(before, after).Sum}
			defer func() { d.element = nil }()
		}
		if a.is(namedParts) && !a.is(hasIndexes) && d.table == "" {
			d.store, d.table = at.Kind, name
			defer func() { d.store, d.table = "", "" }()
		}

		below := *at
		below.descend(name, a.Form == Record || a.is(namedParts), before, after)
		d.steps = append(d.steps, name)
		d.compare(below)
		d.steps = d.steps[:len(d.steps)-1]
	}

	if isByName {
		pairParts(a, b, visit)
		return
	}

	// The lists are unordered, or differ in length. By position, one lost element would make all later ones differ. So
	// elements with an equal on the other side are dropped, and the rest are paired in order.
	left, right := unmatched(a, b), unmatched(b, a)
	for i := range max(len(left), len(right)) {
		switch {
		case i >= len(right):
			visit(indexName(left[i]), a.Parts[left[i]].Image, nil)
		case i >= len(left):
			visit(indexName(right[i]), nil, b.Parts[right[i]].Image)
		default:
			visit(indexName(left[i]), a.Parts[left[i]].Image, b.Parts[right[i]].Image)
		}
	}
}

// unmatched returns the positions of the elements of a that have no equal in b.
func unmatched(a, b *Image) (positions []int) {
	unused := make(map[uint64]int, len(b.Parts))
	for _, p := range b.Parts {
		unused[p.Sum]++
	}
	for i, p := range a.Parts {
		if unused[p.Sum]--; unused[p.Sum] < 0 {
			positions = append(positions, i)
		}
	}
	return positions
}

// lacksOptional reports whether one of a and b is absent, and the other is optional.
func lacksOptional(a, b *Image) bool { return a == nil && b.is(optional) || b == nil && a.is(optional) }

// isSameNumber reports whether two numbers count as equal although their sums differ: the same formula gives both
// (derived.go), or they have the same value, and only their formulas differ.
func isSameNumber(a, b *Image) bool {
	return a.formulas|b.formulas != 0 && (a.formulas&b.formulas != 0 || a.Text == b.Text)
}

// report records a difference, in the way of the running Differences, Each or Distinct.
func (d *differ) report(at Difference) {
	d.found++
	if d.byPath {
		at.Path = strings.Join(d.steps, "")
		if !d.isAccepted(at) {
			d.list = append(d.list, at)
			d.listedSteps += len(d.steps)
		}
		return
	}
	if d.each != nil {
		at.Path = d.path()
		place := *cmp.Or(d.element, &Place{Steps: slices.Clone(d.steps)})
		place.Store, place.Table = d.store, d.table
		d.each(at, place)
		return
	}

	g := group{kind: at.Kind}
	if !at.Stored {
		g.declared = at.Declared
		g.change = at.Change()
	}
	d.counts[g]++
	if d.counts[g] > MaxOfKind {
		return
	}

	at.Path = d.path()
	d.list = append(d.list, at)
}

// path returns the current path, without its middle if it is long.
func (d *differ) path() string {
	if n := len(d.steps); n > shownSteps {
		return strings.Join(d.steps[:shownSteps/2], "") + " ... " + strings.Join(d.steps[n-shownSteps/2:], "")
	}
	return strings.Join(d.steps, "")
}
