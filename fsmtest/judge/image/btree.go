package image

import "github.com/lockstep-raft/lockstep/goprogram/library"

// Where a B-tree splits its nodes follows from the order of insertion. An ordinary tree may have the same type of node,
// so a tree is read by its items only if it keeps the rules of a B-tree in every node. An ordinary tree that happens to
// keep them errs towards a pass, and a B+ tree, whose separators count as items, towards a violation.

// bTreeReader is a tree that is being read.
type bTreeReader struct {
	root *Image
	// leafDepth is that of all leaves. The root has the depth 1.
	leafDepth int
	// items has the values in order for each field of items. others has, for each other field, the formulas that have
	// held in all nodes.
	items  [][]Part
	others []formulas
	seen   map[*Image]bool
}

// asInRoot are the formulas that make a field follow from its value in the root.
const asInRoot formulas = 0b11

// bTree returns the struct m as a leaf with all items of the B-tree below it, or nil if it is no B-tree.
func (n *normalizer) bTree(m *Image) *Image {
	if !m.how.isBTree {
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
		n.note("the nodes of a B-tree")
	}

	parts := make([]Part, len(m.Parts))
	for i, p := range m.Parts {
		switch role := m.how.fields[i].role; {
		case role == childrenRole:
			p.Image = emptyList
		case role == itemsRole:
			p.Image = n.collection(emptyList, t.items[i])
		case p.is(scalar):
			if t.others[i]&asInRoot == 0 { // it must not equal a number that all nodes have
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

// read adds the items below a node, and returns their number.
func (t *bTreeReader) read(node, parent *Image, depth int) (total int, ok bool) {
	if t.seen[node] {
		return 0, false
	}
	t.seen[node] = true

	list := func(i int) []Part { return resolve(node.Parts[i].Image).Parts }
	children, n := list(node.how.find(childrenRole)), len(list(node.how.find(itemsRole)))
	if len(children) == 0 && t.leafDepth == 0 {
		t.leafDepth = depth
	}
	isLeaf, isInner := len(children) == 0 && depth == t.leafDepth, n > 0 && len(children) == n+1
	for i, f := range node.how.fields {
		if f.role == itemsRole && (len(list(i)) != n || resolve(node.Parts[i].Image).Form != List) {
			return 0, false
		}
	}
	if !isLeaf && !isInner {
		return 0, false
	}

	total = n
	for item := 0; item <= n; item++ {
		if isInner {
			below, ok := t.read(nodeLike(node, children[item].Image), node, depth+1)
			if !ok {
				return 0, false
			}
			total += below
		}
		for i := 0; i < len(node.Parts) && item < n; i++ {
			if node.how.fields[i].role == itemsRole {
				t.items[i] = append(t.items[i], list(i)[item])
			}
		}
	}

	inner := min(len(children), 1)
	for i, f := range node.how.fields {
		if f.role == itemsRole || f.role == childrenRole {
			continue
		}
		value, inRoot := resolve(node.Parts[i].Image), resolve(t.root.Parts[i].Image)
		number := integer(value)
		isConstant := value == inRoot || !value.is(pending) && value.Sum == inRoot.Sum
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
