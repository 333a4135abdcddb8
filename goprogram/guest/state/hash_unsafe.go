package state

import (
	"encoding/binary"
	"reflect"
	"slices"
	"unsafe"
)

// hashMode selects what a hash covers.
type hashMode uint8

const (
	// exact covers addresses too, so it is comparable only within one instance of a module. It shows any change.
	exact hashMode = iota
	// ordered leaves out addresses. It shows whether two versions have equal data.
	ordered
	// loose also leaves out the order of elements, which may be that of a map. It shows whether initialization
	// depends on the time or on randomness.
	loose
)

// hasher hashes one node, without the nodes that it refers to.
type hasher struct {
	*graph
	mode hashMode
}

func (h hasher) node(n *node) (sum uint64) {
	switch n.kind {
	case arrayNode:
		return h.values(1, n.layout, n.at, n.count)
	case mapNode:
		for key, value := range h.entries(n) {
			sum += h.value(h.value(1, key.layout, key.at), value.layout, value.at) // the order of maps varies
		}
		return sum
	case channelNode:
		c := (*channel)(n.at)
		sum = mix(uint64(c.length), uint64(c.closed))
		if h.mode == exact {
			sum = mix(sum, uint64(c.first*min(c.length/2, 1))) // the order of two values or more
		}
		if h.mode == exact && c.timer != nil {
			sum = h.timer(sum, c.timer)
		}
		return h.values(sum, n.layout.elem, c.buffer, c.capacity)
	case untypedNode:
		if h.mode == exact {
			return mixBytes(1, withoutNeighbors(n))
		}
		return h.untyped(n)
	}
	return h.value(1, n.layout, n.at)
}

func (h hasher) values(sum uint64, l *layout, p unsafe.Pointer, n int) uint64 {
	if l.size == 0 {
		return sum
	}
	if l.flat && (h.mode != loose || l.size == 1) {
		return mixBytes(mix(sum, uint64(n)), unsafe.Slice((*byte)(p), usedBytes(p, uintptr(n)*l.size)))
	}

	sum = mix(sum, uint64(n))
	for i := range l.used(p, n) {
		element := unsafe.Add(p, i*l.size)
		if h.mode != loose {
			sum = h.value(sum, l, element)
		} else if l.used(element, 1) > 0 {
			sum += h.value(1, l, element)
		}
	}
	return sum
}

func (h hasher) value(sum uint64, l *layout, p unsafe.Pointer) uint64 {
	switch l.kind {
	case reflect.Invalid:
		if l.template && h.mode == exact {
			return hashTemplate(sum, reflect.NewAt(l.typ, p).Elem())
		}
		return sum
	case reflect.String:
		return mixString(sum, *(*string)(p))
	case reflect.Array:
		return h.values(sum, l.elem, p, l.typ.Len())
	case reflect.Struct:
		for i := range l.fields {
			if f := &l.fields[i]; f.size > 0 {
				sum = h.value(sum, f.layout, unsafe.Add(p, f.offset))
			}
		}
		return sum
	case reflect.Interface:
		v := reflect.NewAt(l.typ, p).Elem().Elem()
		if !v.IsValid() {
			return mix(sum, 0)
		}
		copied := h.copyOf(v)
		if h.mode == exact {
			sum = mix(sum, uint64(reflect.ValueOf(v.Type()).Pointer()))
		}
		return h.value(mixString(sum, v.Type().String()), copied.layout, copied.at)
	case reflect.Slice:
		if h.mode != exact {
			return mix(sum, uint64((*sliceHeader)(p).len))
		}
	case reflect.Pointer, reflect.Map, reflect.Chan, reflect.Func, reflect.UnsafePointer:
		if h.mode != exact {
			return mix(sum, min(uint64(*(*uintptr)(p)), 1))
		}
	}
	return mixBytes(sum, unsafe.Slice((*byte)(p), l.size))
}

// timer hashes what Stop and Reset change in the runtime's timer at p, but not the time of its next tick.
func (h hasher) timer(sum uint64, p unsafe.Pointer) uint64 {
	if h.config.TypesByString == nil {
		return sum
	}
	for _, pointer := range h.config.TypesByString("*runtime.timer") {
		timer := reflect.NewAt(pointer.Elem(), p).Elem()
		if when, period := timer.FieldByName("when"), timer.FieldByName("period"); when.IsValid() && period.IsValid() {
			sum = mix(mix(sum, uint64(min(when.Int(), 1))), uint64(period.Int()))
		}
	}
	return sum
}

// hashTemplate hashes what Parse and New change in an html/template.Template: the trees of its set. The first Execute
// rewrites their nodes, which loses nothing.
func hashTemplate(sum uint64, template reflect.Value) uint64 {
	space := template.FieldByName("nameSpace")
	if !space.IsValid() || space.IsNil() {
		return sum
	}

	for entry := space.Elem().FieldByName("set").MapRange(); entry.Next(); {
		part := mixString(1, entry.Key().String())
		if tree := entry.Value().Elem().FieldByName("Tree"); !tree.IsNil() {
			part = mixString(mix(part, uint64(tree.Pointer())), tree.Elem().FieldByName("text").String())
		}
		sum += part // the order of maps varies
	}
	return sum
}

