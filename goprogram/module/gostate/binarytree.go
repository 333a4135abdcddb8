package gostate

import (
	"cmp"
	"fmt"
	"reflect"

	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// Two balanced search trees with the same elements may have different shapes, since rotations depend on the order of
// insertion. This file recognizes the nodes of binary trees, so that twins are compared by their elements in order.

// treeNode describes a struct type that is the node of a binary tree.
type treeNode struct {
	// left, right and parent are the offsets of the links. parent is valid only if hasParent is set.
	left, right, parent uint64
	hasParent           bool
	// element is a synthetic struct type with the fields that hold the node's data.
	element *goType
	// declared is the type of the whole node.
	declared *goType
	// omittedNumbers has the numeric fields that element omits: local fields, and a library's balancing data.
	omittedNumbers []structField
}

// treeLinks returns the description of t, if it is the node of a binary tree.
//
// The nodes of a doubly linked list have two links too, so the links must be an array of two, or be named like left and
// right. A tree with other names is compared link by link, which may cause a false violation. If a tree's shape is
// data, as in an expression, a difference in that shape causes only a warning.
func (sc *shapeClassifier) treeLinks(t *goType) (n treeNode, ok bool) {
	isLink := func(field *goType) bool { return field.kind == reflect.Pointer && sc.types.elem(field).at == t.at }
	var left, right bool
	var rest []structField

	for _, f := range t.fields {
		switch field := sc.types.typeAt(f.typeAt); {
		case field.kind == reflect.Array && sc.types.kindWord(field, 2) == 2 && isLink(sc.types.elem(field)):
			n.left, n.right = f.offset, f.offset+wordSize
			left, right = true, true
		case isLink(field) && library.LeftName.MatchString(f.name):
			n.left, left = f.offset, true
		case isLink(field) && library.RightName.MatchString(f.name):
			n.right, right = f.offset, true
		case isLink(field) && library.ParentName.MatchString(f.name):
			n.parent, n.hasParent = f.offset, true
		case sc.isLocal(t, f.name), !t.shape.own && mayBalance(f.name, field):
			if isNumber(field) {
				n.omittedNumbers = append(n.omittedNumbers, f)
			}
		default:
			rest = append(rest, f)
		}
	}
	if !left || !right {
		return n, false
	}

	n.declared = t
	n.element = &goType{kind: reflect.Struct, size: t.size, name: t.name, pointers: true, fields: rest}
	return n, true
}

// mayBalance reports whether a field is a number with a name such as height or color, as used to balance a tree.
//
// In a library's node the name is enough to omit the field, since no formula can confirm a treap's random priority. If
// the field holds data, its difference causes only a warning.
func mayBalance(name string, t *goType) bool {
	return isNumber(t) && (library.ShapeName.MatchString(name) || library.LevelName.MatchString(name))
}

// isNumber reports whether t is a number or a bool.
func isNumber(t *goType) bool { return scalarSizes[t.kind] != 0 }

// treeView returns the view of the whole tree that a node belongs to: its elements in order. If all nodes are equal, as
// in a trie, then the shape is the tree's data, and is compared too.
func (tv *twinViewer) treeView(node value, n *treeNode) view {
	root := tv.rootOf(node.at, n)
	w := view{form: listForm, each: func(yield func(_, elem value) bool) {
		// This is an in-order traversal. Leaves may point to a sentinel that points to itself, so it skips seen nodes.
		seen := map[uint64]bool{0: true}
		var pending []uint64
		for at := root; ; at = tv.mem.word(at + n.right) {
			for ; !seen[at]; at = tv.mem.word(at + n.left) {
				seen[at] = true
				pending = append(pending, at)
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

	// An element may lead back to its tree. allNodesEqual calls matchText, so within matchText it would recurse.
	if !tv.views.matching && tv.allNodesEqual(w, n) {
		w.detail = tv.linksText(root, n)
	}
	return w
}

// rootOf returns the root of the tree that has a node, as far as links to parents show it.
func (tv *twinViewer) rootOf(node uint64, n *treeNode) uint64 {
	seen := map[uint64]bool{0: true}
	for n.hasParent && !seen[tv.mem.word(node+n.parent)] {
		parent := tv.mem.word(node + n.parent)
		if tv.mem.word(parent+n.left) != node && tv.mem.word(parent+n.right) != node {
			break
		}
		seen[node] = true
		node = parent
	}
	return node
}

// allNodesEqual reports whether a tree has several nodes, and all have the same text. The omitted numbers count: the
// priorities of a treap explain its shape even if all of its keys are equal.
func (tv *twinViewer) allNodesEqual(tree view, n *treeNode) bool {
	first, nodes := "", 0
	for _, node := range tree.each {
		text := tv.format.matchText(node, tieLimits)
		for _, f := range n.omittedNumbers {
			text += " " + tv.scalars.scalar(value{tv.types.typeAt(f.typeAt), node.at + f.offset})
		}

		if nodes == 0 {
			first = text
		}
		if text != first {
			return false
		}
		nodes++
	}
	return nodes > 1
}

// maxLinksText is the length from which linksText ends in a hash.
const maxLinksText = 48

// linksText describes the shape of a tree by the links of each node, level by level: "links LR L - -".
func (tv *twinViewer) linksText(root uint64, n *treeNode) string {
	text := []byte("links")
	seen := map[uint64]bool{0: true, root: true}
	for queue := []uint64{root}; len(queue) > 0; queue = queue[1:] {
		links := ""
		for side, offset := range []uint64{n.left, n.right} {
			if child := tv.mem.word(queue[0] + offset); !seen[child] {
				seen[child] = true
				queue = append(queue, child)
				links += "LR"[side : side+1]
			}
		}
		text = append(text, " "+cmp.Or(links, "-")...)
	}

	if len(text) > maxLinksText {
		return fmt.Sprintf("%s…, hash %x", text[:maxLinksText], hashOf(string(text)))
	}
	return string(text)
}
