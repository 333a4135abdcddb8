package gostate

import (
	"reflect"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// isTower reports whether a field is a list of links to nodes that have a field of the same type.
//
// The children of a tree have such a type too, so the name must suggest a skip list, and lowestLink checks the links.
// A tower with an unusual name is compared in full, which errs towards a violation.
func (s *State) isTower(name string, t *goType) bool {
	isList := t.kind == reflect.Slice || t.kind == reflect.Array
	sameType := func(f structField) bool { return f.typeAt == t.at }
	return isList && library.TowerName.MatchString(name) && s.anyField(t, 2, sameType)
}

// leadsToTower reports whether t has a tower, or a field within the given depth has one.
func (s *State) leadsToTower(t *goType, depth int) bool {
	return s.anyField(t, depth, func(f structField) bool { return s.isTower(f.name, s.typeAt(f.typeAt)) })
}

// anyField reports whether a field of the struct behind t matches, or one of a struct up to depth fields further.
func (s *State) anyField(t *goType, depth int, matches func(structField) bool) bool {
	for range 2 {
		if t.kind == reflect.Slice || t.kind == reflect.Array || t.kind == reflect.Pointer {
			t = s.elem(t)
		}
	}
	s.spend(uint64(len(t.fields)))
	return slices.ContainsFunc(t.fields, func(f structField) bool {
		field := s.typeAt(f.typeAt)
		direct := field.kind == reflect.Struct || field.kind == reflect.Pointer
		return matches(f) || depth > 0 && direct && s.anyField(field, depth-1, matches)
	})
}

// lowestLink returns the first link of a tower. It returns the tower itself if another link leads to a node that the
// first does not, as in a trie or a graph.
func (s *State) lowestLink(tower value) value {
	links := s.linksOf(tower)
	if len(links) == 0 {
		return tower
	}

	ahead := map[uint64]bool{}
	for _, link := range links[1:] {
		ahead[s.towerBehind(link, tower.t, 4)] = true
	}
	delete(ahead, 0)

	seen := map[uint64]bool{0: true}
	for next := links; len(ahead) > 0 && len(next) > 0; {
		at := s.towerBehind(next[0], tower.t, 4)
		if seen[at] {
			break
		}
		seen[at] = true
		delete(ahead, at)
		next = s.linksOf(value{tower.t, at})
	}
	if len(ahead) > 0 {
		return tower
	}
	return links[0]
}

func (s *State) linksOf(tower value) (links []value) {
	if w := s.plainView(tower); w.each != nil {
		for _, link := range w.each {
			links = append(links, link)
		}
	}
	return links
}

// towerBehind returns the address of the tower in the node that a link points to, or 0.
func (s *State) towerBehind(link value, tower *goType, depth int) uint64 {
	if link.t.kind == reflect.Pointer {
		link = s.pointee(link)
	}
	if link.at == 0 || depth == 0 {
		return 0
	}

	if i := slices.IndexFunc(link.t.fields, func(f structField) bool { return f.typeAt == tower.at }); i >= 0 {
		return link.at + link.t.fields[i].offset
	}
	for _, f := range link.t.fields {
		field := value{s.typeAt(f.typeAt), link.at + f.offset}
		if s.anyField(field.t, 1, func(f structField) bool { return f.typeAt == tower.at }) {
			return s.towerBehind(field, tower, depth-1)
		}
	}
	return 0
}