// withoutNeighbors returns the bytes of untyped memory, with zeros in place of other objects.
func withoutNeighbors(n *node) []byte {
	data := unsafe.Slice((*byte)(n.at), n.count)
	if n.neighbors == 0 {
		return data
	}

	data = slices.Clone(data)
	for i := range data {
		if n.neighbors>>i&1 != 0 {
			data[i] = 0
		}
	}
	return data
}

const wordSize = unsafe.Sizeof(uintptr(0))

// untyped hashes an object of unknown type without its pointers. Other words may hold addresses of code or of types, so
// the result is comparable only between instances of one module.
func (h hasher) untyped(n *node) (sum uint64) {
	size := uintptr(n.count)
	pointers := h.config.Heap.Pointers(n.at, size)
	if len(pointers) == 0 && n.parent.kind == untypedNode {
		return 0 // the objects that refer to it hash it, since they may have its length
	}

	for offset := uintptr(0); offset < size; offset += wordSize {
		word := unsafe.Add(n.at, offset)
		if _, isPointer := slices.BinarySearch(pointers, offset); !isPointer {
			sum = mix(sum, uint64(*(*uintptr)(word)))
			continue
		}

		length := uintptr(0)
		if offset+wordSize < size {
			length = *(*uintptr)(unsafe.Add(word, wordSize))
		}
		sum = mixBytes(sum, h.bytesAt(*(*unsafe.Pointer)(word), length))
	}
	return sum
}

// bytesAt returns the data at p if its object has no pointers. next is the word after p, which is the length if p
// belongs to a string or slice. The allocator does not clear what follows those.
func (h hasher) bytesAt(p unsafe.Pointer, next uintptr) []byte {
	base, size := h.config.Heap.Object(p)
	if size == 0 || len(h.config.Heap.Pointers(base, size)) > 0 {
		return nil
	}

	rest := size - (uintptr(p) - uintptr(base))
	if next > 0 && next <= rest {
		rest = next
	}
	return unsafe.Slice((*byte)(p), rest)
}

// isUntypedMap reports whether n looks like the header of a map: a length, a seed and one pointer in six words. The
// seed is random, and so are the places of the entries.
func (g *graph) isUntypedMap(n *node) bool {
	return n.kind == untypedNode && uintptr(n.count) == 6*wordSize && len(n.edges) <= 1 &&
		(len(n.edges) == 0 || n.edges[0].step == uint64(2*wordSize))
}

// looseSum is the loose hash of all that a node reached when initialization ended.
type looseSum struct {
	typed, untyped uint64
	// retyped is set if it covers a pointer for which realType knows more than a module without annexes did. It is not
	// saved.
	retyped bool
}

// looseSumOf leaves out the objects that the state reaches, since an upgrade overwrites them.
func (g *graph) looseSumOf(start *node) (sum looseSum) {
	stop := func(n *node) bool {
		return g.isSavedState(n) || g.isUntypedMap(n) || n.variable != nil && n.variable.Ignored
	}
	for n := range g.reach(start, stop) {
		if n.kind == untypedNode {
			sum.untyped += n.loose
		} else {
			sum.typed += n.loose
			sum.retyped = sum.retyped || n.kind == arrayNode && n.layout.retyped
		}
	}
	return sum
}

// orderedSumOf returns the ordered hash of all that start reaches. All of that must exist, and be unchanged.
func (g *graph) orderedSumOf(start *node) (sum uint64) {
	stop := func(n *node) bool { return n.kind == untypedNode || g.isSavedState(n) }
	own := func(n *node) uint64 {
		switch {
		case stop(n):
			return 0
		case n.kind == presetNode: // its value is gone
			return n.loose
		}
		return hasher{graph: g, mode: ordered}.node(n)
	}

	for n := range g.reach(start, stop) {
		children := uint64(0)
		for _, e := range n.edges {
			children += mix(e.step, own(e.to))
		}
		sum += mix(own(n), children)
	}
	return mix(sum, own(start))
}

func mix(h, word uint64) uint64 {
	h = (h ^ word) * 0x9e3779b97f4a7c15
	h = (h ^ h>>32) * 0xd6e8feb86659fd93
	return h ^ h>>32 + 1
}

func mixString(h uint64, s string) uint64 {
	return mixBytes(h, unsafe.Slice(unsafe.StringData(s), len(s)))
}

func mixBytes(h uint64, b []byte) uint64 {
	for h = mix(h, uint64(len(b))); len(b) >= 8; b = b[8:] {
		h = mix(h, binary.LittleEndian.Uint64(b))
	}
	var rest [8]byte
	copy(rest[:], b)
	return mix(h, binary.LittleEndian.Uint64(rest[:]))
}
