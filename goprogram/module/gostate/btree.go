package gostate

import (
	"bytes"
	"reflect"
	"slices"
)

// Where a B-tree splits its nodes follows from the order of insertion. An ordinary tree may have the same type of node,
// so two trees are compared by their items only if both keep the rules of a B-tree in every node.
// An ordinary tree that happens to keep them errs towards a warning, and a B+ tree, whose separators count as items,
// towards a violation.

// bTreeNode has the fields of a type that may be the node of a B-tree.
type bTreeNode struct {
	// children is a slice of pointers to nodes, or a pointer to one. items are the other slices.
	children structField
	items    []structField
	others   []structField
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
			// That library notes which copy of a tree may change a node.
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

// bTree is a tree that is being read.
type bTree struct {
	mem   *reader
	types *typeReader
	*bTreeNode
	root value
	// leafDepth is that of all leaves. The root has the depth 1.
	leafDepth int
	// items has, for each field of items, the values in order.
	items [][]value
	// others has, for each other field, the formulas that have held in all nodes.
	others []formulas
}

// asInRoot are the formulas that make a field follow from its value in the root.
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

// read adds the items below a node, and returns their number.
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

	isLeaf, isInner := children == 0 && depth == t.leafDepth, n > 0 && children == n+1
	uneven := slices.ContainsFunc(fields, func(f structField) bool { return length(node+f.offset) != n })
	if uneven || !isLeaf && !isInner {
		return 0, false
	}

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

// rest returns the root's fields other than its items and children.
func (t *bTree) rest() view {
	w := view{form: recordForm, derived: map[string]formulas{}}
	for i, f := range t.bTreeNode.others {
		w.fields = append(w.fields, namedValue{f.name, value{t.types.typeAt(f.typeAt), t.root.at + f.offset}})
		w.derived[f.name] = t.others[i] &^ asInRoot
	}
	return w
}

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

	c.compareRecords(a.rest(), b.rest())
	for i, f := range a.bTreeNode.items {
		c.path = append(c.path, pathStep{name: f.name})
		c.compareLists(listOf(a.items[i]), listOf(b.items[i]))
		c.path = c.path[:len(c.path)-1]
	}
	return true
}
