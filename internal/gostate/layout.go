package gostate

import (
	"cmp"
	"reflect"
	"regexp"
	"slices"
	"strings"
)

// Twins may hold equal elements in containers of different shapes: a skip list draws its levels at random, and a tree's
// rotations follow the order of insertion. This file recognizes such containers by their structure and the usual names
// of their fields, whether they are a library's or the user's. It is used only after a plain comparison has found a
// difference, so a wrong guess turns a violation into a warning, and never hides one.

var (
	generatorPackages = []string{"math/rand", "math/rand/v2", "golang.org/x/exp/rand", "hash/maphash"}

	towerName = regexp.MustCompile(`(?i)next|forward|fwd|level|tower|link|succ|skip|head|lane`)
	// These name numbers in a container or its nodes.
	levelName = regexp.MustCompile(`(?i)^(cur|curr|current|max|top|highest|num|n)?_?(level|height|lvl)s?$`)
	shapeName = regexp.MustCompile(`(?i)^(heap)?(pri|prio|priority|weight|colou?r|(is)?(red|black)|` +
		`bal|balance|bf|b|h|rank|depth|size|sz)$`)
	indexName = regexp.MustCompile(`(?i)^(heap)?_?(i|idx|index|pos|position)$`)
	hashName  = regexp.MustCompile(`(?i)^(hash|seed)$`)
	// generatorName names a container's own generator of levels or priorities.
	generatorName = regexp.MustCompile(`(?i)^(seed|rand|random|rnd|p?rng)_?(state|seed|source|src)?$`)
	// scratchName names the pointers that a skip list keeps for its next search.
	scratchName = regexp.MustCompile(`(?i)update|prev|pred|back|cache|path|finger|level`)

	leftName  = regexp.MustCompile(`(?i)^(l|left|lchild|leftchild|leftnode)$`)
	rightName = regexp.MustCompile(`(?i)^(r|right|rchild|rightchild|rightnode)$`)
)

// shape is what a type says about its layout.
type shape struct {
	// heap is set for a slice that implements heap.Interface, and inHeap for the type of its elements.
	heap, inHeap bool
	// node is set for the node of a binary tree.
	node *treeNode
	// roles has that of each field, once it is needed.
	roles map[string]role
}

// role is what a field is for.
type role uint8

const (
	elementRole role = iota
	layoutRole
	towerRole
	indexRole  // layout in the element of a heap
	bucketRole // layout if the seeds of hashes differ
)

// shapeOf returns the shape of t. It depends on the fields that are local, which are the same for all states of a
// module.
func (s *State) shapeOf(t *goType) *shape {
	if t.shape != nil {
		return t.shape
	}

	t.shape = &shape{heap: s.isHeap(t)}
	if node, ok := s.treeLinks(t); ok {
		t.shape.node = &node
	}
	if t.shape.heap {
		elem := s.elem(t)
		if elem.kind == reflect.Pointer {
			elem = s.elem(elem)
		}
		s.shapeOf(elem).inHeap = true
	}
	return t.shape
}

// containerView returns the view of a heap, a binary tree or a generator of random numbers, if layout is ignored.
func (s *State) containerView(v value) (w view, ok bool) {
	switch shape := s.shapeOf(v.t); {
	case !s.twins.elementsOnly:
	case shape.heap:
		return s.sortedView(v), true
	case shape.node != nil:
		return s.treeView(v, shape.node), true
	case slices.Contains(generatorPackages, v.t.pkg):
		return view{form: hiddenForm}, true
	}
	return view{}, false
}

// isHeap reports whether t is a slice that implements heap.Interface.
func (s *State) isHeap(t *goType) bool {
	isNamedSlice := t.kind == reflect.Slice && !strings.HasPrefix(t.name, "[]")
	return isNamedSlice && s.declaresPair(t, "Push", "Pop") && s.declaresPair(t, "Less", "Swap")
}

// sortedView returns the view of a slice with its elements in the order of their texts.
func (s *State) sortedView(slice value) view {
	w := s.slice(slice)
	if w.each == nil {
		return w
	}

	each := w.each
	return view{form: listForm, each: func(yield func(_, elem value) bool) {
		var elements []entry
		matching := s.matching
		for _, elem := range each {
			if matching { // an element may lead back to the heap
				break
			}
			elements = append(elements, entry{s.matchText(elem, tieLimits), elem})
		}
		slices.SortStableFunc(elements, func(a, b entry) int { return cmp.Compare(a.key, b.key) })
		for _, e := range elements {
			if !yield(value{}, e.elem) {
				return
			}
		}
	}}
}

// treeNode has the offsets of the links in a node of a binary tree, and the type of the rest.
type treeNode struct {
	left, right, parent uint64
	hasParent           bool
	element             *goType
}

