package state

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"reflect"
	"slices"
	"time"
	"unsafe"
)

// Load loads a saved state into the state of the baseline that the last call of create returns. After an error, that
// state is unusable. The loaded strings alias data, which must not change afterwards.
//
// A saved object that New had created is loaded into its counterpart from the new version's New, so that skipped
// fields, closures, goroutines and package variables keep referring to it. Version 1 does not identify those objects.
// If any field is skipped, Load then reuses the objects at the same places. For that it calls create twice, and leaves
// alone what the two results share: that belongs to package variables.
func Load(data []byte, create func() *Baseline) error {
	return (&loader{reader: reader{data: data}, budget: maxMemory}).run(create)
}

// loader reads values into memory.
type loader struct {
	reader
	converter
	start    *Baseline
	plan     *plan
	argument []byte // of the old version's New
	saved    []shape
	dynamic  map[*shape]*conversion // by saved shape of class asDynamic
	spans    []savedSpan
	blocks   []savedBlock
	maps     []savedMap
	nonzero  []string // Baseline.nonzero of the old version
	ties     ties
	presets  []*node // for each of ties.presets
	// The blocks and maps that are allocated, in the order in which they are filled.
	blockQueue, mapQueue []int

	field       *field  // being read
	nesting     int     // of the interfaces being read
	origin      origin  // of the memory being filled
	budget      uintptr // bytes that may still be allocated
	unmarshaled bool    // an unmarshaler has run

	reuse
}

func (l *loader) run(create func() *Baseline) (err error) {
	defer catch(&err)
	l.argument = l.header().Argument
	l.saved = l.shapes()
	l.readTables(l.saved)
	l.nonzero = readList(&l.reader, l.string)
	losses := l.losses()
	if l.version > 1 {
		l.ties = l.readTies()
	}

	// create runs New. The new version's types and objects are known only after that.
	l.start = create()
	l.plan = newPlan(l.start, l.ties.byFields)
	l.field = &rootField
	l.converter = converter{config: l.start.config, conversions: map[shapePair]*conversion{},
		targets: map[*shape]*conversion{}}
	l.config.refuse(append(losses, l.unstableVariables()...))
	if !compatible(&l.saved[0], l.plan.shapes[0], map[shapePair]bool{}) {
		fail("the state had the type %v, and now has the type %v", l.saved[0].elem, l.plan.shapes[0].elem)
	}

	// The conversions depend on the fields that are discarded.
	nodes := l.followPaths()
	l.prepareReuse(create)
	l.findCounterparts(nodes)
	l.discarded = append(l.findPresets(nodes), l.applyNotes()...)
	l.dynamic = map[*shape]*conversion{}
	l.convertDynamicTypes()

	l.bindRoot(l.convert(&l.saved[0], l.plan.shapes[0]).elem, reflect.ValueOf(l.start.root).UnsafePointer())
	l.fill()
	if l.unmarshaled {
		l.start.graph.forgiveVariables()
	}
	return nil
}

// fill reads the queued blocks and maps, which queue others.
func (l *loader) fill() {
	for blocks, maps := 0, 0; blocks < len(l.blockQueue) || maps < len(l.mapQueue); {
		for ; blocks < len(l.blockQueue); blocks++ {
			b := &l.blocks[l.blockQueue[blocks]]
			l.at = b.start
			l.field = b.field
			l.origin = b.origin
			l.values(b.convert, b.memory, b.stored)
			check(l.at == b.end)

			if b.origin != allocated && b.stored < b.count { // trailing zeros are not saved
				clearSaved(b.convert, unsafe.Add(b.memory, uintptr(b.stored)*b.convert.to.size), b.count-b.stored)
			}
		}
		for ; maps < len(l.mapQueue); maps++ {
			l.entries(&l.maps[l.mapQueue[maps]])
		}
	}
}

// clearSaved sets all that c would load to zero, in the n values at p.
func clearSaved(c *conversion, p unsafe.Pointer, n int) {
	size := c.to.size
	if size == 0 {
		return
	}
	for i := range (usedBytes(p, uintptr(n)*size) + size - 1) / size {
		switch element := unsafe.Add(p, i*size); c.from.class {
		case asArray:
			clearSaved(c.elem, element, c.to.length)
		case asStruct:
			for _, f := range c.fields {
				if f.to != nil {
					clearSaved(f.convert, unsafe.Add(element, f.to.offset), 1)
				}
			}
		default:
			reflect.NewAt(c.to.typ, element).Elem().SetZero()
		}
	}
}

