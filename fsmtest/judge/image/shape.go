package image

import (
	"reflect"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// Correct machines may hold equal elements in containers of different layouts: a skip list chooses its levels at
// random, and a tree's rotations follow the order of insertion. This file recognizes such containers by their types, as
// package gostate does for twins under WebAssembly, and gives their fields roles. normalize.go then removes the layout.
//
// A wrong guess hides a defect. In the user's own types, a name therefore only makes a field a candidate, which the
// links must confirm (derived.go).

// shape is the classification of a struct type: which kind of container it belongs to, if any.
type shape struct {
	// hasLayout is set if a field has a role other than dataRole and indexRole.
	hasLayout bool
	// isNode is set for the node of a binary tree.
	isNode bool
	// isBTree is set for a struct that may be the node of a B-tree.
	isBTree bool
	// inHeap is set once a struct of this type, which has an index field, was seen in a heap.
	inHeap atomic.Bool
}

// role says what a field is for in a container.
type role uint8

const (
	dataRole   role = iota // the program's data
	layoutRole             // a library's bookkeeping, which is always layout

	leftRole    // the link to the left child in a binary tree
	rightRole   // the link to the right child
	sidesRole   // an array of both links
	parentRole  // the link to the parent
	balanceRole // a height, size or the like; layout if it follows from the links
	colorRole   // the color in a red-black tree; layout if it keeps that tree's rules

	childrenRole // the child nodes in a B-tree
	itemsRole    // a slice of items in a B-tree's node

	towerRole // the links of a skip list's node, one for each level
	levelRole // the level of a skip list or its node; layout if it follows from the links

	heapRole  // the elements of a struct that is a heap
	indexRole // a number that is layout if it is the struct's position in a heap

	bucketsRole // the buckets of a hash table with a random seed
)

// find returns the position of the first field with a role, or -1. info may be nil.
func (info *typeInfo) find(r role) int {
	for i := 0; info != nil && i < len(info.fields); i++ {
		if info.fields[i].role == r {
			return i
		}
	}
	return -1
}

// findShape gives the fields of the struct t their roles.
func (r *compiledRule) findShape(info *typeInfo, t reflect.Type) {
	isLibrary := t.Name() != "" && !r.isOwn(t.PkgPath())
	info.isNode = findLinks(info, t)
	info.isBTree = !info.isNode && findChildren(info, t)
	heap := heapField(t, isLibrary)
	hasSeed := anyField(t, 0, func(f reflect.StructField) bool { return f.Type.PkgPath() == "hash/maphash" })

	for i := range info.fields {
		f := &info.fields[i]
		number := isNumber(f.Type)
		isLevel := number && library.LevelName.MatchString(f.Name)
		balances := info.isNode && (isLevel || (number && library.ShapeName.MatchString(f.Name)))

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
			f.role = bucketsRole // if the list is no buckets, a difference in its order is missed
		}
		info.hasLayout = info.hasLayout || (f.role != dataRole && f.role != indexRole)
	}
}

// findLinks marks the links of a binary tree's node, and reports whether t is one.
//
// The nodes of a doubly linked list have two links too, so these must be an array or be named like left and right.
// A tree with other names is compared link by link, which may cause a false violation. If a tree's shape is data, as
// in an expression, a difference in that shape is missed, unless Rule.StrictTrees detects it.
func findLinks(info *typeInfo, t reflect.Type) bool {
	roles := make([]role, len(info.fields))
	for i, f := range info.fields {
		roles[i] = linkRole(t, f.StructField)
	}
	if !areLinks(roles) {
		return false
	}

	for i, r := range roles {
		info.fields[i].role = r
	}
	return true
}

// areLinks reports whether the roles include links to both children.
func areLinks(roles []role) bool {
	return slices.Contains(roles, sidesRole) || slices.Contains(roles, leftRole) && slices.Contains(roles, rightRole)
}

// linkRole returns the role of the field f if it is a link in a binary tree of the nodes t, and otherwise dataRole.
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
func findChildren(info *typeInfo, t reflect.Type) bool {
	var children, items []int
	for i, f := range info.fields {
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

	info.fields[children[0]].role = childrenRole
	for _, i := range items {
		info.fields[i].role = itemsRole
	}
	return true
}

// isTower reports whether f is a list of links to nodes that have a field of the same type.
//
// The children of a tree have such a type too, so the name must suggest a skip list, and lowestLink checks the links.
// A tower with an unusual name is compared in full, which may cause a false violation.
func isTower(f reflect.StructField) bool {
	hasType := func(other reflect.StructField) bool { return other.Type == f.Type }
	return isList(f.Type) && library.TowerName.MatchString(f.Name) && anyField(f.Type, 2, hasType)
}

// isBookkeeping reports whether the field f of a library's struct t is a level, a seed or a scratch pointer of a skip
// list or a tree. No links can confirm those, so the name is enough. If the field holds data, a difference in it is
// missed.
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

// isNumber reports whether t is a real number or a bool.
func isNumber(t reflect.Type) bool {
	return reflect.Bool <= t.Kind() && t.Kind() <= reflect.Float64 && t.Kind() != reflect.Uintptr
}
