package gostate

import (
	"reflect"

	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// stringType reads the header of a []byte as a string.
var stringType = &goType{kind: reflect.String, size: 2 * wordSize, name: "string", pointers: true}

func isRadixTree(t *goType) bool {
	return t.is(library.ImmutableRadix, "root", "size") || t.is(library.ImmutableRadix+"/v2", "root", "size")
}

// radixTree returns the view of a tree of go-immutable-radix: a table of its keys and values.
func (r *containerReader) radixTree(tree value) view {
	root := r.types.pointee(r.types.mustField(tree, "root", reflect.Pointer))
	size := r.mem.word(r.types.mustField(tree, "size", reflect.Int).at)
	r.mem.check(0, size, wordSize)

	// A tree is as deep as its keys are long, so this takes no recursion.
	return view{form: tableForm, each: func(yield func(key, elem value) bool) {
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

// memDB returns the view of a database of go-memdb: a table of its indexes, each a table of its rows.
func (r *containerReader) memDB(db value) view {
	root := r.mem.word(r.types.mustField(db, "root", reflect.UnsafePointer).at)
	if root == 0 {
		return leaf("nil")
	}

	w := r.radixTree(value{r.indexType(root), root})
	w.isDatabase = true
	w.unshown = []namedValue{{"schema", r.types.mustField(db, "schema", reflect.Pointer)},
		{"primary", r.types.mustField(db, "primary", reflect.Bool)}}
	return w
}

// indexType returns the type of a database's root, which an unsafe.Pointer hides. The root's values have the same type,
// and there is always one, so this descends to the first.
func (r *containerReader) indexType(root uint64) *goType {
	const nodeLeaf, nodeEdges, edgeNode, leafValue = 8, 40, 8, 32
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