func (l *loader) entries(saved *savedMap) {
	c := saved.convert
	m := reflect.NewAt(c.to.typ, unsafe.Pointer(&saved.memory)).Elem()
	key, value := reflect.New(c.key.to.typ).Elem(), reflect.New(c.elem.to.typ).Elem()
	keyAt, valueAt := key.Addr().UnsafePointer(), value.Addr().UnsafePointer()

	l.at, l.origin = saved.start, allocated
	for range saved.count {
		l.field = saved.field
		l.value(c.key, keyAt)
		l.value(c.elem, valueAt)
		if len(l.dynamic) > 0 && c.key.to.refers && !key.Comparable() {
			fail("%s has a key that is not comparable in the new version", saved.field.label)
		}
		m.SetMapIndex(key, value)
	}
	check(l.at == saved.end)

	// Keys that were distinct can become equal, for example if the new version drops one of their fields.
	if m.Len() != saved.count {
		fail("%s: only %d of its %d keys are distinct in the new version", saved.field.label, m.Len(), saved.count)
	}
}

func (l *loader) values(c *conversion, p unsafe.Pointer, n int) {
	if c.from.size == 0 || c.from.class.isScalar() && c.from.size == c.to.size {
		size := n * int(c.from.size)
		copy(unsafe.Slice((*byte)(p), size), l.take(size))
		return
	}
	for i := range uintptr(n) {
		l.value(c, unsafe.Add(p, i*c.to.size))
	}
}

// value overwrites all of the value at p that was saved.
func (l *loader) value(c *conversion, p unsafe.Pointer) {
	switch c.from.class {
	case asBool, asInt, asUint, asFloat, asComplex:
		to := unsafe.Slice((*byte)(p), c.to.size)
		for i := copy(to, l.take(int(c.from.size))); i < len(to); i++ { // widen an integer
			if to[i] = 0; c.from.class == asInt && to[i-1] >= 0x80 {
				to[i] = 0xff
			}
		}
	case asString:
		if text := l.text(); len(text) > 0 {
			*(*string)(p) = unsafe.String(&text[0], len(text))
		} else {
			*(*string)(p) = ""
		}
	case asArray:
		l.values(c.elem, p, c.to.length)
	case asStruct:
		l.fields(c, p)
	case asPointer:
		*(*unsafe.Pointer)(p) = l.pointer(c.elem, *(*unsafe.Pointer)(p))
	case asSlice:
		*(*sliceHeader)(p) = l.slice(c.elem)
	case asMap:
		*(*unsafe.Pointer)(p) = l.mapReference(c, *(*unsafe.Pointer)(p))
	case asTime:
		*(*time.Time)(p) = l.time(c)
	case asOpaque:
		l.opaque(c.to.typ, p)
	case asLock:
		if l.bool() {
			fail("%s, a %v, is in use between messages: release it first", l.field.label, c.from)
		}
		if l.origin != allocated { // New may have left it held
			reflect.NewAt(c.to.typ, p).Elem().SetZero()
		}
	case asInterface:
		l.interfaceValue(c.to, p)
	default:
		l.unmarshal(c, p)
	}
}

// instant reads a time without its location.
func (l *loader) instant() time.Time {
	first := l.hash()
	nanoseconds := binary.LittleEndian.Uint32(l.take(4))
	if nanoseconds != monotonic {
		return time.Unix(int64(first), int64(nanoseconds))
	}

	words := timeWords{wall: first, ext: l.hash()}
	t := *(*time.Time)(unsafe.Pointer(&words))
	if !l.config.KeepsMonotonic {
		t = t.Round(0)
	}
	return t
}

func (l *loader) time(c *conversion) time.Time {
	t := l.instant()
	location := (*time.Location)(l.pointer(c.elem.elem, nil))
	check(location != nil)
	if location == time.UTC {
		return t.UTC()
	}
	(*timeWords)(unsafe.Pointer(&t)).location = location // In would remove the monotonic reading
	return t
}

func (l *loader) presetNumber() int { return l.below(len(l.ties.presets) + 1) }

// opaque reads the number of a preset, and stores its value at p.
func (l *loader) opaque(t reflect.Type, p unsafe.Pointer) {
	if number := l.presetNumber(); number > 0 {
		l.loadPreset(number, t, p)
	} else {
		reflect.NewAt(t, p).Elem().SetZero()
	}
}

// skipPreset reports whether the preset with the given number, or 0, stands for data that a method has stored.
func (l *loader) skipPreset(number int) bool {
	return number > 0 && l.ties.presets[number-1].path == 0
}