// treeLinks returns the description of t, if it is the node of a binary tree.
func (s *State) treeLinks(t *goType) (n treeNode, ok bool) {
	isLink := func(field *goType) bool { return field.kind == reflect.Pointer && s.elem(field).at == t.at }
	var left, right bool
	var rest []structField

	for _, f := range t.fields {
		switch field := s.typeAt(f.typeAt); {
		case field.kind == reflect.Array && s.part(field, 2) == 2 && isLink(s.elem(field)):
			n.left, n.right = f.offset, f.offset+wordSize
			left, right = true, true
		case isLink(field) && leftName.MatchString(f.name):
			n.left, left = f.offset, true
		case isLink(field) && rightName.MatchString(f.name):
			n.right, right = f.offset, true
		case isLink(field) && slices.Contains([]string{"p", "parent", "up"}, strings.ToLower(f.name)):
			n.parent, n.hasParent = f.offset, true
		case !isNumber(field) || !shapeName.MatchString(f.name) && !levelName.MatchString(f.name):
			rest = append(rest, f)
		}
	}
	if !left || !right {
		return n, false
	}

	rest = slices.DeleteFunc(rest, func(f structField) bool { return s.isLocal(t, f.name) })
	n.element = &goType{kind: reflect.Struct, size: t.size, name: t.name, pointers: true, fields: rest}
	return n, true
}

func isNumber(t *goType) bool { return scalarSizes[t.kind] != 0 }

// treeView returns the view of the whole tree that a node belongs to: its elements in order.
func (s *State) treeView(node value, n *treeNode) view {
	return view{form: listForm, each: func(yield func(_, elem value) bool) {
		// Leaves may point to a sentinel, which points to itself.
		seen := map[uint64]bool{0: true}
		root := node.at
		for n.hasParent && !seen[s.word(root+n.parent)] {
			parent := s.word(root + n.parent)
			if s.word(parent+n.left) != root && s.word(parent+n.right) != root {
				break
			}
			seen[root], root = true, parent
		}

		seen = map[uint64]bool{0: true}
		var pending []uint64
		for at := root; ; at = s.word(at + n.right) {
			for ; !seen[at]; at = s.word(at + n.left) {
				seen[at], pending = true, append(pending, at)
			}
			if len(pending) == 0 {
				return
			}
			at, pending = pending[len(pending)-1], pending[:len(pending)-1]
			if !yield(value{}, value{n.element, at}) {
				return
			}
		}
	}}
}

// withoutLayout returns those fields of the struct v that hold elements. A skip list's tower becomes its lowest link.
func (s *State) withoutLayout(v value, fields []namedValue) []namedValue {
	shape := s.shapeOf(v.t)
	if shape.roles == nil {
		shape.roles = s.rolesOf(v.t)
	}

	kept := fields[:0]
	for _, f := range fields {
		switch role := shape.roles[f.name]; {
		case role == layoutRole, role == indexRole && shape.inHeap, role == bucketRole && s.twins.Rehashed:
		case role == towerRole:
			kept = append(kept, namedValue{f.name, s.lowestLink(f.value)})
		default:
			kept = append(kept, f)
		}
	}
	return kept
}

func (s *State) rolesOf(t *goType) map[string]role {
	inSkipList := s.leadsToTower(t, 2)
	holdsTree := slices.ContainsFunc(t.fields, func(f structField) bool {
		field := s.typeAt(f.typeAt)
		return field.kind == reflect.Pointer && s.shapeOf(s.elem(field)).node != nil
	})

	roles := map[string]role{}
	for i, f := range t.fields {
		field := s.typeAt(f.typeAt)
		number, list := isNumber(field), field.kind == reflect.Slice || field.kind == reflect.Array
		bookkeeping := number && levelName.MatchString(f.name) || generatorName.MatchString(f.name)
		scratch := scratchName.MatchString(f.name) && (list || strings.Contains(f.name, "Level"))

		switch {
		case s.isTagged(t, i), (inSkipList || holdsTree) && bookkeeping:
			roles[f.name] = layoutRole
		case s.isTower(f.name, field):
			roles[f.name] = towerRole
		case inSkipList && scratch && s.leadsToTower(field, 2):
			roles[f.name] = layoutRole
		case number && indexName.MatchString(f.name):
			roles[f.name] = indexRole
		case number && hashName.MatchString(f.name), list && s.mayBeBuckets(field):
			roles[f.name] = bucketRole
		}
	}
	return roles
}

// isTagged reports whether the i-th field has the tag lockstep:"-", which says that the program can do without its
// contents.
func (s *State) isTagged(t *goType, i int) bool {
	if t.at == 0 {
		return false
	}
	tag, _ := s.fieldDetails(t, i)
	return reflect.StructTag(tag).Get("lockstep") == "-"
}

func (s *State) mayBeBuckets(list *goType) bool {
	elem := s.elem(list)
	return !isNumber(elem) && elem.kind != reflect.String
}

// isTower reports whether a field is a list of links to nodes that have a field of the same type.
func (s *State) isTower(name string, t *goType) bool {
	isList := t.kind == reflect.Slice || t.kind == reflect.Array
	sameType := func(f structField) bool { return f.typeAt == t.at }
	return isList && towerName.MatchString(name) && s.anyField(t, 2, sameType)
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
