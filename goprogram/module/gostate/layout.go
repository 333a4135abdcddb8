package gostate

import (
	"reflect"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// Twins may hold equal elements in containers of different shapes: a skip list draws its levels at random, and a tree's
// rotations follow the order of insertion. This file recognizes such containers by their structure and the usual names
// of their fields. A wrong guess turns a violation into a warning, so in the user's own types a name only makes a field
// a candidate, which the structure must confirm (derived.go).

// shape is what a type says about its layout.
type shape struct {
	// heap is set for a slice that implements heap.Interface, and inHeap for the type of its elements.
	heap, inHeap bool
	// heapField is set for a struct that is a heap.
	heapField *heapField
	// node is set for the node of a binary tree.
	node *treeNode
	// elementOf is set for the type that stands for such a node without its links.
	elementOf *treeNode
	// bTree is set for what may be the node of a B-tree.
	bTree *bTreeNode
	// generator is set for a struct of a generator of random numbers. A container may get its levels or seeds from one.
	// One that produces the program's data is taken for layout too, which errs towards a warning.
	generator bool
	// own is set for a struct of the user's.
	own bool
	// telemetry is the library for logs, metrics or traces that a struct belongs to, or "".
	telemetry string
	// roles has that of each field, once it is needed.
	roles map[string]role
}

// role is what a field is for.
type role uint8

const (
	elementRole role = iota
	layoutRole
	towerRole
	indexRole   // layout in the element of a heap
	bucketRole  // layout if the seeds of hashes differ
	levelRole   // layout if it follows from a skip list's links
	balanceRole // layout if it follows from a binary tree's links
)

// shapeOf returns the shape of t. It depends on the fields that are local, which are the same for all states of a
// module.
func (s *State) shapeOf(t *goType) *shape {
	if t.shape != nil {
		return t.shape
	}

	t.shape = &shape{heap: s.isHeap(t), generator: library.Of(t.pkg).Kind == library.Random}
	if t.kind == reflect.Struct && t.at != 0 {
		t.shape.own = s.isOwn(t) || slices.Contains(s.program.own, importPath(t.pkg))
		t.shape.bTree = s.bTreeFields(t, t.shape.own)
		t.shape.heapField = s.heapFieldOf(t)
		if !t.shape.own {
			t.shape.telemetry = s.telemetryOf(t)
		}
	}
	if node, ok := s.treeLinks(t); ok {
		t.shape.node = &node
		node.element.shape = &shape{own: t.shape.own, elementOf: &node}
	}
	if t.shape.heap {
		s.markHeapElements(t)
	}
	return t.shape
}

// containerView returns the view of a heap, a binary tree or a generator of random numbers, if layout is ignored.
func (s *State) containerView(v value) (w view, ok bool) {
	shape := s.shapeOf(v.t)
	if shape.heap {
		s.noteHeap(v)
	}

	switch {
	case !s.twins.elementsOnly:
	case shape.heap, s.twins.Unordered && v.t.kind == reflect.Slice:
		return s.sortedView(v), true
	case shape.node != nil:
		return s.treeView(v, shape.node), true
	case shape.generator:
		return view{form: hiddenForm}, true
	}
	return view{}, false
}

// removeLayout leaves those fields in the view of the struct v that may hold elements. A skip list's tower becomes its
// lowest link.
func (s *State) removeLayout(v value, w *view) {
	shape := s.shapeOf(v.t)
	if shape.bTree != nil {
		w.bTree = v
	}

	kept := w.fields[:0]
	for _, f := range w.fields {
		role := s.roleOf(v.t, f.name)
		isIndex := role == indexRole && shape.inHeap
		isCandidate := isIndex || role == levelRole || role == balanceRole

		switch {
		case role == layoutRole, isIndex && !shape.own, role == bucketRole && s.twins.Rehashed:
		case isCandidate && s.matching: // equal elements must have equal texts
		case isCandidate:
			if w.derived == nil {
				w.derived = map[string]formulas{}
			}
			w.derived[f.name] = s.derivation(v, f, role)
			kept = append(kept, f)
		case role == towerRole:
			kept = append(kept, namedValue{f.name, s.lowestLink(f.value)})
		default:
			kept = append(kept, f)
		}
	}
	w.fields = kept
}

// roleOf returns the role of a field of the struct t.
func (s *State) roleOf(t *goType, field string) role {
	shape := s.shapeOf(t)
	if shape.roles == nil {
		shape.roles = s.rolesOf(t)
	}
	return shape.roles[field]
}

// ownRolesOf is rolesOf for a struct of the user's.
//
// Its names only select candidates for the structure to confirm, so an unusual name errs towards a violation. Buckets
// are the exception: any list beside a value of hash/maphash may count as such, which errs towards a warning.
func (s *State) ownRolesOf(t *goType) map[string]role {
	inSkipList := s.leadsToTower(t, 1)
	hasSeed := s.anyField(t, 0, func(f structField) bool { return s.typeAt(f.typeAt).pkg == "hash/maphash" })

	roles := map[string]role{}
	for i, f := range t.fields {
		field := s.typeAt(f.typeAt)
		number, list := isNumber(field), field.kind == reflect.Slice || field.kind == reflect.Array

		switch {
		case s.isTagged(t, i):
			roles[f.name] = layoutRole
		case s.isTower(f.name, field):
			roles[f.name] = towerRole
		case t.shape.elementOf != nil && mayBalance(f.name, field):
			roles[f.name] = balanceRole
		case number && inSkipList && library.LevelName.MatchString(f.name):
			roles[f.name] = levelRole
		case number && library.IndexName.MatchString(f.name):
			roles[f.name] = indexRole
		case list && hasSeed && s.mayBeBuckets(field):
			roles[f.name] = bucketRole
		}
	}
	return roles
}

// rolesOf returns the roles of the fields of the struct t.
//
// A library's containers keep seeds and scratch pointers that follow from no structure, so there the usual name of a
// field is enough. That errs towards a warning if such a field holds data.
func (s *State) rolesOf(t *goType) map[string]role {
	if t.shape.own {
		return s.ownRolesOf(t)
	}

	inSkipList := s.leadsToTower(t, 2)
	holdsTree := slices.ContainsFunc(t.fields, func(f structField) bool {
		field := s.typeAt(f.typeAt)
		return field.kind == reflect.Pointer && s.shapeOf(s.elem(field)).node != nil
	})

	roles := map[string]role{}
	for i, f := range t.fields {
		field := s.typeAt(f.typeAt)
		number, list := isNumber(field), field.kind == reflect.Slice || field.kind == reflect.Array
		bookkeeping := number && library.LevelName.MatchString(f.name) || library.GeneratorName.MatchString(f.name)
		scratch := library.ScratchName.MatchString(f.name) && (list || strings.Contains(f.name, "Level"))

		switch {
		case s.isTagged(t, i), (inSkipList || holdsTree) && bookkeeping:
			roles[f.name] = layoutRole
		case s.isTower(f.name, field):
			roles[f.name] = towerRole
		case inSkipList && scratch && s.leadsToTower(field, 2):
			roles[f.name] = layoutRole
		case number && library.IndexName.MatchString(f.name):
			roles[f.name] = indexRole
		case number && library.HashName.MatchString(f.name), list && s.mayBeBuckets(field):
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

// mayBeBuckets reports whether a list may be the buckets of a hash table, whose order follows the seed. Any list of
// other elements than numbers and strings may. If the seeds differ, all of it is layout, which errs towards a warning.
func (s *State) mayBeBuckets(list *goType) bool {
	elem := s.elem(list)
	return !isNumber(elem) && elem.kind != reflect.String
}
