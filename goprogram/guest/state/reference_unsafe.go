package state

import (
	"math"
	"reflect"
	"time"
	"unsafe"
)

type savedSpan struct{ block, offset uint32 }

// object is a saved block or map.
type object struct {
	count      int // of elements or entries
	start, end int // of the values in the input

	counterpart *counterpart // nil for an object that a method has created

	// The rest is set by the first reference.
	memory  unsafe.Pointer
	convert *conversion
	field   *field
	top     *field // as in loader
	library *shape // likewise
	// isChannel is set for an entry of the list of maps that is a channel. convert is then that of its values.
	isChannel bool
}

type savedMap = object

type savedBlock struct {
	object
	unit   *shape
	stored int
	static bool // it was part of a package variable
	origin origin
	note   *blockNote
}

// origin tells where the memory of a block comes from.
type origin uint8

const (
	allocated origin = iota
	theRoot
	identified // the counterpart that New has created
	reused     // another object of New, at the same place
	borrowed   // the counterpart in a package variable, which has the saved contents already
)

// readTables reads the lists of spans, blocks and maps.
func (l *loader) readTables(shapes []shape) {
	l.spans = make([]savedSpan, l.count())
	for i := range l.spans {
		l.spans[i] = savedSpan{uint32(l.below(len(l.spans))), uint32(l.below(maxMemory))}
	}
	l.blocks = make([]savedBlock, l.below(len(l.spans)+1))
	for i := range l.blocks {
		b := &l.blocks[i]
		b.unit, b.count, b.static = &shapes[l.below(len(shapes))], l.below(maxMemory), l.bool()
		b.stored = l.below(b.count + 1)
		size := len(l.text())
		b.start, b.end = l.at-size, l.at
		check(b.stored > 0 && b.unit.size > 0 && b.unit.size < maxMemory)
	}
	l.blockQueue = make([]int, 0, len(l.blocks))
	l.maps = make([]savedMap, l.count())
	for i := range l.maps {
		count := l.below(maxMemory)
		size := len(l.text())
		l.maps[i] = savedMap{count: count, start: l.at - size, end: l.at}
		check(count <= max(size, 1)) // an empty key has one value
	}
}

func (l *loader) reference() int { return l.below(refSpans + len(l.spans)) }

func (l *loader) bounds() (length, capacity int) {
	length, capacity = l.below(math.MaxInt), l.below(math.MaxInt)
	check(length <= capacity)
	return length, capacity
}

// block returns the index of the block and the offset in it that ref refers to.
func (l *loader) block(ref int) (index int, offset uintptr) {
	check(ref >= refSpans && int(l.spans[ref-refSpans].block) < len(l.blocks))
	s := l.spans[ref-refSpans]
	return int(s.block), uintptr(s.offset)
}

// bindRoot makes root the memory of the state's block, to which ref refers.
func (l *loader) bindRoot(ref int, c *conversion, root unsafe.Pointer) {
	l.field, l.top = &rootField, &rootField
	l.taken = append(l.taken, addressRange{root, c.to.size})
	if ref == refEmpty {
		return
	}
	i, _ := l.block(ref)
	unit, units := c.unit()
	if b := &l.blocks[i]; b.count != units || b.unit.size != unit.from.size ||
		b.unit != unit.from && (l.targets[b.unit] == nil || !sameLayout(l.targets[b.unit].to.typ, unit.to.typ)) {
		fail("the state is a part of the %v that one of its fields refers to: let New allocate it separately", b.unit)
	}
	l.bind(i, unit, root, theRoot)
}

// claimObject notes the first reference to an object, whose values c converts.
func (l *loader) claimObject(o *object, c *conversion) {
	o.convert = c
	o.field = l.field
	o.top = l.top
	o.library = l.library
}

// bind sets the memory of a block, and queues the block for filling.
func (l *loader) bind(index int, c *conversion, memory unsafe.Pointer, o origin) {
	b := &l.blocks[index]
	l.claimObject(&b.object, c)
	b.memory = memory
	b.origin = o
	if o != borrowed {
		l.blockQueue = append(l.blockQueue, index)
	}
}

