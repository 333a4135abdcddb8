package gostate

import (
	"reflect"

	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// This file reads the trees of hashicorp/go-immutable-radix, and the databases of hashicorp/go-memdb, which consist of
// such trees. Both read as maps, since their nodes would mean nothing to a user.

// stringType reads the header of a []byte as a string.
var stringType = &goType{kind: reflect.String, size: 2 * wordSize, name: "string", pointers: true}

func isRadixTree(t *goType) bool {
	return t.is(library.ImmutableRadix, "root", "size") || t.is(library.ImmutableRadix+"/v2", "root", "size")
}

// radixTreeView returns the view of a tree of go-immutable-radix: a map of its keys to its values.
func (r *containerReader) radixTreeView(tree value) view {
	root := r.types.pointee(r.types.mustField(tree, "root", reflect.Pointer))
	size := r.mem.word(r.types.mustField(tree, "size", reflect.Int).at)
	r.mem.check(0, size, wordSize)

	// A tree is as deep as its keys are long, so this walk uses its own stack in place of recursion.
	return view{form: mapForm, each: func(yield func(key, elem value) bool) {
		var found, nodes uint64
		for pending := []uint64{root.at}; len(pending) > 0 && root.at != 0; {
			node := value{root.t, pending[len(pending)-1]}
			pending = pending[:len(pending)-1]

			if entry := r.types.pointee(r.types.mustField(node, "leaf", reflect.Pointer)); entry.at != 0 {
				found++
				elem, _ := r.types.field(entry, "val", reflect.Interface) // of any kind, in a generic tree
				if elem.t == nil {
					fail("%s has no field val", entry.t.name)
				}
				if !yield(value{stringType, r.types.mustField(entry, "key", reflect.Slice).at}, elem) {
					return
				}
			}

			edges := r.types.mustField(node, "edges", reflect.Slice)
			edge, count := value{r.types.elem(edges.t), r.mem.word(edges.at)}, r.mem.word(edges.at+wordSize)
			r.mem.check(edge.at, count, max(edge.t.size, 1))
			if nodes += count; nodes > r.mem.size()/wordSize {
				fail("the tree has a cycle")
			}
			for range count {
				pending = append(pending, r.mem.word(r.types.mustField(edge, "node", reflect.Pointer).at))
				edge.at += edge.t.size
			}
		}
		if found != size {
			fail("the tree counts %d entries, but has %d", size, found)
		}
	}}
}

// memDBView returns the view of a database of go-memdb: a map of its indexes, each a map of its rows.
func (r *containerReader) memDBView(db value) view {
	root := r.mem.word(r.types.mustField(db, "root", reflect.UnsafePointer).at)
	if root == 0 {
		return leaf("nil")
	}

	w := r.radixTreeView(value{r.indexType(root), root})
	w.isDatabase = true
	w.unshown = []namedValue{{"schema", r.types.mustField(db, "schema", reflect.Pointer)},
		{"primary", r.types.mustField(db, "primary", reflect.Bool)}}
	return w
}

// indexType returns the type of the radix tree at a database's root, which an unsafe.Pointer hides. That tree's values
// are the indexes, which are trees of the same type in interfaces. There is always an index, so this descends to the
// first leaf, and takes the type of its value.
func (r *containerReader) indexType(root uint64) *goType {
	const nodeLeaf, nodeEdges, edgeNode, leafValue = 8, 40, 8, 32 // offsets in the library's structs
	node := r.mem.word(root)
	for range maxTreeDepth * maxTreeDepth {
		entry := r.mem.word(node + nodeLeaf)
		if entry == 0 {
			node = r.mem.word(r.mem.word(node+nodeEdges) + edgeNode)
			continue
		}

		index := r.types.dynamic(value{anyType, entry + leafValue})
		if index.t != nil && index.t.kind == reflect.Pointer && isRadixTree(r.types.elem(index.t)) {
			return r.types.elem(index.t)
		}
		break
	}
	fail("this version of go-memdb has an unknown layout")
	return nil
}
