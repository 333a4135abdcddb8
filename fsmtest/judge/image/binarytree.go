package image

import (
	"fmt"
	"slices"
)

// Two balanced search trees with the same elements may have different shapes, since rotations depend on the order of
// insertion. This file rewrites the image of a binary tree as the list of its elements in order. The images that it
// reads are structs whose fields have roles (shape.go).

// rawChild returns the left (side 0) or right (side 1) child of the node m, or nil. The child may be a sentinel.
func rawChild(m *Image, side int) *Image {
	var out *Image
	if i := m.info.find(sidesRole); i >= 0 {
		out = partAt(m.Parts[i].Parts, side)
	} else {
		out = m.Parts[m.info.find(leftRole+role(side))].Image
	}
	return linkedNode(m, out)
}

// linkedNode returns the node that a link of m points to, or nil if the link leads to no struct of m's type.
func linkedNode(m, link *Image) *Image {
	if link = resolve(link); link == nil || link.info != m.info {
		return nil
	}
	return link
}

// findSentinel records the sentinel, a node that stands for nil, if both links of m point to it. A sentinel points to
// itself, or has neither children nor data.
func (n *normalizer) findSentinel(m *Image) {
	s := rawChild(m, 0)
	if s == nil || s != rawChild(m, 1) {
		return
	}
	isEmpty := rawChild(s, 0) == nil && rawChild(s, 1) == nil
	for i, p := range s.Parts {
		isEmpty = isEmpty && (p.Zero || s.info.fields[i].role != dataRole)
	}
	if isEmpty || rawChild(s, 0) == s {
		n.sentinels[s] = true
	}
}

// child is like rawChild, but returns nil for a sentinel.
func (n *normalizer) child(m *Image, side int) *Image {
	if c := rawChild(m, side); !n.sentinels[c] {
		return c
	}
	return nil
}

// findCycle records in cyclicTypes that m's type is no tree's, if the links below m lead back, as in a doubly linked
// list or an automaton. A threaded tree is then compared link by link too, which may cause a false violation.
//
// isOnPath has an entry for each node that was visited, which is true while the search is below that node.
func (n *normalizer) findCycle(m *Image, isOnPath map[*Image]bool) {
	if isOnPath[m] {
		n.cyclicTypes[m.info] = true
	}
	if _, isKnown := isOnPath[m]; isKnown || m == nil {
		return
	}

	isOnPath[m] = true
	n.findCycle(n.child(m, 0), isOnPath)
	n.findCycle(n.child(m, 1), isOnPath)
	isOnPath[m] = false
}

// tree returns the image of the whole tree that the node m belongs to: a list of its elements in order.
func (n *normalizer) tree(m *Image) *Image {
	root := n.rootOf(m)
	// With StrictTrees, a pointer to an inner node also says which element it points to.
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

		// Facts about the links that are data, and not layout, become extra elements, so that they are compared.
		if slices.ContainsFunc(nodes, n.hasOrphan) {
			parts = append(parts, Part{Image: NewLeaf(Leaf, "a node that does not point to its parent", false)})
		}
		if len(nodes) > 1 && (allNodesEqual(nodes) || (n.StrictTrees && hasScatteredDuplicates(nodes))) {
			parts = append(parts, Part{Image: n.textImage(fmt.Sprint("nodes at the depths ", depths), false)})
		} else if len(nodes) > 1 {
			n.noteLayout("the shape of a binary tree")
		}
		return join(List, parts)
	})
}

// element returns the image of a node without its links.
func (n *normalizer) element(node *Image) *Image {
	return n.build(n.elements, node, func() *Image { return n.record(node) })
}

// rootOf returns the root of the tree that has a node, as far as links to parents show it.
func (n *normalizer) rootOf(node *Image) *Image {
	for i := node.info.find(parentRole); i >= 0; {
		parent := linkedNode(node, node.Parts[i].Image)
		if parent == nil || n.sentinels[parent] || n.child(parent, 0) != node && n.child(parent, 1) != node {
			break
		}
		node = parent
	}
	return node
}

// hasOrphan reports whether a child of m has another parent, or none. A snapshot easily loses those links.
func (n *normalizer) hasOrphan(m *Image) bool {
	i := m.info.find(parentRole)
	isOrphan := func(child *Image) bool { return child != nil && linkedNode(m, child.Parts[i].Image) != m }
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

// allNodesEqual reports whether the nodes of a tree differ only in their links, as in a trie. The shape is then the
// tree's data. A node with a local number never counts as equal: the priorities of a treap explain its shape even if
// all of its keys are equal.
func allNodesEqual(nodes []*Image) bool {
	first := nodes[0]
	for i, f := range first.info.fields {
		differs := func(m *Image) bool { return m.Parts[i].Sum != first.Parts[i].Sum }
		if (f.role < leftRole || f.role > parentRole) && slices.ContainsFunc(nodes, differs) {
			return false
		}
	}
	return !slices.ContainsFunc(first.info.marked, func(f field) bool { return isNumber(f.Type) })
}

// hasScatteredDuplicates reports whether equal nodes have a different node between them in order, as the operators of
// an expression and the inner nodes of a trie do. A search tree keeps equal keys together. A balanced tree that holds
// an unsorted sequence matches too, which may cause a false failure.
func hasScatteredDuplicates(nodes []*Image) bool {
	last := map[uint64]int{}
	for at, m := range nodes {
		var sum uint64
		for i, f := range m.info.fields {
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

// balanceField is a numeric field in the nodes of a binary tree, which may serve to balance the tree.
type balanceField struct {
	*normalizer
	// part is the field's index in a node's Parts.
	part int
}

// maxTreeDepth bounds the paths that formulas follow. No balanced tree is deeper.
const maxTreeDepth = 128

// of returns the field's value in a node, or absent for a nil node.
func (b balanceField) of(node *Image, absent int) int {
	if node == nil {
		return absent
	}
	return integer(node.Parts[b.part].Image)
}

// formulas returns the formulas (derived.go) that give the field's value in a node. In order, they are: the height
// counted from 1 and from 0, the size of the subtree, the level in an AA tree, and the balance factor of an AVL tree
// with either sign.
func (b balanceField) formulas(node *Image) formulas {
	n, left, right := b.of(node, 0), b.child(node, 0), b.child(node, 1)
	return formulasOf(
		n == 1+max(b.of(left, 0), b.of(right, 0)),
		n == 1+max(b.of(left, -1), b.of(right, -1)),
		n == 1+b.of(left, 0)+b.of(right, 0),
		n == 1+b.of(left, 0),
		n == b.height(right, 1)-b.height(left, 1),
		n == b.height(left, -1)-b.height(right, -1))
}

// height returns the height of an AVL subtree, by descending its taller sides. A node's field has the given sign if its
// right side is taller.
func (b balanceField) height(node *Image, sign int) (height int) {
	for ; node != nil && height < maxTreeDepth; height++ {
		side := 0
		if b.of(node, 0)*sign > 0 {
			side = 1
		}
		node = b.child(node, side)
	}
	return height
}

// isColored reports whether a node keeps the rules of a red-black tree, if the field is its color and the value red, 0
// or 1, means red. A red node has no red child, and the leftmost paths below both children have equally many black
// nodes.
func (b balanceField) isColored(node *Image, red int) bool {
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
