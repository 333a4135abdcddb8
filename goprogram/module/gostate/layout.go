package gostate

import (
	"reflect"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/library"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// Twins may hold equal elements in containers of different shapes: a skip list draws its levels at random, and a tree's
// rotations follow the order of insertion. This file recognizes such containers by their structure and the usual names
// of their fields. A wrong guess turns a violation into a warning, so in the user's own types a name only makes a field
// a candidate, which the structure must confirm (derived.go).

// shapeClassifier decides from a type alone whether it may be a part of such a container, and what its fields are for.
type shapeClassifier struct {
	types    *typeReader
	declared *declarationReader
	program  *Program
	// local is TwinOptions.Local of the running comparison.
	local []metadata.Field
}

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
func (sc *shapeClassifier) shapeOf(t *goType) *shape {
	if t.shape != nil {
		return t.shape
	}

	t.shape = &shape{heap: sc.isHeap(t), generator: library.Of(t.pkg).Kind == library.Random}
	if t.kind == reflect.Struct && t.at != 0 {
		t.shape.own = sc.declared.isOwn(t) || slices.Contains(sc.program.own, importPath(t.pkg))
		t.shape.bTree = sc.bTreeFields(t, t.shape.own)
		t.shape.heapField = sc.heapFieldOf(t)
		if !t.shape.own {
			t.shape.telemetry = sc.types.telemetryOf(t)
		}
	}
	if node, ok := sc.treeLinks(t); ok {
		t.shape.node = &node
		node.element.shape = &shape{own: t.shape.own, elementOf: &node}
	}
	if t.shape.heap {
		sc.markHeapElements(t)
	}
	return t.shape
}

// roleOf returns the role of a field of the struct t.
func (sc *shapeClassifier) roleOf(t *goType, field string) role {
	shape := sc.shapeOf(t)
	if shape.roles == nil {
		shape.roles = sc.rolesOf(t)
	}
	return shape.roles[field]
}

// ownRolesOf is rolesOf for a struct of the user's.
//
// Its names only select candidates for the structure to confirm, so an unusual name errs towards a violation. Buckets
// are the exception: any list beside a value of hash/maphash may count as such, which errs towards a warning.
func (sc *shapeClassifier) ownRolesOf(t *goType) map[string]role {
	inSkipList := sc.leadsToTower(t, 1)
	hasSeed := sc.types.anyField(t, 0, func(f structField) bool {
		return sc.types.typeAt(f.typeAt).pkg == "hash/maphash"
	})

	roles := map[string]role{}
	for i, f := range t.fields {
		field := sc.types.typeAt(f.typeAt)
		number, list := isNumber(field), field.kind == reflect.Slice || field.kind == reflect.Array

		switch {
		case sc.types.isTagged(t, i):
			roles[f.name] = layoutRole
		case sc.isTower(f.name, field):
			roles[f.name] = towerRole
		case t.shape.elementOf != nil && mayBalance(f.name, field):
			roles[f.name] = balanceRole
		case number && inSkipList && library.LevelName.MatchString(f.name):
			roles[f.name] = levelRole
		case number && library.IndexName.MatchString(f.name):
			roles[f.name] = indexRole
		case list && hasSeed && sc.mayBeBuckets(field):
			roles[f.name] = bucketRole
		}
	}
	return roles
}

// rolesOf returns the roles of the fields of the struct t.
//
// A library's containers keep seeds and scratch pointers that follow from no structure, so there the usual name of a
// field is enough. That errs towards a warning if such a field holds data.
func (sc *shapeClassifier) rolesOf(t *goType) map[string]role {
	if t.shape.own {
		return sc.ownRolesOf(t)
	}

	inSkipList := sc.leadsToTower(t, 2)
	holdsTree := slices.ContainsFunc(t.fields, func(f structField) bool {
		field := sc.types.typeAt(f.typeAt)
		return field.kind == reflect.Pointer && sc.shapeOf(sc.types.elem(field)).node != nil
	})

	roles := map[string]role{}
	for i, f := range t.fields {
		field := sc.types.typeAt(f.typeAt)
		number, list := isNumber(field), field.kind == reflect.Slice || field.kind == reflect.Array
		bookkeeping := number && library.LevelName.MatchString(f.name) || library.GeneratorName.MatchString(f.name)
		scratch := library.ScratchName.MatchString(f.name) && (list || strings.Contains(f.name, "Level"))

		switch {
		case sc.types.isTagged(t, i), (inSkipList || holdsTree) && bookkeeping:
			roles[f.name] = layoutRole
		case sc.isTower(f.name, field):
			roles[f.name] = towerRole
		case inSkipList && scratch && sc.leadsToTower(field, 2):
			roles[f.name] = layoutRole
		case number && library.IndexName.MatchString(f.name):
			roles[f.name] = indexRole
		case number && library.HashName.MatchString(f.name), list && sc.mayBeBuckets(field):
			roles[f.name] = bucketRole
		}
	}
	return roles
}

// mayBeBuckets reports whether a list may be the buckets of a hash table, whose order follows the seed. Any list of
// other elements than numbers and strings may. If the seeds differ, all of it is layout, which errs towards a warning.
func (sc *shapeClassifier) mayBeBuckets(list *goType) bool {
	elem := sc.types.elem(list)
	return !isNumber(elem) && elem.kind != reflect.String
}
