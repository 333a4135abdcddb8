package image

import (
	"reflect"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// Machines may hold equal elements in containers of different shapes: a skip list draws its levels at random, and a
// tree's rotations follow the order of insertion. This file recognizes such containers by their types, as package
// gostate does for twins under WebAssembly. A wrong guess hides a defect, so in the user's own types a name only makes
// a field a candidate, which the links must confirm.

// shape is what a struct's type says about its layout.
type shape struct {
	// hasLayout is set if a field has a role other than data or an index.
	hasLayout       bool
	isNode, isBTree bool
	// inHeap is set once a struct with an index was seen in a heap.
	inHeap atomic.Bool
}

// role is what a field is for.
type role uint8

const (
	dataRole   role = iota
	layoutRole      // a library's bookkeeping

	leftRole // the links of a binary tree
	rightRole
	sidesRole // an array of both
	parentRole
	balanceRole // layout if it follows from those links
	colorRole

	childrenRole // of a B-tree
	itemsRole

	towerRole // the links of a skip list
	levelRole // layout if it follows from them

	heapRole  // the elements of a struct that is a heap
	indexRole // layout if it is the position in a heap

	bucketsRole // of a hash table with a random seed
)

// find returns the position of the first field with a role, or -1. how may be nil.
func (how *layout) find(r role) int {
	for i := 0; how != nil && i < len(how.fields); i++ {
		if how.fields[i].role == r {
			return i
		}
	}
	return -1
}

// findShape gives the fields of the struct t their roles.
func (r *rules) findShape(how *layout, t reflect.Type) {
	isLibrary := t.Name() != "" && !r.isOwn(t.PkgPath())
	how.isNode = findLinks(how, t)
	how.isBTree = !how.isNode && findChildren(how, t)
	heap := heapField(t, isLibrary)
	hasSeed := anyField(t, 0, func(f reflect.StructField) bool { return f.Type.PkgPath() == "hash/maphash" })

	for i := range how.fields {
		f := &how.fields[i]
		number := isNumber(f.Type)
		isLevel := number && library.LevelName.MatchString(f.Name)
		balances := how.isNode && (isLevel || number && library.ShapeName.MatchString(f.Name))

		switch {
		case f.role != dataRole:
		case isTower(f.StructField):
			f.role = towerRole
		case isLibrary && (balances || isBookkeeping(t, f.StructField)):
			f.role = layoutRole
		case balances && library.ColorName.MatchString(f.Name):
			f.role = colorRole
		case balances:
			f.role = balanceRole
		case isLevel && anyField(t, 1, isTower):
			f.role = levelRole
		case number && library.IndexName.MatchString(f.Name):
			f.role = indexRole
		case f.Name == heap:
			f.role = heapRole
		case hasSeed && isList(f.Type) && !isNumber(f.Type.Elem()) && f.Type.Elem().Kind() != reflect.String:
			f.role = bucketsRole // any such list may be, which errs towards a pass if only its order differs
		}
		how.hasLayout = how.hasLayout || f.role != dataRole && f.role != indexRole
	}
}

// findLinks marks the links of a binary tree's node, and reports whether t is one.
//
// The nodes of a doubly linked list have two links too, so these must be an array or be named like left and right.
// Other names err towards a violation. A tree whose shape is data, such as an expression, errs towards a pass.
func findLinks(how *layout, t reflect.Type) bool {
	roles := make([]role, len(how.fields))
	for i, f := range how.fields {
		roles[i] = linkRole(t, f.StructField)
	}
	if !areLinks(roles) {
		return false
	}

	for i, r := range roles {
		how.fields[i].role = r
	}
	return true
}

func areLinks(roles []role) bool {
	return slices.Contains(roles, sidesRole) || slices.Contains(roles, leftRole) && slices.Contains(roles, rightRole)
}

func linkRole(t reflect.Type, f reflect.StructField) role {
	switch {
	case f.Type.Kind() == reflect.Array && f.Type.Len() == 2 && pointsTo(f.Type.Elem(), t):
		return sidesRole
	case !pointsTo(f.Type, t):
	case library.LeftName.MatchString(f.Name):
		return leftRole
	case library.RightName.MatchString(f.Name):
		return rightRole
	case library.ParentName.MatchString(f.Name):
		return parentRole
	}
	return dataRole
}

// findChildren marks the children and items of a struct that may be the node of a B-tree, and reports whether t is one.
func findChildren(how *layout, t reflect.Type) bool {
	var children, items []int
	for i, f := range how.fields {
		list := f.Type
		if list.Kind() == reflect.Pointer {
			list = list.Elem()
		}
		switch {
		case list.Kind() == reflect.Slice && pointsTo(list.Elem(), t) && !isTower(f.StructField):
			children = append(children, i)
		case f.Type.Kind() == reflect.Slice && f.Type.Elem().Kind() != reflect.Uint8:
			items = append(items, i)
		}
	}
	if len(children) != 1 || len(items) == 0 {
		return false
	}

	how.fields[children[0]].role = childrenRole
	for _, i := range items {
		how.fields[i].role = itemsRole
	}
	return true
}

// isTower reports whether f is a list of links to nodes that have a field of the same type.
//
// The children of a tree have such a type too, so the name must suggest a skip list, and lowestLink checks the links.
// A tower with an unusual name is compared in full, which errs towards a violation.
func isTower(f reflect.StructField) bool {
	hasType := func(other reflect.StructField) bool { return other.Type == f.Type }
	return isList(f.Type) && library.TowerName.MatchString(f.Name) && anyField(f.Type, 2, hasType)
}

// isBookkeeping reports whether the field f of a library's struct t is a level, a seed or a scratch pointer of a skip
// list or a tree. Those follow from no links, so the name is enough. That errs towards a pass if the field holds data.
func isBookkeeping(t reflect.Type, f reflect.StructField) bool {
	if isNumber(f.Type) && library.LevelName.MatchString(f.Name) || library.GeneratorName.MatchString(f.Name) {
		return anyField(t, 2, isTower) || anyField(t, 0, isTree)
	}
	isScratch := (isList(f.Type) || strings.Contains(f.Name, "Level")) && library.ScratchName.MatchString(f.Name)
	return isScratch && anyField(f.Type, 2, isTower) && anyField(t, 2, isTower)
}

// isTree reports whether f points to the node of a binary tree.
func isTree(f reflect.StructField) bool {
	if f.Type.Kind() != reflect.Pointer || f.Type.Elem().Kind() != reflect.Struct {
		return false
	}
	node := f.Type.Elem()
	roles := make([]role, node.NumField())
	for i := range roles {
		roles[i] = linkRole(node, node.Field(i))
	}
	return areLinks(roles)
}

// heapField returns the name of the field with the elements, if the struct t implements heap.Interface, or is a
// library's type that is called a heap and holds a function to order them. Otherwise it returns "".
func heapField(t reflect.Type, isLibrary bool) string {
	isCalledHeap := isLibrary && strings.HasSuffix(strings.ToLower(withoutArguments(t.Name())), "heap") &&
		onlyField(t, reflect.Func) != ""
	embedsHeap := func(f reflect.StructField) bool {
		return f.Anonymous && (isHeap(f.Type) || f.Type.Kind() == reflect.Pointer && isHeap(f.Type.Elem()))
	}

	switch {
	case isCalledHeap && onlyField(t, reflect.Slice) == "": // it points to a list, as in github.com/emirpasic/gods
		return onlyField(t, reflect.Pointer)
	case isCalledHeap, isHeap(t) && !anyField(t, 0, embedsHeap):
		return onlyField(t, reflect.Slice)
	}
	return ""
}

// onlyField returns the name of the field of a kind, if the struct t has exactly one.
func onlyField(t reflect.Type, kind reflect.Kind) (name string) {
	for i := range t.NumField() {
		if f := t.Field(i); f.Type.Kind() == kind {
			if name != "" {
				return ""
			}
			name = f.Name
		}
	}
	return name
}

// anyField reports whether a field of the struct behind t matches, or one of a struct up to depth fields further.
func anyField(t reflect.Type, depth int, matches func(reflect.StructField) bool) bool {
	for range 2 {
		if isList(t) || t.Kind() == reflect.Pointer {
			t = t.Elem()
		}
	}
	for i := 0; t.Kind() == reflect.Struct && i < t.NumField(); i++ {
		if f := t.Field(i); matches(f) || depth > 0 && anyField(f.Type, depth-1, matches) {
			return true
		}
	}
	return false
}

func pointsTo(pointer, t reflect.Type) bool {
	return pointer.Kind() == reflect.Pointer && pointer.Elem() == t
}

func isList(t reflect.Type) bool { return t.Kind() == reflect.Slice || t.Kind() == reflect.Array }

// isNumber reports whether t is a real number or a flag.
func isNumber(t reflect.Type) bool {
	return reflect.Bool <= t.Kind() && t.Kind() <= reflect.Float64 && t.Kind() != reflect.Uintptr
}
