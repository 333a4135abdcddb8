package gostate

import (
	"reflect"
	"slices"
	"strings"
)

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
		case t.shape.own || !mayBalance(f.name, field):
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

// mayBalance reports whether a field is named like those that keep a binary tree balanced.
func mayBalance(name string, t *goType) bool {
	return isNumber(t) && (shapeName.MatchString(name) || levelName.MatchString(name))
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
