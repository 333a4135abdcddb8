package gostate

import (
	"reflect"
	"strconv"
)

// containerReader walks the memory of containers, and returns their items as views. It knows Go's slices, maps and
// channels, and some containers of libraries (also in radix.go).
type containerReader struct {
	mem   *reader
	types *typeReader
}

// The offsets of fields in a maps.Map and in a maps.table of internal/runtime/maps, in bytes.
const (
	mapCount, mapDirectory, mapDirectoryLength = 0, 2 * wordSize, 3 * wordSize
	tableGroups, tableGroupMask                = 2 * wordSize, 3 * wordSize
)

// groupSlots is the number of slots in a group of a Swiss map. Each has a control byte, whose highest bit is set if
// the slot is empty or deleted.
const groupSlots = 8

// mapView returns the view of a map. Go's maps are Swiss tables: a directory of tables, each an array of groups of
// slots.
func (r *containerReader) mapView(v value) view {
	header := r.mem.word(v.at)
	if header == 0 {
		return leaf("nil")
	}

	// The type of a group says where its slots are. A slot holds a large key or element by a pointer.
	keyType, elemType := r.types.typeAt(r.types.kindWord(v.t, 0)), r.types.typeAt(r.types.kindWord(v.t, 1))
	group := r.types.typeAt(r.types.kindWord(v.t, 2))
	slots := r.types.mustField(value{group, 0}, "slots", reflect.Array)
	slot := r.types.elem(slots.t)
	if len(slot.fields) != 2 || r.types.kindWord(slots.t, 2) != groupSlots {
		fail("%s is not a Swiss map", v.t.name)
	}
	inSlot := func(at uint64, field int, t *goType) value {
		f := slot.fields[field]
		if r.types.typeAt(f.typeAt).size != t.size {
			return value{t, r.mem.word(at + f.offset)}
		}
		return value{t, at + f.offset}
	}

	each := func(yield func(key, elem value) bool) {
		var found uint64
		for at := range r.groups(header, group.size) {
			control := r.mem.word(at)
			for i := range uint64(groupSlots) {
				if control>>(8*i)&0x80 != 0 {
					continue
				}
				found++
				entry := at + slots.at + i*slot.size
				if r.mem.spend(1); !yield(inSlot(entry, 0, keyType), inSlot(entry, 1, elemType)) {
					return
				}
			}
		}

		// Another count means that the memory is corrupt or misread, and the entries may be wrong.
		if count := r.mem.word(header + mapCount); found != count {
			fail("the map counts %d entries, but has %d", count, found)
		}
	}
	return view{form: mapForm, identity: identity{uint32(header), uint32(v.t.at)}, each: each,
		storage: extentOf(v.t, header, 1)}
}

// groups yields the addresses of a map's groups.
func (r *containerReader) groups(header, groupSize uint64) func(yield func(uint64) bool) {
	return func(yield func(uint64) bool) {
		directory, length := r.mem.word(header+mapDirectory), r.mem.word(header+mapDirectoryLength)
		if length == 0 { // a small map has one group in the directory's place
			if directory != 0 {
				yield(directory)
			}
			return
		}

		r.mem.check(directory, length, wordSize)
		var previous uint64
		for i := range length {
			// A table may take several neighbouring places in the directory.
			table := r.mem.word(directory + i*wordSize)
			if table == previous {
				continue
			}
			previous = table

			first, count := r.mem.word(table+tableGroups), r.mem.word(table+tableGroupMask)+1
			r.mem.check(first, count, groupSize)
			for j := range count {
				if !yield(first + j*groupSize) {
					return
				}
			}
		}
	}
}

// channelView returns the view of a channel: the elements in its buffer.
func (r *containerReader) channelView(v value) view {
	const count, capacity, buffer, closed, elemType, next = 0, 8, 16, 28, 40, 56 // offsets in a runtime.hchan
	c := r.mem.word(v.at)
	if c == 0 {
		return leaf("nil")
	}

	elem := r.types.elem(v.t)
	n, size, data, first := r.mem.word(c+count), r.mem.word(c+capacity), r.mem.word(c+buffer), r.mem.word(c+next)
	if r.mem.word(c+elemType) != elem.at || n > size {
		fail("no channel at %#x", c)
	}

	// The buffer is a ring, whose oldest element has the index first.
	var w view
	if elem.size == 0 {
		w = r.elementsView(elem, data, n)
	} else {
		r.mem.check(data, size, elem.size)
		w = view{form: listForm, identity: identity{uint32(c), uint32(v.t.at)}}
		w.each = func(yield func(_, elem value) bool) {
			for i := range n {
				if r.mem.spend(1); !yield(value{}, value{elem, data + (first+i)%size*elem.size}) {
					return
				}
			}
		}
	}

	w.storage = extentOf(v.t, c, 1)
	w.detail = "capacity " + strconv.FormatUint(size, 10)
	if r.mem.uint(c+closed, 4) != 0 {
		w.status = "closed"
	}
	return w
}

