package gostate

import (
	"bytes"
	"reflect"
	"slices"
)

// Two B-trees with the same items may split their nodes at different places, depending on the order of insertion. This
// file compares the B-trees of twins by their items in order.
//
// An ordinary tree may have the same type of node, so both trees must keep the rules of a B-tree in every node. If an
// ordinary tree happens to keep them, a difference in its shape causes only a warning. The separators of a B+ tree
// count as items, which may cause a false violation.

// bTreeNode has the fields of a type that may be the node of a B-tree.
type bTreeNode struct {
	// children is the field with the child nodes: a slice of pointers to nodes, or a pointer to such a slice.
	children structField
	// items has the other fields that are slices, such as keys and values.
	items []structField
	// others has the remaining fields, such as a count or a pointer to the parent.
	others []structField
}

// bTreeFields returns the description of t, or nil if it cannot be the node of a B-tree.
func (sc *shapeClassifier) bTreeFields(t *goType, own bool) *bTreeNode {
	isChildren := func(field *goType) bool {
		if field.kind == reflect.Pointer {
			field = sc.types.elem(field)
		}
		return field.kind == reflect.Slice && sc.types.elem(field).kind == reflect.Pointer &&
			sc.types.elem(sc.types.elem(field)).at == t.at
	}

	var n bTreeNode
	lists := 0
	for i, f := range t.fields {
		switch field := sc.types.typeAt(f.typeAt); {
		case isChildren(field):
			n.children = f
			lists++
		case sc.isLocal(t, f.name) || sc.types.isTagged(t, i):
		case !own && f.name == "isoid", t.pkg == "github.com/tidwall/btree" && f.name == "cow":
			// In tidwall/btree, these fields say which copy-on-write clone of a tree owns the node.
		case field.kind == reflect.Slice:
			n.items = append(n.items, f)
		default:
			n.others = append(n.others, f)
		}
	}
	if lists != 1 || len(n.items) == 0 {
		return nil
	}
	return &n
}

// bTree reads one B-tree, and checks its rules on the way.
type bTree struct {
	mem   *reader
	types *typeReader
	*bTreeNode
	root value
	// leafDepth is the depth of the first leaf, which all leaves must have. The root has the depth 1.
	leafDepth int
	// items has, for each field in bTreeNode.items, its values from all nodes in order.
	items [][]value
	// others has, for each field in bTreeNode.others, the formulas (derived.go) that have held in all nodes so far.
	others []formulas
}

// asInRoot has the first two formulas of bTree.read: the field equals the root's, or points to the parent. They explain
// a field in the other nodes, but not its value in the root, which must still be compared.
const asInRoot formulas = 0b11

// readBTree returns the tree below a node, or nil if it is no B-tree.
func (tv *twinViewer) readBTree(root value) *bTree {
	n := tv.shapes.shapeOf(root.t).bTree
	t := &bTree{mem: tv.mem, types: tv.types, bTreeNode: n, root: root, items: make([][]value, len(n.items)),
		others: slices.Repeat([]formulas{^formulas(0)}, len(n.others))}
	if _, ok := t.read(root.at, 0, 1); !ok {
		return nil
	}
	return t
}

// read appends the items of the subtree at node to t.items, and returns their number. ok is false if the subtree breaks
// a rule of B-trees.
func (t *bTree) read(node, parent uint64, depth int) (total uint64, ok bool) {
	if node == 0 || depth > maxTreeDepth {
		return 0, false
	}
	length := func(slice uint64) uint64 { return t.mem.word(slice + wordSize) }
	fields := t.bTreeNode.items
	n := length(node + fields[0].offset)

	list, children := node+t.children.offset, uint64(0)
	if t.types.typeAt(t.children.typeAt).kind == reflect.Pointer {
		list = t.mem.word(list)
	}
	if list != 0 {
		children = length(list)
	}
	if children == 0 && t.leafDepth == 0 {
		t.leafDepth = depth
	}

	// In a B-tree, all leaves have one depth, and an inner node has one more child than items.
	isLeaf, isInner := children == 0 && depth == t.leafDepth, n > 0 && children == n+1
	uneven := slices.ContainsFunc(fields, func(f structField) bool { return length(node+f.offset) != n })
	if uneven || !isLeaf && !isInner {
		return 0, false
	}

	// Children and items alternate, so this appends the items in order.
	total = n
	for i := uint64(0); i <= n; i++ {
		t.mem.spend(pageSteps)
		if isInner {
			below, ok := t.read(t.mem.word(t.mem.word(list)+i*wordSize), node, depth+1)
			if !ok {
				return 0, false
			}
			total += below
		}
		for j := 0; j < len(fields) && i < n; j++ {
			elem := t.types.elem(t.types.typeAt(fields[j].typeAt))
			t.items[j] = append(t.items[j], value{elem, t.mem.word(node+fields[j].offset) + i*elem.size})
		}
	}

	// Each other field must follow from the structure, or skipping it would hide data. It may equal the root's field,
	// point to the parent, count the items of the node or of the subtree, or say whether the node is a leaf.
	for i, f := range t.bTreeNode.others {
		v := value{t.types.typeAt(f.typeAt), node + f.offset}
		is := func(x uint64) bool { return isNumber(v.t) && t.mem.integer(v) == int64(x) }
		t.others[i] &= formulasOf(
			bytes.Equal(t.mem.bytes(v.at, v.t.size), t.mem.bytes(t.root.at+f.offset, v.t.size)),
			v.t.kind == reflect.Pointer && (parent == 0 || t.mem.word(v.at) == parent),
			is(n), is(total), is(1-min(children, 1)), is(min(children, 1)))
	}
	return total, !slices.Contains(t.others, 0)
}

// rootFields returns the view of the root's fields other than its items and children.
func (t *bTree) rootFields() view {
	w := view{form: recordForm, derived: map[string]formulas{}}
	for i, f := range t.bTreeNode.others {
		w.fields = append(w.fields, namedValue{f.name, value{t.types.typeAt(f.typeAt), t.root.at + f.offset}})
		w.derived[f.name] = t.others[i] &^ asInRoot
	}
	return w
}

// listOf returns the view of a list with the given elements.
func listOf(values []value) view {
	return view{form: listForm, each: func(yield func(_, elem value) bool) {
		for _, v := range values {
			if !yield(value{}, v) {
				return
			}
		}
	}}
}

// compareBTrees compares two records by their items in order, if they are B-trees. It reports whether they are.
func (c *comparison) compareBTrees(before, after view) bool {
	if before.bTree.t == nil || after.bTree.t == nil {
		return false
	}
	a, b := c.a.twinViews.readBTree(before.bTree), c.b.twinViews.readBTree(after.bTree)
	if a == nil || b == nil || a.leafDepth == 1 && b.leafDepth == 1 { // two leaves have no layout
		return false
	}

	// A field that follows from the structure by another formula on each side is data.
	for i := range a.others {
		if a.others[i]&b.others[i] == 0 {
			return false
		}
	}

	c.compareRecords(a.rootFields(), b.rootFields())
	for i, f := range a.bTreeNode.items {
		c.path = append(c.path, pathStep{name: f.name})
		c.compareLists(listOf(a.items[i]), listOf(b.items[i]))
		c.path = c.path[:len(c.path)-1]
	}
	return true
}