// pointer reads a pointer to a value that c converts. current is the pointer that it replaces.
func (l *loader) pointer(c *conversion, current unsafe.Pointer) unsafe.Pointer {
	ref := l.reference()
	if ref < refSpans {
		return l.resolve(ref, c, 1, 1)
	}

	i, _ := l.block(ref)
	b := &l.blocks[i]
	if b.memory == nil && l.reusesBlock(b, c, current) {
		l.bind(i, c, current, reused)
	}
	p := l.resolve(ref, c, 1, 1)

	// Only a pointer can be such a cast. A slice with room for one element may be part of a longer array.
	if b.note != nil && b.note.partial != "" && b.origin != borrowed {
		l.migrated[l.top] = false
		l.refuseLost(l.beingRead(b.note.partial),
			"%s holds a %v, which a library has cast from a larger object, and which cannot be "+
				"saved", c.to.typ)
	}

	// A copy of a variable's map or slice is as good as the original once the variable has another value. A pointer
	// may be compared with the variable.
	if m := b.counterpart; m != nil && m.variable != "" && b.origin != borrowed && hasIdentity(c.to) {
		l.refuseLosses(loss{kind: shared, name: m.variable, detail: l.field.label})
	}
	return p
}

func (l *loader) slice(c *conversion) sliceHeader {
	ref := l.reference()
	if ref == refNil {
		return sliceHeader{}
	}
	length, capacity := l.bounds()
	return sliceHeader{l.resolve(ref, c, length, capacity), length, capacity}
}

// resolve returns the address of the values that ref refers to, and that c converts.
func (l *loader) resolve(ref int, c *conversion, length, capacity int) unsafe.Pointer {
	switch ref {
	case refNil:
		return nil
	case refEmpty:
		p := l.allocate(c.to, capacity)
		if c.from.size == 0 {
			l.noteZeros(c, p, length)
		}
		return p
	case refUTC, refLocal:
		check(capacity == 1)
		if c.to.typ != locationType {
			fail("%s pointed to a time.Location, and now points to a %v", l.field.label, c.to.typ)
		}
		if ref == refUTC {
			return unsafe.Pointer(time.UTC)
		}
		return unsafe.Pointer(time.Local)
	}
	unit, units := c.unit()
	i, offset := l.block(ref)
	b := &l.blocks[i]
	if b.memory == nil {
		l.allocateBlock(i, unit)
	}
	at, room := b.convert.locate(b.count, offset, unit)
	p := unsafe.Add(b.memory, at)
	if room == 0 && b.origin == theRoot { // as the elements of a list.List point to it
		p, room = l.migration.locateOld(offset, unit)
	}
	if room == 0 && offset/b.unit.size < uintptr(b.count) {
		p, room = l.nested.locateOld(b, offset, unit)
	}
	if units == 0 || capacity < 1 || room/units < capacity {
		if b.top != nil && b.origin != theRoot {
			l.migrated[b.top] = true
		}
		fail("%s shares memory with %s, but the new version does not save that memory as a %v: give both the same "+
			"type, or store a copy", l.field.label, b.field.label, c.to.typ)
	}
	if l.nested != nil {
		l.noteReference(i, offset, uintptr(length)*c.from.size)
	}
	return p
}

// allocateBlock allocates a block at its first reference, which is to values that c converts.
func (l *loader) allocateBlock(index int, c *conversion) {
	b := &l.blocks[index]
	if b.unit != c.from { // an interior pointer
		if c = l.targets[b.unit]; c == nil {
			fail("%s points into a %v, which the new version no longer has: store a copy", l.field.label, b.unit)
		}
	}

	if m := b.counterpart; m.fits(c.to.typ, b.count) && m.beforeNew {
		l.bind(index, c, m.memory(), borrowed)
		return
	}
	if l.fillsInPlace(b.counterpart, c.to.typ, b.count) {
		l.bind(index, c, b.counterpart.memory(), identified)
		return
	}

	if b.static && b.unit.private && b.unit.class == asStruct {
		fail("%s points to a package variable of the library's type %v, and a copy would not equal it: save the field "+
			"with MarshalBinary, or tag it `lockstep:\"-\"`", l.field.label, c.to.typ)
	}
	l.bind(index, c, l.allocate(c.to, b.count), allocated)
}

