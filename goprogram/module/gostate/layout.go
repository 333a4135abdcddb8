package gostate

import (
	"reflect"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/library"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// Twins are two instances of a program that have received the same calls. They may hold equal elements in containers of
// different layouts: a skip list chooses its levels at random, and a tree's rotations follow the order of insertion.
// This file recognizes such containers by their structure and the usual names of their fields.
//
// A difference in layout causes only a warning, so a wrong guess hides a violation. In the user's own types, a name
// therefore only makes a field a candidate, which the structure must confirm (derived.go).

// shapeClassifier decides from a type alone whether it may be a part of such a container, and what its fields are for.
type shapeClassifier struct {
	types    *typeReader
	declared *declarationReader
	program  *Program
	// local is TwinOptions.Local of the running comparison.
	local []metadata.Field
}

// shape is the classification of a type: which kind of container it belongs to, if any.
type shape struct {
	// heap is set for a slice that implements heap.Interface.
	heap bool
	// inHeap is set for the type of a heap's elements.
	inHeap bool
	// heapField is set for a struct that is a heap.
	heapField *heapField
	// node is set for the node of a binary tree.
	node *treeNode
	// elementOf is set for the synthetic type treeNode.element, and leads back to that node.
	elementOf *treeNode
	// bTree is set for a struct that may be the node of a B-tree.
	bTree *bTreeNode
	// generator is set for a struct of a random number generator, from which a container may get its levels or seeds. A
	// generator that produces the program's data counts as layout too, and so causes only a warning.
	generator bool
	// own is set for a struct of the user's.
	own bool
	// telemetry is the library for logs, metrics or traces that a struct belongs to, or "".
	telemetry string
	// roles has the role of each field, by name. It is nil until roleOf needs it.
	roles map[string]role
}

// role says what a field is for in a container. The zero value is for a field that may hold the program's data.
type role uint8

const (
	// layoutRole is for a field that is always layout: a library's bookkeeping, or a field with the tag lockstep:"-".
	layoutRole role = iota + 1
	// towerRole is for the links of a skip list's node, one for each level.
	towerRole
	// indexRole is for a number that may be an element's position in a heap.
	indexRole
	// bucketRole is for the buckets or hashes of a hash table. They are layout if the twins' hash seeds differ.
	bucketRole
	// levelRole is for a number that may be the level of a skip list or of its node.
	levelRole
	// balanceRole is for a number that may be the height, size or color of a binary tree's node.
	balanceRole
)

// shapeOf returns the shape of t, which it caches in t. The shape depends on the local fields, so those must be the
// same for all states that share t.
func (sc *shapeClassifier) shapeOf(t *goType) *shape {
	if t.shape != nil {
		return t.shape
	}

	// The shape is cached before it is complete, since the calls below read it, and may lead back to t.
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
// A field's name only selects a candidate for the structure to confirm. A field with an unusual name is data, which may
// cause a false violation. Buckets are the exception: any list in a struct with a value of hash/maphash may count as
// buckets, and a difference in it then causes only a warning.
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
// field is enough. If such a field holds data, its difference causes only a warning.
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

// mayBeBuckets reports whether a list may be the buckets of a hash table, whose order follows the seed. That holds for
// any list whose elements are neither numbers nor strings. If the seeds differ, the whole list is layout, so a real
// difference in it causes only a warning.
func (sc *shapeClassifier) mayBeBuckets(list *goType) bool {
	elem := sc.types.elem(list)
	return !isNumber(elem) && elem.kind != reflect.String
}
