package gostate

import (
	"reflect"
	"strconv"
)

// The words of a maps.Map, and of a maps.table.
const (
	mapCount, mapDirectory, mapDirectoryLength = 0, 2 * wordSize, 3 * wordSize
	tableGroups, tableGroupMask                = 2 * wordSize, 3 * wordSize
)

// groupSlots is the number of slots in a group of a Swiss map. Each has a control byte, whose highest bit is set if
// the slot is empty or deleted.
const groupSlots = 8

// mapView returns the view of a map.
func (s *State) mapView(v value) view {
	header := s.word(v.at)
	if header == 0 {
		return leaf("nil")
	}

	// The type of a group says where its slots are. A slot holds a large key or element by a pointer.
	keyType, elemType, group := s.typeAt(s.part(v.t, 0)), s.typeAt(s.part(v.t, 1)), s.typeAt(s.part(v.t, 2))
	slots := s.mustField(value{group, 0}, "slots", reflect.Array)
	slot := s.elem(slots.t)
	if len(slot.fields) != 2 || s.part(slots.t, 2) != groupSlots {
		fail("%s is not a Swiss map", v.t.name)
	}
	inSlot := func(at uint64, field int, t *goType) value {
		f := slot.fields[field]
		if s.typeAt(f.typeAt).size != t.size {
			return value{t, s.word(at + f.offset)}
		}
		return value{t, at + f.offset}
	}

	each := func(yield func(key, elem value) bool) {
		var found uint64
		for at := range s.groups(header, group.size) {
			control := s.word(at)
			for i := range uint64(groupSlots) {
				if control>>(8*i)&0x80 != 0 {
					continue
				}
				found++
				entry := at + slots.at + i*slot.size
				if s.spend(1); !yield(inSlot(entry, 0, keyType), inSlot(entry, 1, elemType)) {
					return
				}
			}
		}
		if count := s.word(header + mapCount); found != count {
			fail("the map counts %d entries, but has %d", count, found)
		}
	}
	return view{form: tableForm, identity: identity{uint32(header), uint32(v.t.at)}, each: each,
		storage: extentOf(v.t, header, 1)}
}

// groups yields the addresses of a map's groups.
func (s *State) groups(header, groupSize uint64) func(yield func(uint64) bool) {
	return func(yield func(uint64) bool) {
		directory, length := s.word(header+mapDirectory), s.word(header+mapDirectoryLength)
		if length == 0 { // a small map has one group in the directory's place
			if directory != 0 {
				yield(directory)
			}
			return
		}

		s.check(directory, length, wordSize)
		var previous uint64
		for i := range length {
			// A table may take several neighbouring places in the directory.
			table := s.word(directory + i*wordSize)
			if table == previous {
				continue
			}
			previous = table

			first, count := s.word(table+tableGroups), s.word(table+tableGroupMask)+1
			s.check(first, count, groupSize)
			for j := range count {
				if !yield(first + j*groupSize) {
					return
				}
			}
		}
	}
}

// channel returns the view of a channel: the elements in its buffer.
func (s *State) channel(v value) view {
	const count, capacity, buffer, closed, elemType, next = 0, 8, 16, 28, 40, 56 // offsets in a runtime.hchan
	c := s.word(v.at)
	if c == 0 {
		return leaf("nil")
	}

	elem := s.elem(v.t)
	n, size, data, first := s.word(c+count), s.word(c+capacity), s.word(c+buffer), s.word(c+next)
	if s.word(c+elemType) != elem.at || n > size {
		fail("no channel at %#x", c)
	}

	var w view
	if elem.size == 0 {
		w = s.elements(elem, data, n)
	} else {
		s.check(data, size, elem.size)
		w = view{form: listForm, identity: identity{uint32(c), uint32(v.t.at)}}
		w.each = func(yield func(_, elem value) bool) {
			for i := range n {
				if s.spend(1); !yield(value{}, value{elem, data + (first+i)%size*elem.size}) {
					return
				}
			}
		}
	}

	w.storage = extentOf(v.t, c, 1)
	w.detail = "capacity " + strconv.FormatUint(size, 10)
	if s.uint(c+closed, 4) != 0 {
		w.state = "closed"
	}
	return w
}

// maxTreeDepth bounds the trees in containers. A cycle would exceed it.
const maxTreeDepth = 64

// syncMap returns the view of a sync.Map, whose field m is a trie of hashes.
func (s *State) syncMap(trie value) view {
	// No descriptor leads to the type of an entry. Its keys and values are of type any.
	const isEntry, overflow, key, elem = 0, 8, 16, 32
	root, _ := s.unwrapAtomic(s.mustField(trie, "root", reflect.Struct))
	if root.t == nil {
		fail("%s is not a trie", trie.t.name)
	}
	children := s.mustField(value{root.t, 0}, "children", reflect.Array)
	width := s.part(children.t, 2)

	var walk func(node uint64, depth int, yield func(key, elem value) bool) bool
	walk = func(node uint64, depth int, yield func(key, elem value) bool) bool {
		switch {
		case node == 0:
		case depth > maxTreeDepth:
			fail("the sync.Map is too deep")
		case s.uint(node+isEntry, 1) != 0:
			for ; node != 0; node = s.word(node + overflow) {
				if !yield(value{anyType, node + key}, value{anyType, node + elem}) {
					return false
				}
			}
		default:
			for i := range width {
				if !walk(s.word(node+children.at+i*wordSize), depth+1, yield) {
					return false
				}
			}
		}
		return true
	}
	return view{form: tableForm, each: func(yield func(key, elem value) bool) { walk(root.at, 0, yield) }}
}

// linkedList returns the view of a container/list.List, which is a ring through its field root.
func (s *State) linkedList(list value) view {
	root, length := s.mustField(list, "root", reflect.Struct), s.word(s.mustField(list, "len", reflect.Int).at)
	s.check(0, length, root.t.size)
	return view{form: listForm, linked: true, each: func(yield func(_, elem value) bool) {
		element := root
		for range length {
			element = s.pointee(s.mustField(element, "next", reflect.Pointer))
			if element.at == 0 || element.at == root.at {
				fail("the list is shorter than its length of %d", length)
			}
			if !yield(value{}, s.mustField(element, "Value", reflect.Interface)) {
				return
			}
		}
	}}
}

// btree returns the view of a tree of github.com/google/btree: its items in order. Its nodes would make each insertion
// look like many changes.
func (s *State) btree(root value) view {
	type yielder = func(_, elem value) bool
	parts := func(node value, name string) (first value, n uint64) {
		slice := s.mustField(node, name, reflect.Slice)
		first, n = value{s.elem(slice.t), s.word(slice.at)}, s.word(slice.at+wordSize)
		s.check(first.at, n, max(first.t.size, 1))
		return first, n
	}

	var walk func(node value, depth int, yield yielder) bool
	walk = func(node value, depth int, yield yielder) bool {
		if node.at == 0 {
			return true
		}
		if depth > maxTreeDepth {
			fail("the tree is too deep")
		}

		item, items := parts(node, "items")
		child, children := parts(node, "children")
		for i := range items + 1 {
			if i < children && !walk(value{node.t, s.word(child.at + i*wordSize)}, depth+1, yield) {
				return false
			}
			if s.spend(1); i < items && !yield(value{}, value{item.t, item.at + i*item.t.size}) {
				return false
			}
		}
		return true
	}
	return view{form: listForm, each: func(yield yielder) { walk(s.pointee(root), 0, yield) }}
}