// fillsInPlace reports whether an object of New, with n values of the type t, is loaded into its counterpart.
func (l *loader) fillsInPlace(c *counterpart, t reflect.Type, n int) bool {
	if c == nil || c.node == nil || c.beforeNew {
		return false
	}
	if !c.fits(t, n) && c.node.watched && !l.isOnlyInState(c.node) {
		fail("%s does not fit into the object that the new version's New creates for it, and that a function or a "+
			"package variable refers to: keep its type and capacity in New", l.field.label)
	}
	return c.fits(t, n)
}

// isOnlyInState reports whether no closure and no package variable refers to the object n.
func (l *loader) isOnlyInState(n *node) bool {
	for _, from := range l.start.graph.nodes {
		if from.kind != untypedNode && from.variable == nil {
			continue
		}
		for _, e := range from.edges {
			if e.to == n {
				return false
			}
		}
	}
	return true
}

// applyNotes gives the blocks their notes, and returns the fields that reach blocks that are only partly saved.
func (l *loader) applyNotes() (lost []string) {
	for i := range l.ties.notes {
		note := &l.ties.notes[i]
		l.blocks[note.index].note = note
		if note.partial != "" {
			lost = append(lost, note.partial)
		}
	}
	return lost
}

// charge accounts for n values of the given size.
func (l *loader) charge(n int, size uintptr) {
	if size > 0 && uintptr(n) > l.budget/size {
		fail("%s does not fit into the memory of a module", l.field.label)
	}
	l.budget -= uintptr(n) * size
}

func (l *loader) allocate(s *shape, n int) unsafe.Pointer {
	if l.charge(n, s.size); n == 1 {
		return reflect.New(s.typ).UnsafePointer()
	}
	if s.sliceType == nil {
		s.sliceType = reflect.SliceOf(s.typ)
	}
	return reflect.MakeSlice(s.sliceType, n, n).UnsafePointer()
}

// mapReference reads a map that c converts. current is the map that it replaces.
func (l *loader) mapReference(c *conversion, current unsafe.Pointer) unsafe.Pointer {
	i := l.below(len(l.maps)+1) - 1
	if i < 0 {
		return nil
	}
	m := &l.maps[i]
	if m.memory == nil {
		l.allocateMap(i, c, current)
	}
	if l.nested != nil {
		l.nested.addEdge(len(l.blocks) + i)
	}
	check(!m.isChannel)
	if !sameLayout(m.convert.to.typ, c.to.typ) {
		fail("%s and %s are the same map, but now have different types", m.field.label, l.field.label)
	}
	return m.memory
}

// allocateMap allocates a map at its first reference, and queues it for filling.
func (l *loader) allocateMap(index int, c *conversion, current unsafe.Pointer) {
	m := &l.maps[index]
	l.claimObject(m, c)
	if m.counterpart.fits(c.to.typ, 0) && m.counterpart.beforeNew {
		m.memory = m.counterpart.memory()
		return
	}

	l.charge(m.count, c.to.key.size+c.to.elem.size)
	l.mapQueue = append(l.mapQueue, index)
	switch {
	case l.fillsInPlace(m.counterpart, c.to.typ, 0):
		m.memory = m.counterpart.memory()
	case l.reusesMap(m, current):
		m.memory = current
	default:
		m.memory = reflect.MakeMapWithSize(c.to.typ, m.count).UnsafePointer()
		return
	}
	reflect.NewAt(c.to.typ, unsafe.Pointer(&m.memory)).Elem().Clear()
}
