package image

import (
	"reflect"
	"regexp"
	"slices"
	"sync/atomic"
)

// Machines may hold equal elements in containers of different shapes: a skip list draws its levels at random, and a
// tree's rotations follow the order of insertion. This file recognizes such containers by their types. A wrong
// guess hides a defect, so a name only makes a field a candidate, which the links must confirm.

// The usual names of the fields in containers.
var (
	// towerName names the links of a skip list's node.
	towerName = regexp.MustCompile(`(?i)next|forward|fwd|level|tower|link|succ|skip|head|lane`)

	// These name numbers in a container or its nodes.
	levelName = regexp.MustCompile(`(?i)^(cur|curr|current|max|top|highest|num|n)?_?(level|height|lvl)s?$`)
	shapeName = regexp.MustCompile(`(?i)^(heap)?(pri|prio|priority|weight|colou?r|(is)?(red|black)|` +
		`bal|balance|bf|b|h|rank|depth|size|sz)$`)
	colorName     = regexp.MustCompile(`(?i)^(colou?r|(is)?(red|black))$`)
	heapIndexName = regexp.MustCompile(`(?i)^(heap)?_?(i|idx|index|pos|position)$`)

	// These name the links of a binary tree's node.
	leftName   = regexp.MustCompile(`(?i)^(l|left|lchild|leftchild|leftnode)$`)
	rightName  = regexp.MustCompile(`(?i)^(r|right|rchild|rightchild|rightnode)$`)
	parentName = regexp.MustCompile(`(?i)^(p|parent|up)$`)
)

// shape has the facts about a struct's layout that follow from its type.
type shape struct {
	// hasLayout is set if a field has a role other than data or an index.
	hasLayout       bool
	isNode, isBTree bool
	// inHeap is set once a struct with an index was seen in a heap.
	inHeap atomic.Bool
}

// role is the purpose of a field in a container.
type role uint8

const (
	dataRole role = iota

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
func findShape(how *layout, t reflect.Type) {
	how.isNode = findLinks(how, t)
	how.isBTree = !how.isNode && findChildren(how, t)
	heap := heapField(t)

	for i := range how.fields {
		f := &how.fields[i]
		number := isNumber(f.Type)
		isLevel := number && levelName.MatchString(f.Name)
		balances := how.isNode && (isLevel || number && shapeName.MatchString(f.Name))

		switch {
		case f.role != dataRole:
		case isTower(f.StructField):
			f.role = towerRole
		case balances && colorName.MatchString(f.Name):
			f.role = colorRole
		case balances:
			f.role = balanceRole
		case isLevel && anyField(t, 1, isTower):
			f.role = levelRole
		case number && heapIndexName.MatchString(f.Name):
			f.role = indexRole
		case f.Name == heap:
			f.role = heapRole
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
	case leftName.MatchString(f.Name):
		return leftRole
	case rightName.MatchString(f.Name):
		return rightRole
	case parentName.MatchString(f.Name):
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
	return isList(f.Type) && towerName.MatchString(f.Name) && anyField(f.Type, 2, hasType)
}

// heapField returns the name of the field with the elements, if the struct t implements heap.Interface itself and has
// exactly one slice. Otherwise it returns "".
func heapField(t reflect.Type) (name string) {
	embedsHeap := func(f reflect.StructField) bool {
		return f.Anonymous && (isHeap(f.Type) || f.Type.Kind() == reflect.Pointer && isHeap(f.Type.Elem()))
	}
	if !isHeap(t) || anyField(t, 0, embedsHeap) {
		return ""
	}

	for i := range t.NumField() {
		if f := t.Field(i); f.Type.Kind() == reflect.Slice {
			if name != "" {
				return ""
			}
			name = f.Name
		}
	}
	return name
}

// anyField reports whether a field of the struct behind t matches, or a field up to depth structs further.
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
