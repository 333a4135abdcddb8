package image

import "github.com/lockstep-raft/lockstep/goprogram/library"

// Two B-trees with the same items may split their nodes at different places, depending on the order of insertion. This
// file rewrites the image of a B-tree as a single node with all its items in order.
//
// An ordinary tree may have the same type of node, so the tree must keep the rules of a B-tree in every node. If an
// ordinary tree happens to keep them, a difference in its shape is missed. The separators of a B+ tree count as items,
// which may cause a false violation.

// bTreeReader reads one B-tree, and checks its rules on the way.
type bTreeReader struct {
	root *Image
	// leafDepth is the depth of the first leaf, which all leaves must have. The root has the depth 1.
	leafDepth int
	// items has, at the index of each field with itemsRole, that field's values from all nodes in order.
	items [][]Part
	// others has, at the index of each other field, the formulas (derived.go) that have held in all nodes so far.
	others []formulas
	// seen has the visited nodes, and nil. In a tree, no node is reached twice.
	seen map[*Image]bool
}

// asInRoot has the first two formulas of bTreeReader.read: the field equals the root's, or points to the parent. They
// explain a field in the other nodes, but not its value in the root, which must still be compared.
const asInRoot formulas = 0b11

// bTree returns the struct m as a leaf node with all items of the B-tree below it, or nil if it is no B-tree.
func (n *normalizer) bTree(m *Image) *Image {
	if !m.info.isBTree {
		return nil
	}

	t := bTreeReader{root: m, items: make([][]Part, len(m.Parts)), others: make([]formulas, len(m.Parts)),
		seen: map[*Image]bool{nil: true}}
	for i := range t.others {
		t.others[i] = ^formulas(0)
	}
	if _, ok := t.read(m, nil, 1); !ok {
		return nil
	}
	if t.leafDepth > 1 {
		n.noteLayout("the nodes of a B-tree")
	}

	parts := make([]Part, len(m.Parts))
	for i, p := range m.Parts {
		switch role := m.info.fields[i].role; {
		case role == childrenRole:
			p.Image = emptyList
		case role == itemsRole:
			p.Image = n.collection(emptyList, t.items[i])
		case p.is(scalar):
			// A number that varies between nodes must not equal another tree's number that all nodes have.
			if t.others[i]&asInRoot == 0 {
				p.Image = newScalar(p.Text+" in the root", false)
			}
			p.Image = derived(p.Image, t.others[i]&^asInRoot)
		default:
			p.Image = n.rewrite(p.Image)
		}
		parts[i] = p
	}
	return rejoin(m, parts)
}

// read appends the items of the subtree at node to t.items, and returns their number. ok is false if the subtree breaks
// a rule of B-trees.
func (t *bTreeReader) read(node, parent *Image, depth int) (total int, ok bool) {
	if t.seen[node] {
		return 0, false
	}
	t.seen[node] = true

	list := func(i int) []Part { return resolve(node.Parts[i].Image).Parts }
	children, n := list(node.info.find(childrenRole)), len(list(node.info.find(itemsRole)))
	if len(children) == 0 && t.leafDepth == 0 {
		t.leafDepth = depth
	}

	// In a B-tree, all leaves have one depth, and an inner node has one more child than items.
	isLeaf, isInner := len(children) == 0 && depth == t.leafDepth, n > 0 && len(children) == n+1
	for i, f := range node.info.fields {
		if f.role == itemsRole && (len(list(i)) != n || resolve(node.Parts[i].Image).Form != List) {
			return 0, false
		}
	}
	if !isLeaf && !isInner {
		return 0, false
	}

	// Children and items alternate, so this appends the items in order.
	total = n
	for item := 0; item <= n; item++ {
		if isInner {
			below, ok := t.read(linkedNode(node, children[item].Image), node, depth+1)
			if !ok {
				return 0, false
			}
			total += below
		}
		for i := 0; i < len(node.Parts) && item < n; i++ {
			if node.info.fields[i].role == itemsRole {
				t.items[i] = append(t.items[i], list(i)[item])
			}
		}
	}

	// Each other field must follow from the structure, or dropping it would hide data. It may equal the root's field,
	// point to the parent, count the items of the node or of the subtree, or say whether the node is a leaf.
	inner := min(len(children), 1)
	for i, f := range node.info.fields {
		if f.role == itemsRole || f.role == childrenRole {
			continue
		}
		value, inRoot := resolve(node.Parts[i].Image), resolve(t.root.Parts[i].Image)
		number := integer(value)
		isConstant := value == inRoot || (!value.is(unnormalized) && value.Sum == inRoot.Sum)
		isParent := f.isLink && library.ParentName.MatchString(f.Name) // a Restore may leave them all nil
		t.others[i] &= formulasOf(isConstant && !isParent,
			f.isLink && (parent == nil || value == parent),
			number == n, number == total, number == 1-inner, number == inner)
		if t.others[i] == 0 {
			return 0, false
		}
	}
	return total, true
}
