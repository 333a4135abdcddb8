package gostate

import (
	"cmp"
	"fmt"
	"reflect"

	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// treeNode has the offsets of the links in a node of a binary tree, and the type of the rest.
type treeNode struct {
	left, right, parent uint64
	hasParent           bool
	element             *goType
	// declared is the type of the whole node.
	declared *goType
	// excused has the numbers that element omits: local ones, and a library's bookkeeping.
	excused []structField
}

// treeLinks returns the description of t, if it is the node of a binary tree.
//
// The nodes of a doubly linked list have two links too, so these must be an array or be named like left and right.
// Other names err towards a violation. A tree whose shape is data, such as an expression, errs towards a warning.
func (sc *shapeClassifier) treeLinks(t *goType) (n treeNode, ok bool) {
	isLink := func(field *goType) bool { return field.kind == reflect.Pointer && sc.types.elem(field).at == t.at }
	var left, right bool
	var rest []structField

	for _, f := range t.fields {
		switch field := sc.types.typeAt(f.typeAt); {
		case field.kind == reflect.Array && sc.types.part(field, 2) == 2 && isLink(sc.types.elem(field)):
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
				n.excused = append(n.excused, f)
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

// mayBalance reports whether a field is named like those that keep a binary tree balanced.
// In a library's node that is enough to omit it, since nothing can confirm a treap's priority. That errs towards a
// warning.
func mayBalance(name string, t *goType) bool {
	return isNumber(t) && (library.ShapeName.MatchString(name) || library.LevelName.MatchString(name))
}

func isNumber(t *goType) bool { return scalarSizes[t.kind] != 0 }

// treeView returns the view of the whole tree that a node belongs to: its elements in order. If nothing tells the nodes
// apart, as in a trie, then the paths to them are the tree's data, and are compared too.
func (tv *twinViewer) treeView(node value, n *treeNode) view {
	root := tv.rootOf(node.at, n)
	w := view{form: listForm, each: func(yield func(_, elem value) bool) {
		// Leaves may point to a sentinel, which points to itself.
		seen := map[uint64]bool{0: true}
		var pending []uint64
		for at := root; ; at = tv.mem.word(at + n.right) {
			for ; !seen[at]; at = tv.mem.word(at + n.left) {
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

	// The text of an element may lead back to its tree.
	if !tv.views.matching && tv.nodesAreAlike(w, n) {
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

// nodesAreAlike reports whether a tree has several nodes, and all read the same. Excused numbers count: the priorities
// of a treap explain its shape even if all of its keys are equal.
func (tv *twinViewer) nodesAreAlike(tree view, n *treeNode) bool {
	first, nodes := "", 0
	for _, node := range tree.each {
		text := tv.format.matchText(node, tieLimits)
		for _, f := range n.excused {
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
