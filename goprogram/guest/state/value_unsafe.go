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

// This file reads single values, or skips them.

func (l *loader) values(c *conversion, p unsafe.Pointer, n int) {
	if c.from.size == 0 {
		l.noteZeros(c, p, n)
		return
	}
	if c.from.class.isScalar() && c.from.size == c.to.size {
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
			l.refuse(l.field.label, "%s, a %v, is in use between messages: release it first", c.from)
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
	if number == 0 {
		return false
	}
	saved := &l.ties.presets[number-1]
	if saved.marker != noMarker {
		return l.skipMarked(saved)
	}
	return saved.path == 0 || saved.isSuspect
}

func (l *loader) fields(c *conversion, p unsafe.Pointer) {
	if c.changed {
		l.refuse(l.field.label, "%s: the private fields of the library's type %v differ from the saved ones: build with "+
			"the versions of the library and of Go that built the old module", c.to.typ)
		l.skip(c.from)
		return
	}

	start := l.at
	outer, outerLibrary := l.field, l.library
	isRoot := c.from == l.saved[0].elem && l.isRootMemory(p)
	for i := range c.fields {
		f := &c.fields[i]
		if isRoot {
			l.top = f.from
		}

		switch {
		case f.from.shape.size == 0:
			if f.to != nil {
				l.noteZeros(f.convert, unsafe.Add(p, f.to.offset), 1)
			}
		case f.elsewhere && (isRoot || c.migration != nil || c.oldOf != nil):
			l.skipField(f.from)
		case f.to != nil:
			if l.library = c.to; !c.to.library { // the user knows the field that holds a library's type
				l.field = f.to
				l.library = nil
			}
			l.fieldValue(f, unsafe.Add(p, f.to.offset))
		case l.skipField(f.from) && !f.dropped || f.retyped != nil:
			l.refuseField(c, f)
		case l.origin == theRoot && !f.dropped && slices.Contains(l.nonzero, f.from.label):
			l.refuseRemoved(c, f, "has changed from New's value to zero")
		}
	}
	l.field = outer
	l.library = outerLibrary

	if c.to.packed {
		slogValue.pack(l, p, start)
	}
	if l.origin != allocated && l.origin != theRoot {
		for _, f := range c.added {
			clearAdded(f, unsafe.Add(p, f.offset))
		}
	}
	if c.migration != nil {
		l.noteNested(c, p, start)
	}
}

// isRootMemory reports whether p is the address of the state, or of the migration's struct.
func (l *loader) isRootMemory(p unsafe.Pointer) bool {
	return p == reflect.ValueOf(l.start.root).UnsafePointer() || l.migration != nil && p == l.migration.memory
}

// clearAdded sets an added field in one of New's objects to zero, unless a zero could not stand for New's value.
func clearAdded(f *field, p unsafe.Pointer) {
	if !f.replaceable && f.shape.class != asOpaque && !f.shape.open {
		reflect.NewAt(f.shape.typ, p).Elem().SetZero()
	}
}

func (l *loader) fieldValue(f *fieldConversion, p unsafe.Pointer) {
	if l.metricFields != nil && l.skipMetric(f, p) {
		return
	}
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
		needed = slices.DeleteFunc(slices.Clone(needed), func(path []string) bool { return nilReference(v, path) != nil })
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
		l.checkHookMigrations(c, v)
		return
	}

	l.unmarshaled = true
	data := l.text()
	err := marshalers[c.from.class-asBinary].unmarshal(v.Interface(), bytes.Clone(data))
	l.checkHookRenames(c, v)
	l.checkHookMigrations(c, v)
	if err != nil {
		fail("%s: %v: %w", l.field.label, c.from, MarshalerError{err})
	}
	l.noteRefilled(c, v, data)
	for _, path := range needed {
		if m := nilReference(v, path); m != nil && !l.drops(*m) {
			fail("%s: %v: %w", l.field.label, c.from, MarshalerError{fmt.Errorf("the unmarshaler has left %s nil. It "+
				"gets a zero value, so let it create the field or, if nil is right, write //lockstep:drop %[1]s",
				l.dropName(*m))})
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
