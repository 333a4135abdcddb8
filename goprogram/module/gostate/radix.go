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
func (s *State) radixTree(tree value) view {
	root := s.pointee(s.mustField(tree, "root", reflect.Pointer))
	size := s.word(s.mustField(tree, "size", reflect.Int).at)
	s.check(0, size, wordSize)

	// A tree is as deep as its keys are long, so this takes no recursion.
	return view{form: tableForm, each: func(yield func(key, elem value) bool) {
		var found, nodes uint64
		for pending := []uint64{root.at}; len(pending) > 0 && root.at != 0; {
			node := value{root.t, pending[len(pending)-1]}
			pending = pending[:len(pending)-1]

			if entry := s.pointee(s.mustField(node, "leaf", reflect.Pointer)); entry.at != 0 {
				found++
				elem, _ := s.field(entry, "val", reflect.Interface) // of any kind, in a generic tree
				if elem.t == nil {
					fail("%s has no field val", entry.t.name)
				}
				if !yield(value{stringType, s.mustField(entry, "key", reflect.Slice).at}, elem) {
					return
				}
			}

			edges := s.mustField(node, "edges", reflect.Slice)
			edge, count := value{s.elem(edges.t), s.word(edges.at)}, s.word(edges.at+wordSize)
			s.check(edge.at, count, max(edge.t.size, 1))
			if nodes += count; nodes > s.size()/wordSize {
				fail("the tree has a cycle")
			}
			for range count {
				pending = append(pending, s.word(s.mustField(edge, "node", reflect.Pointer).at))
				edge.at += edge.t.size
			}
		}
		if found != size {
			fail("the tree counts %d entries, but has %d", size, found)
		}
	}}
}

// memDB returns the view of a database of go-memdb: a table of its indexes, each a table of its rows.
func (s *State) memDB(db value) view {
	root := s.word(s.mustField(db, "root", reflect.UnsafePointer).at)
	if root == 0 {
		return leaf("nil")
	}

	w := s.radixTree(value{s.indexType(root), root})
	w.isDatabase = true
	w.unshown = []namedValue{{"schema", s.mustField(db, "schema", reflect.Pointer)},
		{"primary", s.mustField(db, "primary", reflect.Bool)}}
	return w
}

// indexType returns the type of a database's root, which an unsafe.Pointer hides. The root's values have the same type,
// and there is always one, so this descends to the first.
func (s *State) indexType(root uint64) *goType {
	const nodeLeaf, nodeEdges, edgeNode, leafValue = 8, 40, 8, 32
	node := s.word(root)
	for range maxTreeDepth * maxTreeDepth {
		entry := s.word(node + nodeLeaf)
		if entry == 0 {
			node = s.word(s.word(node+nodeEdges) + edgeNode)
			continue
		}

		index := s.dynamic(value{anyType, entry + leafValue})
		if index.t != nil && index.t.kind == reflect.Pointer && isRadixTree(s.elem(index.t)) {
			return s.elem(index.t)
		}
		break
	}
	fail("this version of go-memdb has an unknown layout")
	return nil
}
