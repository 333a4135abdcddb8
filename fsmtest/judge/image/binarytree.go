package image

import (
	"fmt"
	"slices"
)

// link returns the node on the side 0 or 1 of the node m, or nil.
func link(m *Image, side int) *Image {
	var out *Image
	if i := m.how.find(sidesRole); i >= 0 {
		out = partAt(m.Parts[i].Parts, side)
	} else {
		out = m.Parts[m.how.find(leftRole+role(side))].Image
	}
	return nodeLike(m, out)
}

// nodeLike returns the node that a link of m points to, or nil.
func nodeLike(m, link *Image) *Image {
	if link = resolve(link); link == nil || link.how != m.how {
		return nil
	}
	return link
}

// findSentinel records the node that stands for nil, if m is a leaf that points to one. A sentinel points to itself, or
// is empty.
func (n *normalizer) findSentinel(m *Image) {
	s := link(m, 0)
	if s == nil || s != link(m, 1) {
		return
	}
	isEmpty := link(s, 0) == nil && link(s, 1) == nil
	for i, p := range s.Parts {
		isEmpty = isEmpty && (p.Zero || s.how.fields[i].role != dataRole)
	}
	if isEmpty || link(s, 0) == s {
		n.sentinels[s] = true
	}
}

// child is like link, but returns nil for a sentinel.
func (n *normalizer) child(m *Image, side int) *Image {
	if c := link(m, side); !n.sentinels[c] {
		return c
	}
	return nil
}

// findCycle records that the nodes of a type form no trees, if the links below m lead back, as in a doubly linked list
// or an automaton. That errs towards a violation for a threaded tree. isOnPath has an entry for each node that was met.
func (n *normalizer) findCycle(m *Image, isOnPath map[*Image]bool) {
	if isOnPath[m] {
		n.graphs[m.how] = true
	}
	if _, isKnown := isOnPath[m]; isKnown || m == nil {
		return
	}

	isOnPath[m] = true
	n.findCycle(n.child(m, 0), isOnPath)
	n.findCycle(n.child(m, 1), isOnPath)
	isOnPath[m] = false
}

// tree returns the whole tree that the node m belongs to: its elements in order.
func (n *normalizer) tree(m *Image) *Image {
	root := n.rootOf(m)
	if n.StrictTrees && root != m {
		return n.build(n.rewritten, m, func() *Image {
			return join(List, []Part{{Image: n.element(m)}, {Image: n.tree(root)}})
		})
	}

	return n.build(n.rewritten, root, func() *Image {
		nodes, depths := n.inOrder(root)
		parts := make([]Part, len(nodes))
		for i, node := range nodes {
			parts[i].Image = n.element(node)
		}

		if slices.ContainsFunc(nodes, n.hasOrphan) {
			parts = append(parts, Part{Image: NewLeaf(Leaf, "a node that does not point to its parent", false)})
		}
		if len(nodes) > 1 && (areAllAlike(nodes) || (n.StrictTrees && hasRepeatsApart(nodes))) {
			parts = append(parts, Part{Image: n.text(fmt.Sprint("nodes at the depths ", depths), false)})
		} else if len(nodes) > 1 {
			n.note("the shape of a binary tree")
		}
		return join(List, parts)
	})
}

func (n *normalizer) element(node *Image) *Image {
	return n.build(n.elements, node, func() *Image { return n.record(node) })
}

// rootOf returns the root of the tree that has a node, as far as links to parents show it.
func (n *normalizer) rootOf(node *Image) *Image {
	for i := node.how.find(parentRole); i >= 0; {
		parent := nodeLike(node, node.Parts[i].Image)
		if parent == nil || n.sentinels[parent] || n.child(parent, 0) != node && n.child(parent, 1) != node {
			break
		}
		node = parent
	}
	return node
}

// hasOrphan reports whether a child of m has another parent, or none. A snapshot easily loses those links.
func (n *normalizer) hasOrphan(m *Image) bool {
	i := m.how.find(parentRole)
	isOrphan := func(child *Image) bool { return child != nil && nodeLike(m, child.Parts[i].Image) != m }
	return i >= 0 && (isOrphan(n.child(m, 0)) || isOrphan(n.child(m, 1)))
}

