package gostate

import (
	"reflect"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// This file decides whether a number in a container's node is layout, which may differ between correct twins, or data.
// In the user's own types, the field's name does not settle that: a "priority" may be a deadline, and a "level" may be
// a player's. So the number is recomputed from the container's structure by the usual formulas, such as "1 + the
// greater height of the children". It is layout only if the same formula gives it in both twins.

// formulas is a bit set of the formulas that give a number's actual value. The function that tries the formulas assigns
// the bits, so only two sets for the same field can be compared.
type formulas uint16

// formulasOf returns the set in which bit i is holds[i].
func formulasOf(holds ...bool) (set formulas) {
	for i, ok := range holds {
		if ok {
			set |= 1 << i
		}
	}
	return set
}

// derivation returns the formulas that give the value of the field f of the struct v. r is the field's role.
func (tv *twinViewer) derivation(v value, f namedValue, r role) formulas {
	switch r {
	case indexRole:
		// An index in a heap may count from 0 or from 1.
		place, inHeap := tv.rules.heapIndices[heapElement{tv.mem, v.at}]
		n := tv.mem.integer(f.value)
		return formulasOf(inHeap && n == place, inHeap && n == place+1)
	case levelRole:
		return tv.levelFormulas(v, f.value)
	}

	// The role is balanceRole.
	b := balanceField{mem: tv.mem, treeNode: tv.shapes.shapeOf(v.t).elementOf, field: value{f.t, f.at - v.at}}
	if library.ColorName.MatchString(f.name) {
		return formulasOf(b.isColored(v.at, 0), b.isColored(v.at, 1))
	}
	return b.formulas(v.at)
}

// heapElement identifies a heap, or an element of a heap, in one of the two states.
type heapElement struct {
	mem *reader
	at  uint64
}

// noteHeap records the index of each element of a heap, since a comparison may reach an element by another path.
func (tv *twinViewer) noteHeap(heap value) {
	if tv.rules.heaps[heapElement{tv.mem, heap.at}] {
		return
	}
	tv.rules.heaps[heapElement{tv.mem, heap.at}] = true

	for i, elem := range tv.linksOf(heap) {
		if elem.t.kind == reflect.Pointer {
			elem = tv.types.pointee(elem)
		}
		tv.rules.heapIndices[heapElement{tv.mem, elem.at}] = int64(i)
	}
}

// heapIndex returns the value of the field that may be the index of an element of a heap, or 0.
func (tv *twinViewer) heapIndex(elem value) int64 {
	if elem.t.kind == reflect.Pointer {
		elem = tv.types.pointee(elem)
	}
	for _, f := range elem.t.fields {
		if t := tv.types.typeAt(f.typeAt); elem.at != 0 && isNumber(t) && library.IndexName.MatchString(f.name) {
			return tv.mem.integer(value{t, elem.at + f.offset})
		}
	}
	return 0
}

// levelFormulas returns the formulas that give level, a field of the skip list or node v. The level may be the number
// of links, or the number of links in use, and may count from 0 or from 1.
func (tv *twinViewer) levelFormulas(v, level value) formulas {
	tower, found := tv.towerOf(v, 1)
	if !found {
		return 0
	}

	// used is the number of links up to the highest that leads to a node.
	links := tv.linksOf(tower)
	used := len(links)
	for used > 0 && tv.nextTower(links[used-1], tower.t, 4) == 0 {
		used--
	}

	// If the tower is an array, a node may be taller than its used links: its highest links are nil if no later node is
	// as tall. So a greater height is accepted if no node along the highest used link is taller than used.
	n := tv.mem.integer(level)
	isHeight := func(base int64) bool {
		height := n + base
		if height == int64(max(used, 1)) {
			return true
		}
		isNode := len(links) > 0 && links[0].t.kind == reflect.Pointer && tv.types.elem(links[0].t).at == v.t.at
		if !isNode || tower.t.kind != reflect.Array || height < int64(max(used, 1)) || height > int64(len(links)) {
			return false
		}

		seen := map[uint64]bool{0: true}
		link := tower.at - v.at + uint64(max(used-1, 0))*wordSize
		for at := tv.mem.word(v.at + link); !seen[at]; at = tv.mem.word(at + link) {
			tv.mem.spend(1)
			seen[at] = true
			if tv.mem.integer(value{level.t, at + level.at - v.at})+base > int64(used) {
				return false
			}
		}
		return true
	}
	return formulasOf(n == int64(len(links)), n+1 == int64(len(links)), isHeight(0), isHeight(1))
}

// towerOf returns the tower (skiplist.go) of a struct, or else the tower of a struct up to depth fields further, such
// as a list's head.
func (tv *twinViewer) towerOf(v value, depth int) (tower value, found bool) {
	if v.t.kind == reflect.Pointer {
		v = tv.types.pointee(v)
	}
	if v.at == 0 {
		return value{}, false
	}

	field := func(f structField) value { return value{tv.types.typeAt(f.typeAt), v.at + f.offset} }
	isTower := func(f structField) bool { return tv.shapes.isTower(f.name, tv.types.typeAt(f.typeAt)) }
	if i := slices.IndexFunc(v.t.fields, isTower); i >= 0 {
		return field(v.t.fields[i]), true
	}
	for i := 0; i < len(v.t.fields) && depth > 0 && !found; i++ {
		tower, found = tv.towerOf(field(v.t.fields[i]), depth-1)
	}
	return tower, found
}

// balanceField is a numeric field in the nodes of a binary tree, which may serve to balance the tree.
type balanceField struct {
	mem *reader
	*treeNode
	// field has the field's type, and its offset within a node in place of an address.
	field value
}

// of returns the field's value in a node, or absent for a nil node.
func (b balanceField) of(node uint64, absent int64) int64 {
	if node == 0 {
		return absent
	}
	return b.mem.integer(value{b.field.t, node + b.field.at})
}

// formulas returns the formulas that give the field's value in a node. In order, they are: the height counted from 1
// and from 0, the size of the subtree, the level in an AA tree, and the balance factor of an AVL tree with either sign.
func (b balanceField) formulas(node uint64) formulas {
	n, left, right := b.of(node, 0), b.mem.word(node+b.left), b.mem.word(node+b.right)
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
func (b balanceField) height(node uint64, sign int64) (height int64) {
	for ; b.isInner(node) && height < maxTreeDepth; height++ {
		if b.of(node, 0)*sign > 0 {
			node = b.mem.word(node + b.right)
		} else {
			node = b.mem.word(node + b.left)
		}
	}
	return height
}

// isInner reports whether a node is neither nil nor a sentinel that points to itself.
func (b balanceField) isInner(node uint64) bool { return node != 0 && b.mem.word(node+b.left) != node }

// isColored reports whether a node keeps the rules of a red-black tree, if the field is its color and the value red, 0
// or 1, means red. A red node has no red child, and the leftmost paths below both children have equally many black
// nodes.
func (b balanceField) isColored(node uint64, red int64) bool {
	black := 1 - red
	blackHeight := func(at uint64) (n int) {
		for depth := 0; b.isInner(at) && depth < 2*maxTreeDepth; depth++ {
			if b.of(at, black) == black {
				n++
			}
			at = b.mem.word(at + b.left)
		}
		return n
	}

	color, left, right := b.of(node, black), b.mem.word(node+b.left), b.mem.word(node+b.right)
	blackChildren := b.of(left, black) == black && b.of(right, black) == black
	return (color == black || color == red && blackChildren) && blackHeight(left) == blackHeight(right)
}
