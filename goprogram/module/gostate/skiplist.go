package gostate

import (
	"reflect"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// A skip list chooses the height of each node at random, so twins with the same elements have different links. A node's
// "tower" is its list of links, one for each level. The lowest links visit all elements in order, so this file reduces
// each tower to its lowest link.

// isTower reports whether a field is a list of links to nodes that have a field of the same type.
//
// The children of a tree have such a type too, so the name must suggest a skip list, and lowestLink checks the links.
// A tower with an unusual name is compared in full, which may cause a false violation.
func (sc *shapeClassifier) isTower(name string, t *goType) bool {
	isList := t.kind == reflect.Slice || t.kind == reflect.Array
	sameType := func(f structField) bool { return f.typeAt == t.at }
	return isList && library.TowerName.MatchString(name) && sc.types.anyField(t, 2, sameType)
}

// leadsToTower reports whether t has a tower, or a field within the given depth has one.
func (sc *shapeClassifier) leadsToTower(t *goType, depth int) bool {
	return sc.types.anyField(t, depth, func(f structField) bool {
		return sc.isTower(f.name, sc.types.typeAt(f.typeAt))
	})
}

// lowestLink returns the first link of a tower. It returns the tower itself if a higher link leads to a node that the
// chain of lowest links does not reach. The struct is then no skip list, but perhaps a trie or a graph.
func (tv *twinViewer) lowestLink(tower value) value {
	links := tv.linksOf(tower)
	if len(links) == 0 {
		return tower
	}

	// ahead has the targets of the higher links that the walk along the lowest level has not met yet.
	ahead := map[uint64]bool{}
	for _, link := range links[1:] {
		ahead[tv.nextTower(link, tower.t, 4)] = true
	}
	delete(ahead, 0)

	seen := map[uint64]bool{0: true}
	for next := links; len(ahead) > 0 && len(next) > 0; {
		at := tv.nextTower(next[0], tower.t, 4)
		if seen[at] {
			break
		}
		seen[at] = true
		delete(ahead, at)
		next = tv.linksOf(value{tower.t, at})
	}
	if len(ahead) > 0 {
		return tower
	}
	return links[0]
}

// linksOf returns the elements of a tower, or of any other slice or array.
func (tv *twinViewer) linksOf(tower value) (links []value) {
	if w := tv.views.plainView(tower); w.each != nil {
		for _, link := range w.each {
			links = append(links, link)
		}
	}
	return links
}

// nextTower returns the address of the tower in the node that a link points to, or 0. A link may be a struct around the
// pointer, and a node may hold its tower in an inner struct, so it descends up to depth fields.
func (tv *twinViewer) nextTower(link value, tower *goType, depth int) uint64 {
	if link.t.kind == reflect.Pointer {
		link = tv.types.pointee(link)
	}
	if link.at == 0 || depth == 0 {
		return 0
	}

	if i := slices.IndexFunc(link.t.fields, func(f structField) bool { return f.typeAt == tower.at }); i >= 0 {
		return link.at + link.t.fields[i].offset
	}
	for _, f := range link.t.fields {
		field := value{tv.types.typeAt(f.typeAt), link.at + f.offset}
		if tv.types.anyField(field.t, 1, func(f structField) bool { return f.typeAt == tower.at }) {
			return tv.nextTower(field, tower, depth-1)
		}
	}
	return 0
}