func (l *loader) fields(c *conversion, p unsafe.Pointer) {
	if c.changed {
		fail("%s: the private fields of the library's type %v differ from the saved ones: build with the versions of "+
			"the library and of Go that built the old module", l.field.label, c.to.typ)
	}

	outer := l.field
	for i := range c.fields {
		switch f := &c.fields[i]; {
		case f.from.shape.size == 0:
		case f.to != nil:
			if !c.to.library { // the user knows the field that holds a library's type
				l.field = f.to
			}
			l.fieldValue(f, unsafe.Add(p, f.to.offset))
		case l.skipField(f.from) && !f.dropped:
			fail("%s holds data, but the new version does not save such a field: keep the field, or write "+
				"//lockstep:drop %[1]s to discard its data", f.from.label)
		case l.origin == theRoot && !f.dropped && slices.Contains(l.nonzero, f.from.label):
			fail("%s has changed from New's value to zero, but the new version does not save such a field: keep the "+
				"field, or write //lockstep:drop %[1]s to discard its data", f.from.label)
		}
	}
	l.field = outer

	if l.origin != allocated && l.origin != theRoot {
		for _, f := range c.added {
			clearAdded(f, unsafe.Add(p, f.offset))
		}
	}
}

// clearAdded sets an added field in one of New's objects to zero, unless a zero could not stand for New's value.
func clearAdded(f *field, p unsafe.Pointer) {
	if !f.replaceable && f.shape.class != asOpaque && !f.shape.open {
		reflect.NewAt(f.shape.typ, p).Elem().SetZero()
	}
}

func (l *loader) fieldValue(f *fieldConversion, p unsafe.Pointer) {
	if f.from.replaceable {
		if number := l.presetNumber(); number > 0 {
			l.loadPreset(number, f.to.shape.typ, p)
			return
		}
	}
	l.value(f.convert, p)
}

func (l *loader) skipField(f *field) (holds bool) {
	if f.replaceable && f.shape.size > 0 {
		if number := l.presetNumber(); number > 0 {
			return l.skipPreset(number)
		}
	}
	return l.skip(f.shape)
}

func (l *loader) unmarshal(c *conversion, p unsafe.Pointer) {
	if c.from.size == 0 {
		return
	}

	// A reference that New leaves nil is one that the methods can do without.
	v := reflect.NewAt(c.to.typ, p)
	needed := l.ties.references[c.from.index]
	if l.origin != allocated {
		needed = slices.DeleteFunc(slices.Clone(needed), func(path []string) bool { return nilReference(v, path) != "" })
	}

	// An unmarshaler may add to what it finds, which would bring back data that New creates and the program deleted.
	if l.origin == allocated || c.to.private || c.to.typ.Kind() != reflect.Struct {
		v.Elem().SetZero()
	} else {
		for _, f := range fieldsOf(c.to.typ) {
			if !Skipped(f.Tag) {
				reflect.NewAt(f.Type, unsafe.Add(p, f.Offset)).Elem().SetZero()
			}
		}
	}
	if !l.bool() {
		return
	}

	l.unmarshaled = true
	if err := marshalers[c.from.class-asBinary].unmarshal(v.Interface(), bytes.Clone(l.text())); err != nil {
		fail("%s: %v: %w", l.field.label, c.from, MarshalerError{err})
	}
	for _, path := range needed {
		if label := nilReference(v, path); label != "" && !l.config.drops(label) {
			fail("%s: %v: %w", l.field.label, c.from, MarshalerError{fmt.Errorf("the unmarshaler has left %s nil. It "+
				"gets a zero value, so let it create the field or, if nil is right, write //lockstep:drop %[1]s", label)})
		}
	}
}

// skip reads a value, and reports whether it holds data. An empty slice or map holds none.
func (l *loader) skip(s *shape) (holds bool) {
	switch {
	case s.size == 0:
	case s.class.isScalar():
		return len(bytes.TrimLeft(l.take(int(s.size)), "\x00")) > 0
	case s.class == asString:
		return len(l.text()) > 0
	case s.class == asArray:
		for range s.length {
			holds = l.skip(s.elem) || holds
		}
	case s.class == asStruct:
		for i := range s.fields {
			holds = l.skipField(&s.fields[i]) || holds
		}
	case s.class == asPointer:
		return l.reference() != refNil
	case s.class == asSlice:
		if l.reference() != refNil {
			length, _ := l.bounds()
			return length > 0
		}
	case s.class == asMap:
		i := l.below(len(l.maps) + 1)
		return i > 0 && l.maps[i-1].count > 0
	case s.class == asTime:
		holds = !l.instant().IsZero()
		l.reference()
	case s.class == asOpaque:
		return l.skipPreset(l.presetNumber())
	case s.class == asLock:
		l.bool()
	case s.class == asInterface:
		return l.skipInterface()
	case l.bool():
		l.text()
		return true
	}
	return holds
}