// inOrder returns the nodes below root from left to right, and the depth of each.
func (n *normalizer) inOrder(root *Image) (nodes []*Image, depths []int) {
	seen := map[*Image]bool{nil: true}
	var visit func(m *Image, depth int)
	visit = func(m *Image, depth int) {
		if seen[m] {
			return
		}
		seen[m] = true
		n.step()

		visit(n.child(m, 0), depth+1)
		nodes = append(nodes, m)
		depths = append(depths, depth)
		visit(n.child(m, 1), depth+1)
	}
	visit(root, 0)
	return nodes, depths
}

// areAllAlike reports whether nothing tells the nodes of a tree apart, as in a trie. Their paths are then its data.
// A local field may tell them apart: the priorities of a treap explain its shape even if all of its keys are equal.
func areAllAlike(nodes []*Image) bool {
	first := nodes[0]
	for i, f := range first.how.fields {
		differs := func(m *Image) bool { return m.Parts[i].Sum != first.Parts[i].Sum }
		if (f.role < leftRole || f.role > parentRole) && slices.ContainsFunc(nodes, differs) {
			return false
		}
	}
	return !slices.ContainsFunc(first.how.marked, func(f field) bool { return isNumber(f.Type) })
}

// hasRepeatsApart reports whether equal nodes have another node between them, as the operators of an expression and the
// inner nodes of a trie do. A search tree keeps equal keys together. That errs towards a failure for a tree that
// holds a sequence.
func hasRepeatsApart(nodes []*Image) bool {
	last := map[uint64]int{}
	for at, m := range nodes {
		var sum uint64
		for i, f := range m.how.fields {
			if f.role == dataRole {
				sum = Mix(sum, m.Parts[i].Sum)
			}
		}

		if before, ok := last[sum]; ok && before < at-1 {
			return true
		}
		last[sum] = at
	}
	return false
}

// balancing is a number in the nodes of a binary tree.
type balancing struct {
	*normalizer
	part int
}

// maxTreeDepth bounds the paths that formulas follow. No balanced tree is deeper.
const maxTreeDepth = 128

// of returns the number in a node, or absent for nil.
func (b balancing) of(node *Image, absent int) int {
	if node == nil {
		return absent
	}
	return integer(node.Parts[b.part].Image)
}

// formulas tries a height, the size of a subtree, the level in an AA tree, and the balance in an AVL tree.
func (b balancing) formulas(node *Image) formulas {
	n, left, right := b.of(node, 0), b.child(node, 0), b.child(node, 1)
	return formulasOf(
		n == 1+max(b.of(left, 0), b.of(right, 0)),
		n == 1+max(b.of(left, -1), b.of(right, -1)),
		n == 1+b.of(left, 0)+b.of(right, 0),
		n == 1+b.of(left, 0),
		n == b.height(right, 1)-b.height(left, 1),
		n == b.height(left, -1)-b.height(right, -1))
}

// height returns that of an AVL tree in which a node's number has the given sign if its right side is taller.
func (b balancing) height(node *Image, sign int) (height int) {
	for ; node != nil && height < maxTreeDepth; height++ {
		side := 0
		if b.of(node, 0)*sign > 0 {
			side = 1
		}
		node = b.child(node, side)
	}
	return height
}

// isColored reports whether a node keeps the rules of a red-black tree, in which red is 0 or 1.
func (b balancing) isColored(node *Image, red int) bool {
	black := 1 - red
	blackHeight := func(at *Image) (n int) {
		for depth := 0; at != nil && depth < maxTreeDepth; depth++ {
			if b.of(at, black) == black {
				n++
			}
			at = b.child(at, 0)
		}
		return n
	}

	color, left, right := b.of(node, black), b.child(node, 0), b.child(node, 1)
	blackChildren := b.of(left, black) == black && b.of(right, black) == black
	return (color == black || color == red && blackChildren) && blackHeight(left) == blackHeight(right)
}
