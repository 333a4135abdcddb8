package image

import (
	"cmp"
	"slices"
	"strings"
)

const (
	// MaxOfKind bounds the differences that Distinct lists for a Kind, and in memory for each Change of that.
	MaxOfKind = 5
	// shownSteps bounds the steps in a path. One into a linked list has a step for each node.
	shownSteps = 24
)

// Distinct lists the deepest paths at which a and b differ. It lists only a few differences of each Kind, so that a long
// queue cannot hide a database.
//
// A Kind keeps the names of tables and of top-level buckets. It leaves out the steps from a struct to another of its
// type, so all nodes of a list or a tree have the same Kinds. The elements of a collection are listed even if it is
// empty on one side. A difference inside a shared object is listed at its first path, and one with a side that is
// Unread is not listed.
func Distinct(a, b *Image) []Difference {
	d := distinction{counts: map[group]int{}, kinds: map[string]Difference{}, entered: map[visit]bool{}}
	d.compare(Difference{Before: a, After: b, Stored: a.is(stored) || b.is(stored)})
	return d.list
}

// distinction is a running call of Distinct, Each or Differences.
type distinction struct {
	// byPath is set for Differences.
	byPath bool

	list []Difference
	// found counts all differences, and counts those of each group.
	found  int
	counts map[group]int

	steps []string
	// kinds has the difference at the outermost struct of each type on the path.
	kinds   map[string]Difference
	entered map[visit]bool

	// each, unless it is nil, gets the differences in place of list. element is set inside an element that was not paired
	// by its position.
	each    func(Difference, Place)
	element *Place
	// store and table are as in Place.
	store, table string
}

// group has the differences that one directive accepts, so that accepted ones cannot crowd out another.
type group struct {
	kind, declared string
	change         Change
}

// visit is a pair of objects in a context. A row that is also in a queue must be reported as a row too.
type visit struct {
	before, after        *Image
	stored, inCollection bool
}

func (d *distinction) compare(at Difference) {
	a, b := at.Before, at.After
	if haveOneSum(a, b) || lacksOptional(a, b) || a != nil && b != nil && (a.Unread || b.Unread || isSameNumber(a, b)) {
		return
	}
	if d.byPath && (at.Provisional || len(d.list) == maxByPath) {
		return
	}
	isWhole := !haveOneForm(a, b) || (reordered(a, b) && !a.is(unordered))
	if isWhole || (d.byPath && (isEmptied(a, b) || isEmptied(b, a))) {
		d.report(at)
		return
	}

	here := visit{before: a, after: b, stored: at.Stored, inCollection: at.inCollection}
	if differs, ok := d.entered[here]; ok && !(differs && d.byPath) {
		if differs {
			d.found++
		}
		return
	}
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

func (d *distinction) compareParts(at *Difference) {
	a, b := at.Before, at.After
	if d.byPath && a.is(indexed) && b.is(indexed) {
		a, b = withRowReferences(a, b), withRowReferences(b, a)
	}

	found := d.found
	isByName := a.Form != List || !a.is(unordered) && len(a.Parts) == len(b.Parts)
	visit := func(name string, before, after *Image) {
		if !d.byPath && a.is(indexed) && d.found > found { // the indexes would repeat the difference of the rows
			return
		}
		if d.each != nil && d.element == nil && !isByName {
			d.element = &Place{Steps: slices.Clone(d.steps), Element: cmp.Or(before, after).Sum}
			defer func() { d.element = nil }()
		}
		if a.is(named) && !a.is(indexed) && d.table == "" {
			d.store, d.table = at.Kind, name
			defer func() { d.store, d.table = "", "" }()
		}

		below := *at
		below.descend(name, a.Form == Record || a.is(named), before, after)
		d.steps = append(d.steps, name)
		d.compare(below)
		d.steps = d.steps[:len(d.steps)-1]
	}

	if isByName {
		pairParts(a, b, visit)
		return
	}

	// By position, one lost element would make all later ones differ.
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

// lacksOptional reports whether one of a and b is absent, and the other may be.
func lacksOptional(a, b *Image) bool { return a == nil && b.is(optional) || b == nil && a.is(optional) }

// isSameNumber reports whether two numbers follow from their containers by one formula, or are equal although one does.
func isSameNumber(a, b *Image) bool {
	return a.formulas|b.formulas != 0 && (a.formulas&b.formulas != 0 || a.Text == b.Text)
}

func (d *distinction) report(at Difference) {
	d.found++
	if d.byPath {
		at.Path = strings.Join(d.steps, "")
		d.list = append(d.list, at)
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

func (d *distinction) path() string {
	if n := len(d.steps); n > shownSteps {
		return strings.Join(d.steps[:shownSteps/2], "") + " ... " + strings.Join(d.steps[n-shownSteps/2:], "")
	}
	return strings.Join(d.steps, "")
}