// maxTreeDepth bounds the trees in containers. A cycle would exceed it.
const maxTreeDepth = 64

// syncMapView returns the view of a sync.Map, whose field m is a trie of hashes.
func (r *containerReader) syncMapView(trie value) view {
	// No descriptor leads to the type of an entry, so these are its offsets. Its keys and values are of type any.
	const isEntry, overflow, key, elem = 0, 8, 16, 32
	root, _ := r.types.unwrapAtomic(r.types.mustField(trie, "root", reflect.Struct))
	if root.t == nil {
		fail("%s is not a trie", trie.t.name)
	}
	children := r.types.mustField(value{root.t, 0}, "children", reflect.Array)
	width := r.types.kindWord(children.t, 2)

	var walk func(node uint64, depth int, yield func(key, elem value) bool) bool
	walk = func(node uint64, depth int, yield func(key, elem value) bool) bool {
		switch {
		case node == 0:
		case depth > maxTreeDepth:
			fail("the sync.Map is too deep")
		case r.mem.uint(node+isEntry, 1) != 0:
			for ; node != 0; node = r.mem.word(node + overflow) {
				if !yield(value{anyType, node + key}, value{anyType, node + elem}) {
					return false
				}
			}
		default:
			for i := range width {
				if !walk(r.mem.word(node+children.at+i*wordSize), depth+1, yield) {
					return false
				}
			}
		}
		return true
	}
	return view{form: mapForm, each: func(yield func(key, elem value) bool) { walk(root.at, 0, yield) }}
}

// linkedListView returns the view of a container/list.List, which is a ring through its field root.
func (r *containerReader) linkedListView(list value) view {
	root := r.types.mustField(list, "root", reflect.Struct)
	length := r.mem.word(r.types.mustField(list, "len", reflect.Int).at)
	r.mem.check(0, length, root.t.size)
	return view{form: listForm, linked: true, each: func(yield func(_, elem value) bool) {
		element := root
		for range length {
			element = r.types.pointee(r.types.mustField(element, "next", reflect.Pointer))
			if element.at == 0 || element.at == root.at {
				fail("the list is shorter than its length of %d", length)
			}
			if !yield(value{}, r.types.mustField(element, "Value", reflect.Interface)) {
				return
			}
		}
	}}
}

// googleBTreeView returns the view of a tree of github.com/google/btree: its items in order. Its nodes would make each
// insertion look like many changes.
func (r *containerReader) googleBTreeView(root value) view {
	type yielder = func(_, elem value) bool
	parts := func(node value, name string) (first value, n uint64) {
		slice := r.types.mustField(node, name, reflect.Slice)
		first, n = value{r.types.elem(slice.t), r.mem.word(slice.at)}, r.mem.word(slice.at+wordSize)
		r.mem.check(first.at, n, max(first.t.size, 1))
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
			if i < children && !walk(value{node.t, r.mem.word(child.at + i*wordSize)}, depth+1, yield) {
				return false
			}
			if r.mem.spend(1); i < items && !yield(value{}, value{item.t, item.at + i*item.t.size}) {
				return false
			}
		}
		return true
	}
	return view{form: listForm, each: func(yield yielder) { walk(r.types.pointee(root), 0, yield) }}
}

// sliceView returns the view of a slice's elements, up to its length.
func (r *containerReader) sliceView(v value) view {
	data := r.mem.word(v.at)
	if data == 0 {
		return leaf("nil")
	}
	elem, length := r.types.elem(v.t), r.mem.word(v.at+wordSize)
	w := r.elementsView(elem, data, length)
	w.storage = extentOf(v.t, data, length*elem.size)
	return w
}

// elementsView returns the view of n consecutive values.
func (r *containerReader) elementsView(elem *goType, data, n uint64) view {
	r.mem.check(data, n, elem.size)
	switch {
	case elem.name == "uint8":
		w := r.stringView(data, n)
		w.isBytes = true
		return w
	case elem.size == 0 && n > 0: // they take no memory, so their number has no bound
		return leaf("[" + strconv.FormatUint(n, 10) + " empty values]")
	}

	w := view{form: listForm, each: func(yield func(key, elem value) bool) {
		for i := range n {
			if r.mem.spend(1); !yield(value{}, value{elem, data + i*elem.size}) {
				return
			}
		}
	}}
	if !elem.pointers {
		w.flatElem, w.data, w.length = elem, data, n*elem.size
	}
	return w
}

func (r *containerReader) stringView(data, length uint64) view {
	r.mem.check(data, length, 1)
	return view{form: stringForm, data: data, length: length}
}

// bufferView returns the view of the bytes of a slice from an offset on, as a string.
func (r *containerReader) bufferView(buffer value, offset uint64) view {
	data, length := r.mem.word(buffer.at), r.mem.word(buffer.at+wordSize)
	if offset > length {
		fail("the buffer's offset is beyond its end")
	}
	return r.stringView(data+offset, length-offset)
}
