package state

import "unsafe"

// span is an array in memory. Its elements are not arrays themselves, and not empty.
type span struct {
	at    unsafe.Pointer
	unit  *shape
	count int
	field *field // refers to it, for errors
}

func (s *span) start() uintptr { return uintptr(s.at) }
func (s *span) end() uintptr   { return uintptr(s.at) + uintptr(s.count)*s.unit.size }

// spanSet numbers distinct spans. It is a hash table with linear probing: in Wasm, a Go map costs several times more.
type spanSet struct {
	list  []span
	slots []uint32 // 1 + an index of list, or 0; the length is a power of two
}

// add returns the index of s, which it adds if it is new.
func (t *spanSet) add(s span) int {
	if len(t.list) == cap(t.list) {
		t.grow(max(16, 4*len(t.list)))
	}
	slot := t.slot(&s)
	if *slot == 0 {
		t.list = append(t.list, s)
		*slot = uint32(len(t.list))
	}
	return int(*slot) - 1
}

func (t *spanSet) slot(s *span) *uint32 {
	for h := (uint64(s.start()) + uint64(s.count)<<32) * 0x9e3779b97f4a7c15 >> 32; ; h++ {
		slot := &t.slots[h&uint64(len(t.slots)-1)]
		if *slot == 0 {
			return slot
		}
		if other := &t.list[*slot-1]; other.at == s.at && other.unit == s.unit && other.count == s.count {
			return slot
		}
	}
}

// grow makes room for n spans, which is a power of two.
func (t *spanSet) grow(n int) {
	t.list, t.slots = append(make([]span, 0, n), t.list...), make([]uint32, 2*n)
	for i := range t.list {
		*t.slot(&t.list[i]) = uint32(i + 1)
	}
}

// byAddress returns the indexes of the spans, ordered by address. It is a radix sort.
func byAddress(spans []span) []uint32 {
	const bits, mask = 10, 1<<10 - 1
	order, next, used := make([]uint32, len(spans)), make([]uint32, len(spans)), uintptr(0)
	for i := range spans {
		order[i], used = uint32(i), used|spans[i].start()
	}
	for shift := uint(0); used>>shift != 0; shift += bits {
		var first [mask + 2]uint32
		for i := range spans {
			first[spans[i].start()>>shift&mask+1]++
		}
		for digit := range mask {
			first[digit+1] += first[digit]
		}
		for _, i := range order {
			digit := spans[i].start() >> shift & mask
			next[first[digit]] = i
			first[digit]++
		}
		order, next = next, order
	}
	return order
}

// merge joins overlapping spans. It returns the blocks in order of address, and the index of each span's block.
func merge(spans []span) (blocks []span, blockOf []uint32) {
	blocks, blockOf = make([]span, 0, len(spans)), make([]uint32, len(spans))
	for order := byAddress(spans); len(order) > 0; {
		// Overlapping spans are parts of one array, whose element is the type that contains the others.
		first := &spans[order[0]]
		outer, end := first, first.end()
		for ; len(order) > 0 && spans[order[0]].start() < end; order = order[1:] {
			s := &spans[order[0]]
			if end = max(end, s.end()); s.unit.height > outer.unit.height {
				outer = s
			}
			blockOf[order[0]] = uint32(len(blocks))
		}
		size := outer.unit.size
		if (outer.start()-first.start())%size != 0 || (end-first.start())%size != 0 {
			fail("%s overlaps other data of the state, but is neither a part of it nor contains it", outer.field.label)
		}
		blocks = append(blocks, span{first.at, outer.unit, int((end - first.start()) / size), outer.field})
	}
	return blocks, blockOf
}

// stored returns the number of elements to save: all but the trailing zeros, and at least one.
func (s *span) stored() int {
	if s.count == 1 {
		return 1
	}
	return max(1, int((usedBytes(s.at, uintptr(s.count)*s.unit.size)+s.unit.size-1)/s.unit.size))
}

// usedBytes returns how many of the n bytes at p remain without the trailing zeros.
func usedBytes(p unsafe.Pointer, n uintptr) uintptr {
	for n > 0 {
		switch {
		case n >= 8 && (uintptr(p)+n)%8 == 0 && *(*uint64)(unsafe.Add(p, n-8)) == 0:
			n -= 8
		case *(*byte)(unsafe.Add(p, n-1)) == 0:
			n--
		default:
			return n
		}
	}
	return 0
}
