package state

import (
	"reflect"
	"sync"
	"time"
	"unsafe"
)

// counter lets a probe count the empty and the filled values of fields. A migration's upgrade runs it twice over the
// whole state, so it decides all that it can once for each type.
type counter struct {
	// countsOf returns the counts of a field of the struct s, or nil if it has none.
	countsOf func(s *shape, f *field) *fieldCounts
	structs  []*countedStruct // by the index of a shape; nil until the probe meets it
}

type countedStruct struct {
	size      uintptr
	fields    []countedField
	referring []*field // those that may lead to further structs
}

// countedField counts the values of one field of a struct.
type countedField struct {
	offset uintptr
	// word is 1 + the offset in the struct of a word that is 0 if and only if the field is empty, or else 0. Most
	// fields have one, which saves much fuel.
	word   uintptr
	shape  *shape
	counts *fieldCounts
}

func newCountedField(f *field, counts *fieldCounts) countedField {
	c := countedField{offset: f.offset, shape: f.shape, counts: counts}
	switch s := f.shape; {
	case s.class == asString || s.class == asSlice:
		c.word = 1 + f.offset + wordSize // the length
	case s.size == wordSize && (s.class.isScalar() || (s.class == asPointer && !s.elem.library)):
		c.word = 1 + f.offset
	}
	return c
}

// structOf returns how the values of the struct s are counted.
func (c *counter) structOf(s *shape) *countedStruct {
	if s.index < len(c.structs) && c.structs[s.index] != nil {
		return c.structs[s.index]
	}

	counted := &countedStruct{size: s.size, referring: referringFields(s)}
	for i := range s.fields {
		if counts := c.countsOf(s, &s.fields[i]); counts != nil {
			counted.fields = append(counted.fields, newCountedField(&s.fields[i], counts))
		}
	}
	c.structs = append(c.structs, make([]*countedStruct, max(s.index+1-len(c.structs), 0))...)
	c.structs[s.index] = counted
	return counted
}

func referringFields(s *shape) (fields []*field) {
	for i := range s.fields {
		if s.fields[i].shape.refers {
			fields = append(fields, &s.fields[i])
		}
	}
	return fields
}

// countStructs is like scan for the n structs at p, and counts their fields.
func (w *writer) countStructs(s *countedStruct, p unsafe.Pointer, n int) {
	for i := range uintptr(n) {
		at := unsafe.Add(p, i*s.size)
		for j := range s.fields {
			f := &s.fields[j]
			var isFilled bool
			if f.word > 0 {
				isFilled = *(*uintptr)(unsafe.Add(at, f.word-1)) != 0
			} else {
				isFilled = holdsData(f.shape, unsafe.Add(at, f.offset))
			}

			if isFilled {
				f.counts.filled++
			} else {
				f.counts.empty++
			}
		}

		for _, f := range s.referring {
			part := unsafe.Add(at, f.offset)
			switch class := f.shape.class; {
			case class == asPointer:
				w.refer(f.shape.elem, *(*unsafe.Pointer)(part), 1)
			case class != asMap || *(*unsafe.Pointer)(part) != nil:
				w.scan(f.shape, part, 1)
			}
		}
	}
}

// holdsData reports whether the value at p, which is no string or slice, is not empty. An empty container holds no
// data, whatever its settings.
func holdsData(s *shape, p unsafe.Pointer) bool {
	switch {
	case s.class == asTime:
		return !(*time.Time)(p).IsZero()
	case s.class == asLock || usedBytes(p, s.size) == 0:
		return false
	case s.class == asMap || s.typ.Kind() == reflect.Chan:
		return reflect.NewAt(s.typ, p).Elem().Len() > 0
	case s.typ == syncMapType:
		return hasEntry((*sync.Map)(p))
	case s.class == asPointer && s.elem.library && s.elem.typ.Kind() == reflect.Struct:
		return structHoldsData(s.elem, *(*unsafe.Pointer)(p))
	case s.library && s.typ.Kind() == reflect.Struct:
		return structHoldsData(s, p)
	}
	return true
}

// structHoldsData is like holdsData, for a library's struct.
func structHoldsData(s *shape, p unsafe.Pointer) (holds bool) {
	if usedBytes(p, s.size) == 0 {
		return false
	}

	// A ring counts its elements anew each time. A container of the old state may call one of its stand-ins.
	defer func() { holds = recover() != nil || holds }()
	switch container := reflect.NewAt(s.typ, p).Interface().(type) {
	case interface{ Len() int }:
		return s.pkg == "container/ring" || container.Len() > 0
	case interface{ Empty() bool }:
		return !container.Empty()
	}
	return true
}

func hasEntry(m *sync.Map) bool {
	for range m.Range {
		return true
	}
	return false
}
